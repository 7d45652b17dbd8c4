package sandbox_test

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

var (
	//go:embed testdata/honest.py
	honestScript []byte
	//go:embed testdata/escapes.py
	escapesScript []byte
)

type namedOptions struct {
	name string
	sandbox.LandlockOptions
}

// The weakest and the strongest that this machine has.
var landlockEnds = []namedOptions{
	{"ABI 1 with the same user", sandbox.LandlockOptions{MaxABI: 1, SameUser: true}},
	{"all that the machine has", sandbox.LandlockOptions{}},
}

func landlockHost(t testing.TB, job *sandbox.Job, dir string, o sandbox.LandlockOptions) *sandbox.Host {
	t.Helper()
	sandboxtest.NeedLandlock(t)
	h, err := sandbox.NewLandlock(t.Context(), sandbox.Config{Dir: dir, Job: job}, o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h
}

// shortDir returns a folder in which the paths of sockets fit.
func shortDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return dir
}

func findPython(t *testing.T) sandbox.HostPython {
	slowtest.Mark(t)
	python, err := sandbox.FindPython(t.Context(), "python3")
	if err != nil {
		t.Skip(err)
	}
	return python
}

func runScript(t *testing.T, b *sandbox.Box, python sandbox.HostPython, script []byte, argument string) string {
	t.Helper()
	require.NoError(t, b.Put(t.Context(), "/app/script.py", 0o644, script))
	r, err := b.Run(t.Context(), sandbox.Cmd{Args: []string{python.RealExecutable, "-W", "ignore", "-B", "script.py", argument}, Output: 1 << 20})
	require.NoError(t, err)
	require.Zero(t, r.Code, "%s", r.Output)
	return string(r.Output)
}

func bash(script string) sandbox.Cmd { return sandbox.Cmd{Args: []string{"bash", "-c", script}} }

func runBash(t testing.TB, b *sandbox.Box, script string) string {
	t.Helper()
	r, err := b.Run(t.Context(), bash(script))
	require.NoError(t, err)
	require.Zero(t, r.Code, "%s", r.Output)
	return strings.TrimSpace(string(r.Output))
}

func listen(t *testing.T, network, address string) net.Addr {
	listener, err := net.Listen(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, listener.Close()) })
	return listener.Addr()
}

func TestHonestCodeDoesUnderLandlockWhatItDoesWithNamespaces(t *testing.T) {
	python := findPython(t)
	spec := sandbox.Spec{ReadOnlyMounts: python.InterpreterPaths()}
	port := strconv.Itoa(listen(t, "tcp", "127.0.0.1:0").(*net.TCPAddr).Port)
	want := runScript(t, open(t, sandboxtest.Host(t), spec), python, honestScript, port)
	// One sandbox.dir is too long for the paths of sockets.
	dirs := []string{shortDir(t), filepath.Join(t.TempDir(), strings.Repeat("long", 20))}
	for i, c := range landlockEnds {
		t.Run(c.name, func(t *testing.T) {
			b := open(t, landlockHost(t, nil, dirs[i], c.LandlockOptions), spec)
			assert.Equal(t, want, runScript(t, b, python, honestScript, port))
			assert.Empty(t, b.Refusal(t.Context()))
		})
	}
}

