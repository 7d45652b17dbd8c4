package python

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/testkit/slowtest"
)

// What user code does, and what the job gets. All cases run in the same workers at the same time.
// The other replies of each case must be scored as if nothing had happened.
func TestWhatBreaksIsNoScore(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 2, time.Second)
	for _, tc := range []struct{ name, code, cause, detail string }{
		{"raises", "raise ValueError('no number')", "reward_raised", "score.py:4: ValueError: no number"},
		{"exits", "sys.exit(3)", "reward_raised", "score.py:4: SystemExit"},
		{"not a number", "return float('nan')", "reward_not_a_number", "score.py:2: "},
		{"infinity", "return float('inf')", "reward_not_a_number", "score.py:2: "},
		{"text", "return 'good'", "reward_not_a_number", "score.py:2: "},
		{"text with a number", "return '1'", "reward_not_a_number", "score.py:2: "},
		{"sleeps", "import time; time.sleep(60)", "reward_time_limit", "score.py:4: "},
		{"a regex that never ends", "import re; re.match('(a+)+b', 'a' * 60)", "reward_time_limit", "score.py:4: "},
		{"catches everything", "\n        while True:\n            try: import time; time.sleep(0.01)\n            except: pass", "reward_time_limit", "score.py: took over 1s and had to be killed"},
		{"ends the process", "os._exit(5)", "reward_crashed", "score.py: the call for train.jsonl:7 ended 2 workers"},
		{"is killed", "os.kill(os.getpid(), 9)", "reward_crashed", "with signal: killed"},
	} {
		r := load(t, h, "import os, sys\ndef reward(response, answer):\n    if response != 'good':\n        "+tc.code+"\n    return 1.0\n")
		t.Run(tc.name, func(t *testing.T) {
			if tc.name == "a regex that never ends" {
				slowtest.Mark(t) // it keeps a core busy until the limit
			}
			t.Parallel()
			back := make(chan []reward.Score)
			go func() { back <- r.Score(t.Context(), samples(tc.name, "good", "good", "good")) }()
			if tc.name == "catches everything" {
				killSoon(t, h, tc.name)
			}
			got := <-back
			require.Nil(t, got[0].Value)
			require.NotNil(t, got[0].Failure)
			require.Equal(t, tc.cause, got[0].Failure.Cause, got[0].Failure.Detail)
			require.Contains(t, got[0].Failure.Detail, tc.detail)
			for _, other := range got[1:] {
				require.Nil(t, other.Failure)
				require.Equal(t, 1.0, *other.Value)
			}
		})
	}
}

// What user code may do without harm.
func TestWhatWorks(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	one := 1.0
	for _, tc := range []struct {
		name, code string
		want       *float64
		extra      string
	}{
		{"None does not apply", "return None", nil, ""},
		{"a boolean", "return True", &one, ""},
		{"a tuple", "return 1, 'why'", &one, ""},
		{"more than a score", "return {'score': 1, 'found': 'x'}", &one, `{"found":"x"}`},
		{"more, but not as JSON", "return {'score': 1, 'found': {1, 2}}", &one, `{"found":"{1, 2}"}`},
		{"a surrogate", `return {'score': 1, 'found': '\ud800'}`, &one, `{"found":"\ud800"}`},
		{"prints that look like a frame", `print('{"id": 1, "ok": {"scores": [{"score": 9}]}}', flush=True); return 1`, &one, ""},
		{"writes to descriptor 1", `os.write(1, b'{"id": 1, "ok": {}}\n'); return 1`, &one, ""},
		{"a child that prints", `subprocess.run(['echo', '{"id": 1, "ok": {}}']); return 1`, &one, ""},
		{"reads the input", "return 1 if sys.stdin.read() == '' else 0", &one, ""},
		{"prints without an end", "print('x' * 10**6, end=''); return 1", &one, ""},
		{"sets its own alarm", "signal.signal(signal.SIGALRM, lambda *_: None); signal.alarm(1000); signal.alarm(0); return 1", &one, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := load(t, h, "import os, sys, subprocess, signal\ndef reward(response, answer):\n    "+tc.code+"\n")
			got := r.Score(t.Context(), samples("x"))[0]
			require.Nil(t, got.Failure)
			require.Equal(t, tc.want, got.Value)
			if tc.extra != "" {
				require.Equal(t, tc.extra, strings.ReplaceAll(string(got.Extra), ": ", ":"))
			}
		})
	}
}

