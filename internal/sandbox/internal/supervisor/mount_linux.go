package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// maxLayers keeps the options of the overlay within a page.
const maxLayers = 400

// systemPaths is all that a sandbox without an image sees of the host. It leaves out /usr/src, /opt and most
// of /etc, where projects and secrets lie.
var systemPaths = []string{
	"/bin", "/sbin", "/lib", "/lib32", "/lib64",
	"/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib32", "/usr/lib64", "/usr/libexec", "/usr/include", "/usr/share",
	"/usr/local/bin", "/usr/local/sbin", "/usr/local/lib", "/usr/local/lib64", "/usr/local/include", "/usr/local/share",
	"/etc/alternatives", "/etc/ld.so.cache", "/etc/ssl/certs", "/etc/ssl/openssl.cnf",
}

var devices = []string{"/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"}

// skeleton is the top layer below the model's own. It has all mount points. As a part of a lower layer, they
// are in no snapshot, and the model cannot rename the folders above them.
type skeleton struct {
	dir string
	// binds are the sandbox's paths at which paths of the host are mounted.
	binds []string
	// layers are the layers of the sandbox's image.
	layers layers
}

// mount gives this thread a mount namespace with the root of a sandbox, and moves it to the folder above.
func (srv *server) mount(b *box, spec Box) error {
	s, err := srv.skeleton(spec)
	if err != nil {
		return err
	}
	if len(s.layers) > maxLayers {
		return fmt.Errorf("the image has %d layers, and at most %d are possible", len(s.layers), maxLayers)
	}
	if err := errors.Join(os.Mkdir(b.dir, 0o755), unix.Unshare(unix.CLONE_FS|unix.CLONE_NEWNS)); err != nil {
		return err
	}
	if err := unix.Chdir(b.dir); err != nil {
		return err
	}
	if err := errors.Join(os.Mkdir(b.files.PackDir, 0o700), os.Mkdir("work", 0o700), os.Mkdir(Root, 0o755)); err != nil {
		return err
	}
	// All that the sandbox writes goes to the upper layer, so that folder alone is its snapshot.
	if spec.From == "" {
		err = os.Mkdir("upper", 0o755)
	} else {
		err = b.files.Restore(spec.From)
	}
	if err != nil {
		return err
	}
	all := append(slices.Clip(s.layers), s.dir)
	b.files.Lower = func(path string) string {
		file, _ := all.find(path)
		return file
	}
	// The options of a mount must fit a page, so each layer gets a link with a short name. The highest comes first.
	var lower []string
	for i, layer := range slices.Backward(all) {
		name := strconv.Itoa(i)
		if err := os.Symlink(layer, name); err != nil {
			return err
		}
		lower = append(lower, name)
	}
	if err := mountOverlay(strings.Join(lower, ":"), srv.Scratch); err != nil {
		return fmt.Errorf("mount an overlay in %s: %w", srv.Dir, err)
	}
	for _, path := range s.binds {
		if err := bind(path); err != nil {
			return fmt.Errorf("mount the host's %s: %w", path, err)
		}
	}
	return nil
}

// mountOverlay mounts the folder [Root] from the lower layers, and from the folders upper and work.
func mountOverlay(lower string, s Scratch) error {
	// In a user namespace, the overlay can keep its marks only in attributes of the user (userxattr).
	// Without volatile, the end of a sandbox waits for the disk.
	options := "userxattr,volatile,upperdir=upper,workdir=work,lowerdir=" + lower
	if s.Kind != InFolder {
		// The layers are on two file systems. Without this, files would show other devices than their folders,
		// and `du -x` would leave them out.
		options += ",xino=on"
	}
	return unix.Mount("sandbox", Root, "overlay", 0, options)
}

// bind mounts a path of the host at the same path of the root, read-only.
func bind(path string) error {
	// A snapshot may have a link where this sandbox has a mount and its parent had none.
	target, err := unix.Openat2(unix.AT_FDCWD, Root+path, &unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS})
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(target) }() // it is only a path
	tree, err := unix.OpenTree(unix.AT_FDCWD, path, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_RECURSIVE)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(tree) }()
	// The copy becomes read-only, with all mounts below it, before it is attached.
	if err := unix.MountSetattr(tree, "", unix.AT_EMPTY_PATH|unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY | unix.MOUNT_ATTR_NOSUID}); err != nil {
		return err
	}
	return unix.MoveMount(tree, "", target, "", unix.MOVE_MOUNT_F_EMPTY_PATH|unix.MOVE_MOUNT_T_EMPTY_PATH)
}