func TestNothingOutsideIsReachedUnderLandlock(t *testing.T) {
	python := findPython(t)
	t.Setenv("MARKER", "/")
	for _, c := range append([]namedOptions{
		{"ABI 1", sandbox.LandlockOptions{MaxABI: 1}},
		{"ABI 2 with the same user", sandbox.LandlockOptions{MaxABI: 2, SameUser: true}},
		{"ABI 4 with the same user", sandbox.LandlockOptions{MaxABI: 4, SameUser: true}},
		{"the newest ABI with the same user", sandbox.LandlockOptions{SameUser: true}},
	}, landlockEnds...) {
		t.Run(c.name, func(t *testing.T) {
			// The folder lib stands for that of a Python. It holds the tasks, the run and the sandboxes.
			prefix := shortDir(t)
			lib := prefix + "/lib"
			require.NoError(t, os.MkdirAll(lib+"/runs/1", 0o777))
			shm, err := os.CreateTemp("/dev/shm", "marker")
			require.NoError(t, err)
			defer func() { require.NoError(t, errors.Join(shm.Close(), os.Remove(shm.Name()))) }()
			secrets := []string{prefix + "/beside.jsonl", lib + "/tasks.jsonl", lib + "/runs/1/log", shm.Name()}
			for _, name := range append([]string{lib + "/module.py"}, secrets...) {
				require.NoError(t, os.WriteFile(name, []byte("text"), 0o666))
			}
			require.NoError(t, os.Symlink("tasks.jsonl", lib+"/alias"))
			var job sandbox.Job
			job.Hide(lib + "/*.jsonl")
			h := landlockHost(t, &job, lib+"/boxes", c.LandlockOptions)
			job.Hide(lib + "/runs/1")

			sibling := open(t, h, sandbox.Spec{})
			siblingPID, siblingFile, _ := strings.Cut(runBash(t, sibling, "echo text >file; set -m; sleep 100 & echo $! $PWD/file"), " ")
			process := exec.Command("sleep", "100")
			process.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			require.NoError(t, process.Start())
			defer func() {
				require.NoError(t, process.Process.Signal(syscall.SIGTERM))
				assert.EqualError(t, process.Wait(), "signal: terminated")
			}()
			udp, err := net.ListenPacket("udp", "127.0.0.1:0")
			require.NoError(t, err)
			defer func() { require.NoError(t, udp.Close()) }()
			segment, err := unix.SysvShmGet(unix.IPC_PRIVATE, 4096, 0o666)
			require.NoError(t, err)
			defer func() { _, _ = unix.SysvShmCtl(segment, unix.IPC_RMID, nil) }()
			listen(t, "unix", "@"+prefix)
			given, err := json.Marshal(map[string]any{
				"secrets": append(secrets, lib+"/alias", siblingFile), "shown": lib + "/module.py",
				"process": process.Process.Pid, "sibling": json.Number(siblingPID), "segment": segment,
				"tcp": listen(t, "tcp", "127.0.0.1:0").(*net.TCPAddr).Port, "udp": udp.LocalAddr().(*net.UDPAddr).Port,
				"abstract": prefix, "socket": listen(t, "unix", lib+"/socket").String(),
				"calls": map[string]int{
					"kill": unix.SYS_KILL, "tkill": unix.SYS_TKILL, "tgkill": unix.SYS_TGKILL, "ptrace": unix.SYS_PTRACE, "keyctl": unix.SYS_KEYCTL,
					"ioprio_set": unix.SYS_IOPRIO_SET, "io_uring_setup": unix.SYS_IO_URING_SETUP, "prlimit64": unix.SYS_PRLIMIT64,
					"pidfd_open": unix.SYS_PIDFD_OPEN, "pidfd_send_signal": unix.SYS_PIDFD_SEND_SIGNAL,
				},
			})
			require.NoError(t, err)
			var before, after unix.Stat_t
			require.NoError(t, unix.Stat(lib+"/module.py", &before))

			b := open(t, h, sandbox.Spec{ReadOnlyMounts: append(python.InterpreterPaths(), lib)})
			assert.Equal(t, "done\n", runScript(t, b, python, escapesScript, string(given)))

			require.NoError(t, unix.Stat(lib+"/module.py", &after))
			assert.Equal(t, before.Ctim, after.Ctim, "each change of a file sets its ctime")
			require.NoError(t, b.KillAll(t.Context()))
			live, err := sibling.Live(t.Context())
			require.NoError(t, err)
			assert.Equal(t, []string{siblingPID}, live)

			runBash(t, b, "rm -r /app; ln -s "+prefix+" /app")
			assert.ErrorIs(t, b.Put(t.Context(), "/app/new", 0o644, nil), sandbox.ErrRefused)
			_, err = b.Get(t.Context(), "/app/beside.jsonl", 100)
			assert.ErrorIs(t, err, sandbox.ErrRefused)
		})
	}
}

