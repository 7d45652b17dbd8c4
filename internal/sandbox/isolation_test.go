package sandbox_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestTheHostAndSiblingsCannotBeReached(t *testing.T) {
	t.Setenv("MARKER", "secret")
	h := sandboxtest.Host(t)
	mounted := t.TempDir()
	marker := filepath.Join(t.TempDir(), "marker")
	require.NoError(t, os.WriteFile(marker, []byte("secret"), 0o666))
	require.NoError(t, os.WriteFile(filepath.Join(mounted, "public"), []byte("public"), 0o644))
	require.NoError(t, os.Chmod(mounted, 0o777))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { require.NoError(t, listener.Close()) }()
	sh(t, open(t, h, sandbox.Spec{}), "echo secret >/tmp/sibling; sleep 100 &")
	b := open(t, h, sandbox.Spec{ReadOnlyMounts: []string{mounted}})
	require.Equal(t, "public", sh(t, b, "cat "+mounted+"/public"))
	for _, command := range []string{
		"cat " + marker, "cat /proc/1/root" + marker, "cat /tmp/sibling", "ls " + h.Dir, "printenv MARKER", "grep -l sleep /proc/[0-9]*/comm",
		fmt.Sprintf("echo >/dev/tcp/127.0.0.1/%d", listener.Addr().(*net.TCPAddr).Port), "grep -v lo: /proc/net/dev | grep :",
		"touch " + mounted + "/new", "mount -o remount,rw " + mounted, "umount /usr/bin", "unshare -U true", "mknod /tmp/null c 1 3",
		"echo other >/proc/sys/kernel/hostname", "ls /proc/1/fd/0/", "cat /proc/1/environ", "prlimit --pid 1 --cpu=0", "fallocate -l 1G big",
		"touch /usr/local/sbin/bash", // the first folder of the PATH
	} {
		text, code := try(t, b, command)
		require.NotZero(t, code, "%s\n%s", command, text)
	}
	require.Regexp(t, `CapEff:\s+0+a00425fb\n(?s:.*)Seccomp:\s+2`, sh(t, b, "cat /proc/self/status"))

	sh(t, b, "ln -s "+marker+" link; ln -s "+filepath.Dir(marker)+" folder")
	_, err = b.Get(t.Context(), "/app/link", 100)
	require.ErrorIs(t, err, sandbox.ErrNotExist)
	require.NoError(t, b.Remove(t.Context(), "/app/folder/marker"))
	require.FileExists(t, marker)
	_, err = h.Open(t.Context(), sandbox.Spec{From: save(t, b).Name, ReadOnlyMounts: []string{mounted}})
	require.NoError(t, err)
}

func TestAFileThatTheJobHasInheritedStaysOutside(t *testing.T) {
	fd, err := syscall.Open(t.TempDir(), syscall.O_RDONLY, 0) // without O_CLOEXEC
	require.NoError(t, err)
	defer func() { require.NoError(t, syscall.Close(fd)) }()
	require.Equal(t, "0\n1\n2\n3\n", sh(t, open(t, sandboxtest.Host(t), sandbox.Spec{}), "ls /proc/self/fd")) // 3 is the list itself
}

func TestSignalsDoNotEndTheInitProcess(t *testing.T) {
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	sh(t, b, "for signal in {1..64}; do kill -$signal 1; done; true")
	require.Equal(t, "on\n", sh(t, b, "echo on"))
}

func TestACommandThatIsNoContainerIsRefused(t *testing.T) {
	sandboxtest.Need(t) // on other systems, this program would run its tests again
	h, err := sandbox.New(t.Context(), sandbox.Config{Dir: t.TempDir(), Command: []string{"{focus}"}})
	require.NoError(t, err)
	_, err = h.Open(t.Context(), sandbox.Spec{})
	require.ErrorContains(t, err, "must be process 1")
	require.NoError(t, h.Close())
}

// TestMain is also a job that waits to be killed.
func TestMain(m *testing.M) {
	dir := os.Getenv("SANDBOX_JOB_TO_KILL")
	if dir == "" {
		os.Exit(m.Run())
	}
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	ctx := context.Background()
	h, err := sandbox.New(ctx, sandbox.Config{Dir: dir + "/boxes", Snapshots: dir + "/kept"})
	must(err)
	b, err := h.Open(ctx, sandbox.Spec{})
	must(err)
	_, err = b.Shell(ctx, "echo kept >a; mkdir -p locked/in; chmod 0 locked", 0, 0)
	must(err)
	saved, err := b.Snapshot(ctx)
	must(err)
	_, err = b.Shell(ctx, "set +m; setsid bash -c 'exec -a "+dir+"/daemon sleep 1000' & until grep -qs daemon /proc/$!/cmdline; do :; done", 0, 0)
	must(err)
	_, err = h.TempDir()
	must(err)
	fmt.Println(saved.Name)
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func TestAKilledJobLeavesOnlyItsSnapshots(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	dir, temp := t.TempDir(), t.TempDir()
	job := exec.Command(os.Args[0])
	job.Env = append(os.Environ(), "SANDBOX_JOB_TO_KILL="+dir, "TMPDIR="+temp)
	_, err := job.StdinPipe()
	require.NoError(t, err)
	out, err := job.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, job.Start())
	name, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	traces := func() (n int) {
		for _, pattern := range []string{"/proc/[0-9]*/cmdline", "/proc/[0-9]*/mountinfo"} {
			files, _ := filepath.Glob(pattern)
			for _, file := range files {
				if text, _ := os.ReadFile(file); strings.Contains(string(text), dir) {
					n++
				}
			}
		}
		return n
	}
	require.NotZero(t, traces())
	require.NoError(t, job.Process.Kill())
	require.Error(t, job.Wait())
	slowtest.WaitUntil(t, "no process or mount of the job is left", func() bool { return traces() == 0 })

	h, err := sandbox.New(t.Context(), sandbox.Config{Dir: dir + "/boxes", Snapshots: dir + "/kept"})
	require.NoError(t, err)
	jobs, err := filepath.Glob(dir + "/boxes/job*")
	require.NoError(t, err)
	require.Len(t, jobs, 1)
	left, err := os.ReadDir(temp)
	require.NoError(t, err)
	require.Empty(t, left)
	mounted, err := h.TempDir()
	require.NoError(t, err)
	kept := strings.TrimSpace(name)
	require.Equal(t, "kept\n", sh(t, open(t, h, sandbox.Spec{From: kept}), "cat a"))
	require.NoError(t, h.Release(kept))
	_, err = h.Open(t.Context(), sandbox.Spec{From: kept})
	require.ErrorIs(t, err, sandbox.ErrLost)
	require.NoError(t, h.Close())
	require.NoDirExists(t, jobs[0])
	require.NoDirExists(t, mounted)
}