// skeleton returns the skeleton of a sandbox. Those with the same image and mounts share it.
func (srv *server) skeleton(spec Box) (*skeleton, error) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	key := fmt.Sprintf("%q %q %q", spec.Layers, spec.ReadOnlyMounts, spec.Folders)
	if s := srv.skeletons[key]; s != nil {
		return s, nil
	}
	dir, err := os.MkdirTemp(srv.Scratch.Dir, "skeleton")
	if err != nil {
		return nil, err
	}
	s := &skeleton{dir: dir}
	s.layers, err = srv.withDeletions(spec.Layers)
	if err != nil {
		return nil, err
	}
	err = errors.Join(os.Chmod(dir, 0o755), s.folders(0o755, "/proc", "/sys", "/dev/pts"), s.folders(0o777|fs.ModeSticky, "/.focus", "/.focus/shm"))
	// /dev has only these links and the harmless devices, and nothing else of the host's.
	for name, target := range map[string]string{
		"fd": "/proc/self/fd", "stdin": "/proc/self/fd/0", "stdout": "/proc/self/fd/1", "stderr": "/proc/self/fd/2",
		"ptmx": "pts/ptmx", "shm": "/.focus/shm", // a tmpfs would be in no snapshot
	} {
		err = errors.Join(err, os.Symlink(target, filepath.Join(dir, "dev", name)))
	}
	err = errors.Join(err, s.file("/etc/hosts", "127.0.0.1 localhost sandbox\n::1 localhost\n"), s.file("/etc/hostname", "sandbox\n"), s.addCPUs())
	if len(s.layers) > len(spec.Layers) {
		err = errors.Join(err, makeWhiteout(filepath.Join(dir, deletionList)))
	}
	if len(spec.Layers) == 0 {
		err = errors.Join(err, s.addSystem())
	}
	for _, path := range slices.Concat(devices, spec.ReadOnlyMounts) {
		err = errors.Join(err, s.addMountPoint(path))
	}
	for _, path := range spec.Folders {
		err = errors.Join(err, s.addMissingFolder(path))
	}
	if err == nil {
		srv.skeletons[key] = s
	}
	return s, err
}

// addCPUs copies the lists of the machine's cores, which are what programs most need of /sys. They show only
// where the init process cannot mount /sys, as in a container that hides parts of its own.
func (s *skeleton) addCPUs() (err error) {
	for _, name := range []string{"online", "possible", "present"} {
		path := "/sys/devices/system/cpu/" + name
		if text, readErr := os.ReadFile(path); readErr == nil {
			err = errors.Join(err, s.file(path, string(text)))
		}
	}
	return err
}

// addMissingFolder makes a folder unless the image has it, as Docker does with WORKDIR and VOLUME.
func (s *skeleton) addMissingFolder(path string) error {
	all := append(slices.Clip(s.layers), s.dir)
	// A folder in the skeleton would hide a link of the image, such as /var/run, so it is made where the links lead.
	resolved, ok := all.resolve(path)
	if !ok {
		return nil // a command that starts there gets the error
	}
	if file, _ := all.find(resolved); file != "" {
		return nil
	}
	return s.folders(0o755, resolved)
}

// addSystem makes the files of a sandbox without an image.
func (s *skeleton) addSystem() error {
	err := errors.Join(
		s.folders(0o755, "/root", "/home", "/app", "/var"),
		s.folders(0o777|fs.ModeSticky, "/tmp", "/var/tmp"),
		s.file("/etc/passwd", "root:x:0:0::/root:/bin/bash\nnobody:x:65534:65534::/:/bin/false\n"),
		s.file("/etc/group", "root:x:0:\nnogroup:x:65534:\n"),
	)
	for _, path := range systemPaths {
		err = errors.Join(err, s.addSystemPath(path))
	}
	return err
}

func (s *skeleton) addSystemPath(path string) error {
	if _, err := os.Stat(path); err != nil {
		return nil // no machine has all of them
	}
	// A link such as /bin -> usr/bin stays a link. One in /etc can lead to a folder that the sandbox lacks,
	// so its target is mounted.
	target, err := os.Readlink(path)
	if err == nil && !strings.HasPrefix(path, "/etc/") {
		return errors.Join(s.folders(0o755, filepath.Dir(path)), os.Symlink(target, s.dir+path))
	}
	return s.addMountPoint(path)
}

// addMountPoint makes the mount point for a path of the host, unless the sandbox sees it already.
func (s *skeleton) addMountPoint(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	parent, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return err
	}
	resolved := filepath.Join(parent, filepath.Base(path))
	for _, mounted := range s.binds {
		// The links between system folders exist in the sandbox too, so /bin/sh is there if /usr/bin is.
		throughLink := slices.Contains(systemPaths, mounted) && isWithin(resolved, mounted)
		if isWithin(path, mounted) || throughLink {
			return nil
		}
	}
	s.binds = append(s.binds, path)
	if info.IsDir() {
		return s.folders(0o755, path)
	}
	return s.file(path, "")
}

// isWithin reports whether a path is the folder dir, or lies below it.
func isWithin(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

// folders makes folders and those above them. They hide the image's, so they get the modes and owners of these.
func (s *skeleton) folders(mode fs.FileMode, paths ...string) error {
	for _, path := range paths {
		if _, err := os.Lstat(s.dir + path); err == nil {
			continue
		}
		err := errors.Join(
			s.folders(0o755, filepath.Dir(path)),
			os.Mkdir(s.dir+path, 0o755),
			os.Chmod(s.dir+path, mode),
			s.copyOwnerAndMode(path),
		)
		if err != nil {
			return err
		}
	}
	return nil
}

// copyOwnerAndMode gives a folder the owner and the mode that it has in the image, if it is there.
func (s *skeleton) copyOwnerAndMode(path string) error {
	file, st := s.layers.find(path)
	if file == "" {
		return nil
	}
	if st.Mode&unix.S_IFMT != unix.S_IFDIR {
		return fmt.Errorf("nothing of the host can be mounted in %s, because that is no folder in the image", path)
	}
	return errors.Join(unix.Chown(s.dir+path, int(st.Uid), int(st.Gid)), unix.Chmod(s.dir+path, st.Mode&0o7777))
}

func (s *skeleton) file(path, content string) error {
	return errors.Join(s.folders(0o755, filepath.Dir(path)), os.WriteFile(s.dir+path, []byte(content), 0o644))
}