func TestWhatOnlyNamespacesGiveIsNamed(t *testing.T) {
	python := findPython(t)
	h := landlockHost(t, nil, shortDir(t), sandbox.LandlockOptions{})
	for _, c := range []struct{ code, want string }{
		{"socket.socket().bind(('127.0.0.1', 0))", "a server on a port"},
		{"os.mkdir('/new-folder'); os.chdir('/new-folder')", "chdir /new-folder"},
		{"os.openpty()", "a terminal"},
		{"open('/proc/self/wchan')", "open /proc/self/wchan"},
		{"s = socket.socket(); s.setsockopt(6, socket.TCP_NODELAY, 1); s.bind(('127.0.0.1', 0))", "a server on a port"},
		{"os.mkfifo('/tmp/fifo'); open('/tmp/fifo')", "a wait for the FIFO /tmp/fifo"},
		{"os.setxattr('.', 'user.a', b'')", "setxattr"},
		{"os.chown('.', 7, 7)", "chown"},
		{"os.chdir('/missing')", ""},
		{"os.chmod(os.__file__, os.stat(os.__file__).st_mode)", ""},
	} {
		t.Run(c.code, func(t *testing.T) {
			b := open(t, h, sandbox.Spec{ReadOnlyMounts: python.InterpreterPaths()})
			r, err := b.Run(t.Context(), sandbox.Cmd{Args: []string{python.RealExecutable, "-S", "-c", "import os, _socket as socket; " + c.code}})
			require.NoError(t, err)
			assert.Equal(t, 1, r.Code)
			assert.Equal(t, c.want, b.Refusal(t.Context()), "%s", r.Output)
		})
	}
}

func TestLimitsUnderLandlock(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range landlockEnds {
		h := landlockHost(t, nil, t.TempDir(), c.LandlockOptions)
		for _, l := range []struct {
			name, script string
			time         time.Duration
			want         sandbox.Limit
		}{
			{"a loop", "while :; do :; done", time.Second / 4, sandbox.LimitTime},
			{"a loop through the broker", "while :; do test -e /tmp; done", time.Second / 4, sandbox.LimitTime},
			{"a sleep", "sleep 100", time.Second / 4, sandbox.LimitTime},
			{"the memory of a daemon", "(setsid sh -c '(head -c 150000000 /dev/zero; sleep 100) | tail' &); sleep 100", 0, sandbox.LimitMemory},
			{"a deleted file", "exec 3>a 4>b; rm a b; head -c 900000 /dev/zero | tee /dev/fd/4 >&3; sleep 100", 0, sandbox.LimitDisk},
		} {
			t.Run(c.name+"/"+l.name, func(t *testing.T) {
				command := bash(l.script)
				command.Time = l.time
				r, err := open(t, h, sandbox.Spec{Memory: 128 << 20, Disk: 1 << 20}).Run(t.Context(), command)
				require.NoError(t, err)
				assert.Equal(t, l.want, r.Limit, "%s", r.Output)
			})
		}
		t.Run(c.name+"/files in a closed folder", func(t *testing.T) {
			b := open(t, h, sandbox.Spec{Disk: 1 << 20})
			_, err := b.Run(t.Context(), bash("head -c 900000 /dev/zero | tee /tmp/a >/tmp/b; chmod 0 /tmp"))
			assert.ErrorIs(t, err, sandbox.ErrEnded)
		})
		t.Run(c.name+"/too many processes", func(t *testing.T) {
			// With a user of its own, the kernel refuses the fork, as with namespaces. dash then ends.
			b := open(t, h, sandbox.Spec{Processes: 32})
			r, err := b.Run(t.Context(), sandbox.Cmd{Args: []string{"sh", "-c", "for i in $(seq 60); do sleep 100 & done; wait"}})
			require.NoError(t, err)
			assert.True(t, r.Limit == sandbox.LimitProcesses || strings.Contains(string(r.Output), "fork"), "%v: %s", r.Limit, r.Output)
		})
	}
}