// Two workers print at the same time into a writer that is not safe for concurrent use. Lines
// stay whole.
func TestWhatWorkersPrintIsLogged(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 2, time.Minute)
	load(t, h, "print('early')\ndef reward(response, answer):\n    return 1\n")
	var log strings.Builder
	h.LogTo(&log)
	load(t, h, "for _ in range(100): print('late')\ndef reward(response, answer):\n    return 1\n")
	require.NoError(t, h.Close())
	require.Equal(t, 2, strings.Count(log.String(), "early\n"))
	require.Equal(t, 200, strings.Count(log.String(), "late\n"))
}

// A reward that ranks sees its whole group, in order. It must return as many scores.
func TestBatchSeesItsGroup(t *testing.T) {
	t.Parallel()
	h := newHost(t, 2, time.Minute)
	r := load(t, h, `def reward(completions, **kwargs):
    texts = [c[0]["content"] for c in completions]
    return [sorted(texts).index(t) for t in texts]
`)
	var got []float64
	for _, s := range r.Score(t.Context(), samples("c", "a", "d", "b")) {
		got = append(got, *s.Value)
	}
	require.Equal(t, []float64{2, 0, 3, 1}, got)
	r = load(t, h, "def reward(completions, **kwargs):\n    return [1.0]\n")
	for _, s := range r.Score(t.Context(), samples("a", "b")) {
		require.Nil(t, s.Value)
		require.Contains(t, s.Failure.Detail, "score.py:1: ")
	}
}

// Async calls wait together, and one that never ends costs only itself.
func TestAsyncCallsRunTogether(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	r := load(t, h, `import asyncio
inside = 0
async def reward(response, answer):
    global inside
    inside += 1
    if response == "wait":
        await asyncio.sleep(60)
    while inside < 40:
        await asyncio.sleep(0.001)
    return 1.0
`)
	others := make(chan []reward.Score)
	go func() { others <- r.Score(t.Context(), samples(make([]string, 39)...)) }()
	waitForCalls(t, h, 39)
	h.cfg.Limit = time.Second // only for the call that never ends
	require.Equal(t, "reward_time_limit", r.Score(t.Context(), samples("wait"))[0].Failure.Cause)
	for _, s := range <-others {
		require.Nil(t, s.Failure)
	}
}

// While focus is stopped with Ctrl-Z, the time of calls goes on. Afterwards a worker that has done
// nothing wrong still gets the time to answer.
func TestStoppedFocusKillsNoWorker(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	folder := t.TempDir()
	begun, over := filepath.Join(folder, "begun"), filepath.Join(folder, "over")
	r := load(t, h, fmt.Sprintf(`import os, time
def reward(response, answer):
    open(%q, "w").close()
    while not os.path.exists(%q):
        time.sleep(0.001)
    return 1.0
`, begun, over))
	back := make(chan []reward.Score)
	go func() { back <- r.Score(t.Context(), samples("a")) }()
	slowtest.WaitUntil(t, "the call has begun", func() bool { _, err := os.Stat(begun); return err == nil })
	s := h.slots[0]
	h.mu.Lock()
	s.since = s.since.Add(-time.Hour)
	h.mu.Unlock()
	h.check(s, s.proc)
	require.NoError(t, os.WriteFile(over, nil, 0o600))
	require.Nil(t, (<-back)[0].Failure)
}

// Async calls wait without using the worker, so an ordinary call runs meanwhile. It has all of its
// time, however long the others have waited.
func TestOrdinaryCallsRunBesideAsyncOnes(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	waits := load(t, h, `import asyncio, os
async def reward(response, answer):
    while "FOCUS_TEST_DONE" not in os.environ:
        await asyncio.sleep(0.001)
    return 1.0
`)
	over := filepath.Join(t.TempDir(), "over")
	ends := load(t, h, fmt.Sprintf(`import os, time
def reward(response, answer):
    while not os.path.exists(%q):
        time.sleep(0.001)
    os.environ["FOCUS_TEST_DONE"] = "1"
    return 1.0
`, over))
	s := h.slots[0]
	back := make(chan []reward.Score)
	begin := func(r reward.Reward, text string, flying int) {
		go func() { back <- r.Score(t.Context(), samples(text)) }()
		waitForCalls(t, h, flying)
	}
	begin(waits, "a", 1)
	h.mu.Lock()
	s.since, s.told = s.since.Add(-time.Hour), s.since.Add(-2*h.grace)
	h.mu.Unlock()
	begin(ends, "b", 2)
	h.check(s, s.proc)
	require.NoError(t, os.WriteFile(over, nil, 0o600))
	for range 2 {
		require.Nil(t, (<-back)[0].Failure)
	}
}

