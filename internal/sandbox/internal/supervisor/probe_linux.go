package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// probeArgument makes a program try the steps that need a user namespace, and print their [Probes].
const probeArgument = "sandbox-probe"

// Probe tries each thing that sandboxes need, apart from the others. dir is a folder for their files.
func Probe(ctx context.Context, dir string) (p Probes) {
	p.OnOverlay = isOverlay(dir)
	// The kernel has this folder only for a mount, so one there hides nothing.
	p.BelowProc = slices.DeleteFunc(mountsBelow("/proc"), func(path string) bool { return path == "/proc/sys/fs/binfmt_misc" })
	dir, err := os.MkdirTemp(dir, "probe")
	if err != nil {
		p.Folder = outcome(err)
		return p
	}
	defer func() { _ = os.RemoveAll(dir) }() // or with the job's folder
	if !p.OnOverlay {
		p.Folder = outcome(unix.Setxattr(dir, opaque, []byte("y"), 0))
	}
	var out []byte
	err = inOwnMounts(func(ownMounts bool) error {
		scratch, _ := chooseScratch(dir, ownMounts) // without its folder, the overlay fails
		text, _ := json.Marshal(scratch)            // it has only strings and a number
		child := exec.CommandContext(ctx, self, probeArgument, string(text))
		child.Env = []string{}
		child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID}
		ownAnd(nil, nil).apply(child.SysProcAttr)
		out, err = child.Output()
		return err
	})
	p.UserNamespace = outcome(err)
	_ = json.Unmarshal(out, &p) // without a user namespace, the other steps stay untried
	return p
}

// probeInside is the main function of the process that [Probe] starts.
func probeInside(scratchJSON string) {
	var scratch Scratch
	_ = json.Unmarshal([]byte(scratchJSON), &scratch) // the same program has written it
	var p struct{ Namespaces, Mount, Proc, Overlay Outcome }
	p.Namespaces = outcome(unix.Unshare(unix.CLONE_NEWNET | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS | unix.CLONE_NEWCGROUP))
	p.Mount = outcome(makeMountsPrivate())
	if p.Mount == Works {
		p.Proc = outcome(mountProc())
		p.Overlay = outcome(tryOverlay(scratch))
	}
	_ = json.NewEncoder(os.Stdout).Encode(p) // nobody else could be told
}

// tryOverlay replaces a folder of a lower layer, for which an overlay needs all that sandboxes need of it.
func tryOverlay(s Scratch) error {
	if err := errors.Join(s.mount(), os.Chdir(s.Dir)); err != nil {
		return err
	}
	for _, dir := range []string{"lower/a/b", "upper", "work", Root} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	// The overlay leaves a folder without any rights there, which an ordinary user could not remove.
	defer func() { _ = os.RemoveAll("work") }()
	if err := mountOverlay("lower", s); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	a := filepath.Join(Root, "a")
	return errors.Join(os.RemoveAll(a), os.Mkdir(a, 0o700), unix.Unmount(Root, 0))
}

func outcome(err error) Outcome {
	if err != nil {
		return Outcome(err.Error())
	}
	return Works
}