// With namespaces, a program can catch the error of a fork at the limit, and go on.
func TestTheInitProcessUnderLandlockOutlivesAFullTableOfProcesses(t *testing.T) {
	python := findPython(t)
	h := landlockHost(t, nil, t.TempDir(), sandbox.LandlockOptions{})
	b := open(t, h, sandbox.Spec{ReadOnlyMounts: python.InterpreterPaths(), Processes: 32})
	const fills = "import os, time\ntry:\n    for _ in range(50): os.fork() or time.sleep(100)\nexcept OSError: pass\nwhile True: print(os.listdir('/tmp'))"
	r, err := b.Run(t.Context(), sandbox.Cmd{Args: []string{python.RealExecutable, "-S", "-c", fills}, Time: time.Second / 4})
	require.NoError(t, err)
	assert.Contains(t, []sandbox.Limit{sandbox.LimitTime, sandbox.LimitProcesses}, r.Limit)
}

// Without a user of its own, only the container stops a fork bomb until the init process looks. If that counted as
// a shortage of the host, one reply could stop the job. The stage `containers` of CI runs this.
func TestAForkBombThatFillsItsContainerIsTheModelsFault(t *testing.T) {
	if os.Getenv("FOCUS_SMALL_CONTAINER") == "" {
		t.Skip("it needs a container of its own with a low limit of processes")
	}
	h := landlockHost(t, nil, t.TempDir(), sandbox.LandlockOptions{SameUser: true})
	b := open(t, h, sandbox.Spec{Processes: 40})
	const bomb = "import os\nwhile True:\n    try: os.fork() or os.setsid()\n    except OSError: pass"
	r, err := b.Run(t.Context(), sandbox.Cmd{Args: []string{"python3", "-S", "-c", bomb}})
	require.NoError(t, err)
	assert.Equal(t, sandbox.LimitProcesses, r.Limit)
	assert.NoError(t, b.KillAll(t.Context()))
}

// hop starts a process that forks and exits 3,000 times, each time in a new session. It holds the standard output.
const hop = "import os\nfor i in range(3000):\n    if os.fork(): os._exit(0)\n    os.setsid()\n    if i == 20: print(flush=True)\nprint('survived')"

func TestAProcessThatForksAndExitsIsEndedUnderLandlock(t *testing.T) {
	python := findPython(t)
	for _, c := range landlockEnds {
		t.Run(c.name, func(t *testing.T) {
			b := open(t, landlockHost(t, nil, t.TempDir(), c.LandlockOptions), sandbox.Spec{ReadOnlyMounts: python.InterpreterPaths()})
			p, err := b.Start(t.Context(), sandbox.Cmd{Args: []string{python.RealExecutable, "-S", "-c", hop}})
			require.NoError(t, err)
			_, err = p.Read(make([]byte, 1))
			require.NoError(t, err)
			require.NoError(t, b.KillAll(t.Context()))
			rest, err := io.ReadAll(p)
			require.NoError(t, err)
			assert.Empty(t, string(rest))
		})
	}
}

// isAlive reports whether a process exists and is no zombie.
func isAlive(pid string) bool {
	text, err := os.ReadFile("/proc/" + pid + "/status")
	return err == nil && !strings.Contains(string(text), "State:\tZ")
}

// startDaemon prints the id of the init process, and that of a daemon.
const startDaemon = "mkdir -p closed/in; chmod 0 closed; setsid sleep 1000 & echo $PPID $!"

func TestAKilledInitProcessUnderLandlockLeavesNoProcessAndIsNotTheModelsFault(t *testing.T) {
	b := open(t, landlockHost(t, nil, t.TempDir(), sandbox.LandlockOptions{}), sandbox.Spec{})
	initPID, daemon, _ := strings.Cut(runBash(t, b, startDaemon), " ")
	pid, err := strconv.Atoi(initPID)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))

	_, err = b.Run(t.Context(), bash("sleep 100"))
	require.ErrorContains(t, err, "ended from outside")
	require.NotErrorIs(t, err, sandbox.ErrEnded)
	slowtest.WaitUntil(t, "the daemon has ended", func() bool { return !isAlive(daemon) })
}