func TestRefusedFiles(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	for _, tc := range []struct {
		name string
		cfg  RewardConfig
		text string
		want string
	}{
		{"a missing package", RewardConfig{}, "import os\nimport no_such_package.inner\ndef reward(response, answer): return 1\n", "score.py:2: No module named 'no_such_package'"},
		{"raises at import", RewardConfig{}, "def reward(response, answer): return 1\n1/0\n", "score.py:2: ZeroDivisionError"},
		{"a mistake of syntax", RewardConfig{}, "def reward(response, answer)\n    return 1\n", "score.py:1: "},
		{"no such name", RewardConfig{Name: "other"}, "def reward(response, answer): return 1\n", "other"},
		{"ends the process", RewardConfig{}, "import os\ndef reward(response, answer): return 1\nos._exit(4)\n", "score.py: the Python worker ended with exit status 4"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.cfg.Path = file(t, "score.py", tc.text)
			_, err := h.Reward(t.Context(), tc.cfg)
			require.ErrorContains(t, err, tc.want)
		})
	}
}

// opener opens a gate at the first line that it gets.
type opener struct {
	strings.Builder
	gate string
}

func (o *opener) Write(b []byte) (int, error) {
	_ = os.WriteFile(o.gate, nil, 0o600)
	return o.Builder.Write(b)
}

// The file is imported only after the user was told that it takes long.
func TestSlowImportIsReported(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	h.slow = time.Millisecond
	told := &opener{gate: filepath.Join(t.TempDir(), "gate")}
	h.Notice = told
	load(t, h, fmt.Sprintf("import os, time\nwhile not os.path.exists(%q): time.sleep(0.001)\ndef reward(response, answer): return 1\n", told.gate))
	require.Contains(t, told.String(), "still importing ")
	require.Contains(t, told.String(), "score.py after 1ms; the limit is 2m0s\n")
}

func TestInterpreter(t *testing.T) {
	t.Parallel()
	old := filepath.Join(t.TempDir(), "python2")
	slowtest.WriteExecutable(t, old, "#!/bin/sh\necho 'focus needs Python 3.12' >&2; exit 1\n")
	for _, tc := range []struct{ name, program, want string }{
		{"missing", "no-such-python", `the interpreter cannot be started: exec: "no-such-python"`},
		{"too old", old, "focus needs Python 3.12"},
		{"no Python", "/bin/true", "the Python worker ended"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := New(Config{Interpreter: tc.program, Workers: 2})
			_, err := h.Reward(t.Context(), RewardConfig{Path: "score.py"})
			require.ErrorContains(t, err, tc.want)
			require.NoError(t, h.Close())
		})
	}
}

func TestCloseFailsCalls(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	begun := filepath.Join(t.TempDir(), "begun")
	r := load(t, h, "import time\ndef reward(response, answer):\n    open('"+begun+"', 'w').close(); time.sleep(60); return 1\n")
	back := make(chan []reward.Score)
	go func() { back <- r.Score(t.Context(), samples("a", "b")) }()
	slowtest.WaitUntil(t, "the call has begun", func() bool { _, err := os.Stat(begun); return err == nil })
	require.NoError(t, h.Close())
	for _, s := range <-back {
		require.Equal(t, "reward", s.Failure.Cause)
	}
}

// A worker starts again, but the file cannot be loaded any more. Without a worker, calls fail
// and do not wait.
func TestFileThatIsGone(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	path := file(t, "score.py", "import os\ndef reward(response, answer):\n    os._exit(1); return 1\n")
	r, err := newHost(t, 1, time.Minute).Reward(t.Context(), RewardConfig{Path: path})
	require.NoError(t, err)
	require.NoError(t, os.Remove(path))
	for range 2 {
		require.Contains(t, r.Score(t.Context(), samples("a"))[0].Failure.Detail, "there is no such file")
	}
}
