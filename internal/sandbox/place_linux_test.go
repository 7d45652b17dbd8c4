package sandbox_test

import (
	"archive/tar"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// The stage `containers` of CI runs these tests in each kind of container too.

// With this argument, the test's program leaves its root in the way that chroot(2) describes, and prints the
// names in the folder where it ends.
func init() {
	if len(os.Args) != 2 || os.Args[1] != "leave-the-root" {
		return
	}
	if err := syscall.Chroot("/tmp"); err != nil {
		panic(err)
	}
	entries, _ := os.ReadDir(strings.Repeat("../", 50))
	for _, e := range entries {
		fmt.Println(e.Name())
	}
	os.Exit(0)
}

func TestChrootDoesNotLeadOut(t *testing.T) {
	slowtest.Mark(t)
	program, err := os.Executable()
	require.NoError(t, err)
	content, err := os.ReadFile(program)
	require.NoError(t, err)
	copied := filepath.Join(t.TempDir(), "test")
	slowtest.WriteExecutable(t, copied, string(content))
	b := open(t, sandboxtest.Host(t), sandbox.Spec{ReadOnlyMounts: []string{copied}})
	require.Equal(t, sh(t, b, "LC_ALL=C ls -A /"), sh(t, b, copied+" leave-the-root"))
}

func TestASandboxKnowsItsNameAndCanOnlyReadSys(t *testing.T) {
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	cores, err := os.ReadFile("/sys/devices/system/cpu/possible")
	require.NoError(t, err)
	require.Equal(t, "sandbox\n"+string(cores), sh(t, b, "cat /etc/hostname /sys/devices/system/cpu/possible"))
	require.Empty(t, sh(t, b, `grep -E ' /(sys|proc/(sys|irq|bus|fs))\S* \S+ rw' /proc/mounts; ls /sys/firmware /sys/fs/cgroup 2>/dev/null | grep '^[a-z]'; true`))
	require.Subset(t, []string{"lo"}, strings.Fields(sh(t, b, "ls /sys/class/net 2>/dev/null | grep -E '^(lo|e[nt])'; true")))
}

func pull(t *testing.T, h *sandbox.Host, image v1.Image) sandbox.Image {
	t.Helper()
	file := filepath.Join(t.TempDir(), "image.tar")
	require.NoError(t, tarball.WriteToFile(file, name.MustParseReference("localhost/image:1"), image))
	pulled, err := h.Pull(t.Context(), file)
	require.NoError(t, err)
	return pulled
}

func entries(t *testing.T, names ...string) v1.Layer {
	var files []sandboxtest.File
	for _, entry := range names {
		header := tar.Header{Name: entry, Mode: 0o750}
		if link, target, ok := strings.Cut(entry, " -> "); ok {
			header = tar.Header{Name: link, Typeflag: tar.TypeSymlink, Linkname: target}
		}
		files = append(files, sandboxtest.File{Header: header})
	}
	return sandboxtest.Layer(t, files...)
}

// The lists are those of `podman run` with the same image.
func TestTheFoldersOfAnImageAreThoseOfAContainer(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	image := sandboxtest.Small(t, "",
		entries(t, "x/", "x/kept/", "x/kept/a", "x/gone/a", "x/file", "x/new/old/a", "x/run/", "x/link -> /x/run", "x/again/a"),
		entries(t, "x/", "x/.wh.gone", "x/.wh.file", "x/new/.wh..wh..opq", "x/new/b", "x/.wh.again"),
		entries(t, "x/", "x/again/b"),
	)
	config, err := image.ConfigFile()
	require.NoError(t, err)
	config.Config.WorkingDir = "/x/work/here"
	config.Config.Volumes = map[string]struct{}{"/x/kept": {}, "/x/gone": {}, "/x/new/old": {}, "/x/link/data": {}}
	image, err = mutate.Config(image, config.Config)
	require.NoError(t, err)
	spec := sandbox.Spec{Image: pull(t, h, image)}
	b := open(t, h, spec)
	require.Empty(t, save(t, b).Changes, "the folders are no change of the model")
	const look = `pwd; ls -A / | grep -c focus; stat -c %a /x /x/kept; find /x -mindepth 1 -printf '%y:%P\n' | LC_ALL=C sort`
	want := strings.Fields(`/x/work/here 1 750 750 d:again d:gone d:kept d:new d:new/old d:run d:run/data d:work d:work/here
		f:again/b f:kept/a f:new/b l:link`)
	require.Equal(t, want, strings.Fields(sh(t, b, look)))
	require.Equal(t, "1\n", sh(t, b, "touch a; stat -c %d . a /usr/bin/ls | sort -u | wc -l"), "all files are on one device")

	sh(t, b, "rm -r /x/new && mkdir /x/new")
	spec.From = save(t, b).Name
	require.Equal(t, "a\n", sh(t, open(t, h, spec), "ls; ls /x/new"))
}

// FOCUS_SANDBOX_USERS is the number of ids that the test's user has, where CI has arranged that.
func TestAFileCanBelongToTheLastUser(t *testing.T) {
	h := sandboxtest.Host(t)
	if want := os.Getenv("FOCUS_SANDBOX_USERS"); want != "" {
		require.Equal(t, want, fmt.Sprint(h.Users()))
	}
	owner := fmt.Sprintf("%[1]d:%[1]d", h.Users()-1)
	b := open(t, h, sandbox.Spec{})
	sh(t, b, "touch a; chown "+owner+" a")
	require.Equal(t, owner+"\n", sh(t, open(t, h, sandbox.Spec{From: save(t, b).Name}), "stat -c %u:%g a"))
}

// FOCUS_SMALL_OVERLAY is a folder on an overlay that the test may fill, in a container with loop devices.
func TestLostWritesAreAShortageForAllLaterSandboxes(t *testing.T) {
	dir := os.Getenv("FOCUS_SMALL_OVERLAY")
	if dir == "" {
		t.Skip("it needs a privileged container")
	}
	h, err := sandbox.New(t.Context(), sandbox.Config{Dir: dir})
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	require.Contains(t, h.Files(), "sparse file")
	var disk syscall.Statfs_t
	require.NoError(t, syscall.Statfs(dir, &disk))
	other, err := os.Create(filepath.Join(dir, "other"))
	require.NoError(t, err)
	require.NoError(t, syscall.Fallocate(int(other.Fd()), 0, 0, int64(disk.Bavail)*int64(disk.Bsize)-100<<20))

	_, err = open(t, h, sandbox.Spec{}).Shell(t.Context(), "head -c 150M /dev/zero >large; sync large", 0, 0)
	require.True(t, blame.IsShortage(err), err)
	require.NoError(t, errors.Join(other.Close(), os.Remove(other.Name())))
	b, err := h.Open(t.Context(), sandbox.Spec{})
	if err == nil {
		_, err = b.Shell(t.Context(), "true", 0, 0)
	}
	require.True(t, blame.IsShortage(err), err)
}
