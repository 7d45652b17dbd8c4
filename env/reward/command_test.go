package reward

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// interpreter finds Python once, because python3 can be a script that takes much of a time limit to start it.
var interpreter = sync.OnceValues(exec.Command("python3", "-c", "import sys; print(sys.executable, end='')").Output)

// pythonCommand runs a Python program. It has the function answer, which writes
// a line, and requests, which reads them.
func pythonCommand(t *testing.T, code string) CommandConfig {
	t.Helper()
	python, err := interpreter()
	if err != nil {
		t.Skip("it needs python3")
	}
	c := CommandConfig{Workers: 1}
	c.Command = []string{string(python), "-S", "-c", `import json, sys, time, os
def answer(x): print(json.dumps(x), flush=True)
requests = map(json.loads, sys.stdin)
` + code}
	return c
}

// runningProgram returns when Python has started, so that no time limit has to cover that. A test can
// change the limit between two requests.
func runningProgram(t *testing.T, code string) *programs {
	ready := filepath.Join(t.TempDir(), "ready")
	r := &programs{cfg: pythonCommand(t, fmt.Sprintf("open(%q, 'w').close()\n%s", ready, code)), free: make(chan *worker, 1)}
	w := &worker{programs: r}
	require.NoError(t, w.restart())
	r.free <- w
	t.Cleanup(func() { require.NoError(t, r.close()) })
	slowtest.WaitUntil(t, "Python has started", func() bool {
		_, err := os.Stat(ready)
		return err == nil
	})
	return r
}

// program returns the reward of a pythonCommand.
func program(t *testing.T, code string, change ...func(*CommandConfig)) Reward {
	t.Helper()
	c := pythonCommand(t, code)
	for _, f := range change {
		f(&c)
	}
	r, err := Command(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r
}

const doubles = `
for r in requests: answer({"scores": [2 * float(s["reply"]) for s in r["samples"]]})`

func TestAProgramScores(t *testing.T) {
	t.Parallel()
	r := program(t, doubles, func(c *CommandConfig) { c.Workers = 2 })
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			reply := strings.Repeat("1", i+1)
			got := r.Score(t.Context(), []Sample{replied(reply, nil), replied("0.5", nil)})
			for _, s := range got {
				if s.Failure != nil {
					t.Error(s.Failure)
					return
				}
			}
			if *got[0].Value != float64(2*atoi(reply)) || *got[1].Value != 1 {
				t.Errorf("%s: got %v and %v", reply, *got[0].Value, *got[1].Value)
			}
		})
	}
	all.Wait()
	require.NoError(t, r.Close())
	require.Equal(t, CauseCrashed, r.Score(t.Context(), two)[0].Failure.Cause, "the reward is closed")
}

func atoi(s string) (n int) {
	for _, c := range s {
		n = 10*n + int(c-'0')
	}
	return n
}

// Each program fails for the reply "bad". What it does afterwards is not affected.
func TestWhatAProgramBreaks(t *testing.T) {
	const loop = `
for r in requests:
    bad = r["samples"][0]["reply"] == "bad"
`
	for name, c := range map[string]struct {
		code, cause, detail string
	}{
		"ends":           {loop + `    if bad: sys.exit("no such key: x")`, CauseCrashed, "exit status 1; it wrote last:\nno such key: x"},
		"hangs":          {loop + `    if bad: time.sleep(1000)`, CauseTimeLimit, "no answer within 100ms"},
		"prints":         {loop + `    if bad: print("hello", flush=True)`, CauseNotANumber, "write only answers to the standard output"},
		"prints a frame": {loop + `    if bad: answer({"scores": [1, 1]})`, CauseWrongLength, "2 scores for 1 rollouts"},
		"reports":        {loop + `    if bad: answer({"scores": [{"error": "no model"}]}); continue`, CauseRaised, "no model"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runningProgram(t, c.code+"\n    answer({\"scores\": [1]})")
			for _, reply := range []string{"good", "bad", "good"} {
				r.cfg.Timeout = time.Hour
				if reply == "bad" && c.cause == CauseTimeLimit {
					r.cfg.Timeout = 100 * time.Millisecond
				}
				got := r.score(t.Context(), []Sample{replied(reply, nil)})[0]
				if reply == "good" {
					require.Nil(t, got.Failure)
					require.Equal(t, 1.0, *got.Value)
					continue
				}
				require.NotNil(t, got.Failure)
				require.Equal(t, c.cause, got.Failure.Cause)
				require.Contains(t, got.Failure.Detail, c.detail)
			}
		})
	}
}

func TestOneBadSampleOfAProgram(t *testing.T) {
	t.Parallel()
	const code = `
for r in requests:
    if any(s["reply"] == "bad" for s in r["samples"]): sys.exit(7)
    answer({"scores": [1 for s in r["samples"]]})`
	for _, compares := range []bool{false, true} {
		r := program(t, code, func(c *CommandConfig) { c.Compares = compares })
		got := r.Score(t.Context(), []Sample{replied("1", 1), replied("bad", 1), replied("3", 1)})
		for i, s := range got {
			require.Equal(t, compares || i == 1, s.Failure != nil, "sample %d, compares %t", i, compares)
		}
	}
}

// These programs answer only when their input ends.
func TestAProgramThatDoesNotAnswerAtOnce(t *testing.T) {
	t.Parallel()
	for _, code := range []string{
		`print(json.dumps({"scores": [1 for s in list(requests)[0]["samples"]]}))`,
		`
with open(1, "w") as out: # has a buffer, also with PYTHONUNBUFFERED
    for r in requests: print(json.dumps({"scores": [1 for s in r["samples"]]}), file=out)`,
	} {
		r := runningProgram(t, code)
		r.cfg.Timeout = time.Second
		for _, s := range r.score(t.Context(), two) {
			require.Equal(t, CauseTimeLimit, s.Failure.Cause)
			require.Contains(t, s.Failure.Detail, "no answer within 1s, but one when its input had ended; the program must answer each line at once")
		}
	}
}

// A script that answers once and ends is started for each request.
func TestAProgramThatEndsAfterEachAnswer(t *testing.T) {
	t.Parallel()
	r := program(t, `answer({"scores": [len(next(requests)["samples"])]})`)
	for range 3 {
		got := r.Score(t.Context(), []Sample{replied("", nil)})[0]
		require.Nil(t, got.Failure)
		require.Equal(t, 1.0, *got.Value)
	}
}

// An answer too many must not become the answer to the next request.
func TestAnAnswerTooMany(t *testing.T) {
	t.Parallel()
	r := program(t, `
for r in requests:
    print('{"scores": [1]}\n{"scores": [7]}', flush=True)`)
	require.Equal(t, 1.0, *r.Score(t.Context(), two[:1])[0].Value)
	got := r.Score(t.Context(), two[:1])[0]
	require.NotNil(t, got.Failure)
	require.Contains(t, got.Failure.Detail, `more than one line for a request: "{\"scores\": [7]}"`)
}

func TestAJobThatEndsStopsTheProgram(t *testing.T) {
	r := program(t, `time.sleep(1000)`)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.NotNil(t, r.Score(ctx, two)[0].Failure)
}

func TestAProgramThatIsNotThere(t *testing.T) {
	_, err := Command(CommandConfig{Command: []string{"no-such-program"}})
	require.ErrorContains(t, err, `command: exec: "no-such-program": executable file not found`)
}