// This program is also a job that waits to be killed.
func init() {
	if dir := os.Getenv("LANDLOCK_JOB_TO_KILL"); dir != "" {
		fmt.Fprintln(os.Stderr, landlockJobToKill(dir))
		os.Exit(1)
	}
}

func landlockJobToKill(dir string) error {
	ctx := context.Background()
	h, err := sandbox.NewLandlock(ctx, sandbox.Config{Dir: dir}, sandbox.LandlockOptions{})
	if err != nil {
		return err
	}
	b, err := h.Open(ctx, sandbox.Spec{})
	if err != nil {
		return err
	}
	r, err := b.Run(ctx, bash(startDaemon))
	if err != nil {
		return err
	}
	fmt.Printf("%s", r.Output)
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

func TestAKilledJobUnderLandlockLeavesNothing(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.NeedLandlock(t)
	for _, c := range []struct {
		name     string
		withInit bool
	}{{"alone", false}, {"with its init process", true}} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			job := exec.Command(os.Args[0])
			job.Env = append(os.Environ(), "LANDLOCK_JOB_TO_KILL="+dir)
			_, err := job.StdinPipe()
			require.NoError(t, err)
			out, err := job.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, job.Start())
			var initPID, daemon int
			_, err = fmt.Fscan(bufio.NewReader(out), &initPID, &daemon)
			require.NoError(t, err)
			if c.withInit {
				// Neither may see the end of the other.
				require.NoError(t, job.Process.Signal(syscall.SIGSTOP))
				require.NoError(t, syscall.Kill(initPID, syscall.SIGKILL))
			}
			require.NoError(t, job.Process.Kill())
			require.Error(t, job.Wait())
			ended := func() bool { return !isAlive(strconv.Itoa(daemon)) }
			if !c.withInit {
				slowtest.WaitUntil(t, "the daemon has ended", ended)
			}

			landlockHost(t, nil, dir, sandbox.LandlockOptions{})
			slowtest.WaitUntil(t, "the daemon has ended", ended)
			jobs, err := filepath.Glob(dir + "/job*")
			require.NoError(t, err)
			assert.Len(t, jobs, 1)
		})
	}
}

func TestTheStartNamesTheIsolationOnce(t *testing.T) {
	sandboxtest.NeedLandlock(t)
	var job sandbox.Job
	var said strings.Builder
	for range 2 {
		h, err := sandbox.NewLandlock(t.Context(), sandbox.Config{Job: &job, Dir: t.TempDir(), Notice: &said}, sandbox.LandlockOptions{MaxABI: 1, SameUser: true})
		require.NoError(t, err)
		require.NoError(t, h.Close())
	}
	assert.Equal(t, 1, strings.Count(said.String(), "sandbox: Landlock (ABI 1) with your user id\n"), said.String())
}

// Under Landlock, each call that names a file goes through the init process, and an import makes many.
func BenchmarkPythonWithImports(b *testing.B) {
	python, err := sandbox.FindPython(b.Context(), "python3")
	require.NoError(b, err)
	for _, h := range []*sandbox.Host{sandboxtest.Host(b), landlockHost(b, nil, b.TempDir(), sandbox.LandlockOptions{})} {
		b.Run(string(h.Isolation()), func(b *testing.B) {
			box := open(b, h, sandbox.Spec{ReadOnlyMounts: python.InterpreterPaths()})
			measure(b, func() { runBash(b, box, python.RealExecutable+" -S -c 'import asyncio, json, unittest'") })
		})
	}
}

func BenchmarkStartCommandAndStopUnderLandlock(b *testing.B) {
	h := landlockHost(b, nil, b.TempDir(), sandbox.LandlockOptions{})
	measure(b, func() {
		box := open(b, h, sandbox.Spec{})
		runBash(b, box, "true")
		box.Close()
	})
}
