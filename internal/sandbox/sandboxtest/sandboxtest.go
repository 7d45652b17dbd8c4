// Package sandboxtest gives tests a host of sandboxes.
package sandboxtest

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
)

// probeScript tries what a sandbox needs of the kernel and of the folder for temporary files.
const probeScript = `trap 'umount root; rm -rf lower upper work root' EXIT
mkdir -p lower/a/b upper work root &&
mount -t overlay -o userxattr,volatile,lowerdir=lower,upperdir=upper,workdir=work trial root &&
rm -r root/a && mkdir root/a`

// Forbidden returns why this machine allows no sandboxes, or nil. It asks unshare(1), so that no fault of
// package sandbox looks like a reason to skip. FOCUS_SANDBOXES_WORK=1 says that they must work, as in a container
// in which focus gets further than unshare.
var Forbidden = sync.OnceValue(func() error {
	if os.Getenv("FOCUS_SANDBOXES_WORK") != "" {
		return nil
	}
	dir, err := os.MkdirTemp("", "trial")
	if err != nil {
		return nil // the test fails too
	}
	defer func() { _ = os.RemoveAll(dir) }() // it is temporary
	c := exec.Command("unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "sh", "-c", probeScript)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("this machine allows no sandboxes: %w: %s", err, out)
	}
	return nil
})

// Need skips the test on a machine that forbids sandboxes.
func Need(t testing.TB) {
	t.Helper()
	if err := Forbidden(); err != nil {
		t.Skip(err)
	}
}

// Host returns a host that ends with the test. It calls [Need].
func Host(t testing.TB) *sandbox.Host {
	t.Helper()
	Need(t)
	h, err := sandbox.New(t.Context(), sandbox.Config{Dir: t.TempDir()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h
}
