package child

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/internal/testkit/slowtest"
)

// starter makes this test binary start a child and wait, so that a test can kill it.
const starter = "FOCUS_TEST_STARTER"

func TestMain(m *testing.M) {
	if os.Getenv(starter) != "" {
		cmd := exec.Command("sh", "-c", `python3 -c "$0"; true`, sleeps) // two processes
		cmd.ExtraFiles = []*os.File{os.Stderr}
		p, err := Start(cmd, new(Log))
		if err != nil {
			panic(err)
		}
		_, _ = io.Copy(os.Stdout, p.Out)
		<-p.Done()
		return
	}
	goleak.VerifyTestMain(m)
}

// sleeps does not end by itself, and ignores the end of its input.
const sleeps = `import time; print("ready", flush=True); time.sleep(1000)`

func start(t *testing.T, code string, log *Log) (*Process, *bufio.Reader) {
	t.Helper()
	slowtest.NeedAnyPython(t)
	p, err := Start(exec.Command("python3", "-S", "-c", code), log)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close(0)) })
	return p, bufio.NewReader(p.Out)
}

func line(t *testing.T, r *bufio.Reader) string {
	t.Helper()
	s, err := r.ReadString('\n')
	require.NoError(t, err)
	return strings.TrimSpace(s)
}

func TestAChildAnswersAndEnds(t *testing.T) {
	p, out := start(t, `import sys
for l in sys.stdin: print(l.strip() * 2, flush=True)
sys.exit(3)`, new(Log))
	for _, word := range []string{"a", "b"} {
		_, err := io.WriteString(p.In, word+"\n")
		require.NoError(t, err)
		require.Equal(t, word+word, line(t, out))
	}
	require.NoError(t, p.Close(time.Minute))
	require.Equal(t, "exit status 3", p.How())
	require.NoError(t, p.Close(time.Minute), "closing again does nothing")
}

func TestAChildThatDoesNotEndIsKilled(t *testing.T) {
	p, out := start(t, sleeps, new(Log))
	require.Equal(t, "ready", line(t, out))
	require.NoError(t, p.Close(0))
	require.Equal(t, "signal: killed", p.How())
}

// The output ends when the child does, although a process that it started has it open.
func TestProcessesOfTheChildEndWithIt(t *testing.T) {
	_, out := start(t, `import subprocess, sys
subprocess.Popen([sys.executable, "-c", "import time; time.sleep(1000)"])
print("last words", flush=True)`, new(Log))
	all, err := io.ReadAll(out)
	require.NoError(t, err)
	require.Equal(t, "last words\n", string(all))
}

func TestTheLastWordsOfAChildAreInTheLog(t *testing.T) {
	var log Log
	p, _ := start(t, `import sys; sys.stderr.write("x" * 100000 + "\nno model\n"); sys.exit(1)`, &log)
	require.Equal(t, "exit status 1", p.How())
	require.Equal(t, []string{"no model"}, log.Last(1))
	require.Equal(t, []string{strings.Repeat("x", lineSize), "no model"}, log.Last(9))
	require.Empty(t, new(Log).Last(1))
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// A file that is made by the first write is not made for nothing.
func TestAnEmptyLogIsNotCopied(t *testing.T) {
	new(Log).CopyTo(writerFunc(func(b []byte) (int, error) {
		t.Errorf("%d bytes were written", len(b))
		return len(b), nil
	}))
}

func TestAProgramThatIsNotThere(t *testing.T) {
	_, err := Start(exec.Command("no-such-program"), new(Log))
	require.ErrorIs(t, err, exec.ErrNotFound)
}

// The child has the standard error of the process that is killed, so this only ends when
// both are dead.
func TestNoChildOutlivesItsParent(t *testing.T) {
	slowtest.NeedAnyPython(t)
	parent := exec.Command(os.Args[0])
	parent.Env = append(os.Environ(), starter+"=1")
	stderr, err := parent.StderrPipe()
	require.NoError(t, err)
	stdout, err := parent.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, parent.Start())
	require.Equal(t, "ready", line(t, bufio.NewReader(stdout)))
	require.NoError(t, parent.Process.Kill())
	_, err = io.ReadAll(stderr)
	require.NoError(t, err)
	require.Error(t, parent.Wait())
}
