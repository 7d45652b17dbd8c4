package python

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// leaky is full after two calls in a process. A call with the word "all" fills it at once.
const leaky = `import errno, os
calls = 0
def leak(how, word):
    global calls
    calls += 1
    if calls > 2 or word == "all":
        if how == "death":
            os._exit(9)
        raise MemoryError() if how == "memory" else OSError(errno.ENOMEM, "no memory")
class Library:
    tools = ["look"]
    def reset(self, **row):
        self.found = 0
    def look(self, how: str, word: str):
        leak(how, word)
        self.found += 1
        return "found"
`

func TestALeakIsNoMistakeOfTheModel(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for _, how := range []string{"memory", "errno", "death"} {
		w := open(t, newHost(t, 1, time.Minute), EnvConfig{Path: file(t, "env.py", leaky)})
		look := func(word string) (*rollout.Transition, error) {
			_, tr, err := w.Step(t.Context(), begin(t, w, boxTask(0)), calls("look", `{"how":"`+how+`","word":"`+word+`"}`))
			return tr, err
		}
		for i := range 11 {
			if tr, err := look("one"); i%3 == 2 {
				require.True(t, isLost(err), "%s, call %d: %v", how, i, err)
			} else {
				require.NoError(t, err, how)
				require.Equal(t, "found", tr.Observations[0].Content, how)
			}
		}
		if tr, err := look("all"); how == "death" {
			require.Error(t, err)
			require.False(t, isLost(err))
		} else {
			require.NoError(t, err, how)
			require.Equal(t, causeToolRaised, tr.Failure.Cause, how)
		}
	}
}

func TestALeakChangesNoReward(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	r := load(t, newHost(t, 1, time.Minute), leaky+"def reward(response, answer):\n    leak('memory', response)\n    return 1\n")
	replies := []string{"a", "b", "c", "d", "all", "e", "f"}
	for i, s := range r.Score(t.Context(), samples(replies...)) {
		require.Equal(t, replies[i] == "all", s.Failure != nil, "%s: %v", replies[i], s.Failure)
	}
}

// A rollout has ended and waits for a reward that reads its object. Then its worker dies.
func TestARewardReadsTheObjectOfADeadWorker(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	w := open(t, h, EnvConfig{Path: file(t, "env.py", leaky)})
	r := load(t, h, "def reward(completions, environments, **kwargs):\n    return [e.found for e in environments]\n")
	s, group := begin(t, w, boxTask(0)), samples("a")
	use(t, w, s, "look", `{"how":"","word":""}`)
	s, tr, err := w.Step(t.Context(), s, rollout.Text{})
	require.NoError(t, err)
	require.NoError(t, s.Close())
	group[0].Session = tr.Session
	_, _, err = w.Step(t.Context(), begin(t, w, boxTask(1)), calls("look", `{"how":"death","word":"all"}`))
	require.Error(t, err)
	got := r.Score(t.Context(), group)[0]
	require.Nil(t, got.Failure)
	require.Equal(t, 1., *got.Value)
}

// A scheduler sends SIGTERM to all processes of a job. SIGKILL can come from the kernel, when memory is short.
func TestSIGTERMIsNoSignOfALeak(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for signal, warnings := range map[string]int{"SIGTERM": 0, "SIGKILL": 1} {
		h := newHost(t, 1, time.Minute)
		newWarnings(h)
		code := "import signal, time\n" + strings.Replace(leaky, "os._exit(9)", "os.kill(os.getpid(), signal."+signal+"); time.sleep(60)", 1)
		w := open(t, h, EnvConfig{Path: file(t, "env.py", code)})
		var err error
		for range 3 {
			_, _, err = w.Step(t.Context(), begin(t, w, boxTask(0)), calls("look", `{"how":"death","word":"one"}`))
		}
		require.True(t, isLost(err), "%s: %v", signal, err)
		require.Len(t, newWarnings(h), warnings, signal)
	}
}
