package python

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// tellsItsProcess is a game whose first observation names its worker. It takes one more line of `reset`.
const tellsItsProcess = `import functools, os, random

BOARDS = {}
LAST = {"goal": None}
SECRET = 0

@functools.cache
def board(goal):
    return [os.urandom(4)]

class Game:
    def reset(self, goal):
        global SECRET
        %s
        return str(os.getpid())

    def step(self, reply: str) -> tuple[str, float, bool]:
        return "", 0.0, True
`

func TestAGroupUsesAllWorkersUnlessItMustShareOne(t *testing.T) {
	t.Parallel()
	const reader = "def score(completions, environments, **_):\n    return [0.0] * len(environments)\n"
	for _, tc := range []struct {
		name, reset string
		change      func(*testing.T, *World)
		want        int
	}{
		{name: "nothing is shared", reset: "pass", want: 2},
		{name: "a variable is only read", reset: "self.known = SECRET, LAST['goal']", want: 2},
		{name: "a reward of texts", reset: "pass", want: 2, change: func(t *testing.T, w *World) { load(t, w.host, "def score(reply): return 0") }},
		{name: "a reward reads the objects", reset: "pass", want: 1, change: func(t *testing.T, w *World) { load(t, w.host, reader) }},
		{name: "a reward turns out to read them", reset: "pass", want: 1, change: func(_ *testing.T, w *World) { w.host.sessions.expectLate(&scorer{}) }},
		{name: "rollouts branch", reset: "pass", want: 1, change: func(_ *testing.T, w *World) { w.Whole = false }},
		{name: "rollouts share given turns", reset: "pass", want: 1, change: func(_ *testing.T, w *World) { w.Starts = true }},
		{name: "a run of 0.6.0", reset: "pass", want: 1, change: func(_ *testing.T, w *World) { w.host.Legacy.GroupInOneWorker = true }},
		{name: "a board in a dict", reset: "BOARDS.setdefault(goal, os.urandom(4))", want: 1},
		{name: "a number in a variable", reset: "SECRET = SECRET or 1 + os.urandom(1)[0]", want: 1},
		{name: "a value of a dict is replaced", reset: "LAST['goal'] = os.urandom(4)", want: 1},
		{name: "a board in a cache", reset: "board(goal)", want: 1},
		{name: "a folder from the common seed", reset: "self.folder = random.random()", want: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			w := newHost(t, 2, time.Minute).Env(EnvConfig{Path: file(t, "game.py", fmt.Sprintf(tellsItsProcess, tc.reset))}, 1)
			w.Whole = true
			if tc.change != nil {
				tc.change(t, w)
			}
			require.NoError(t, w.probe(t.Context()))
			require.NoError(t, w.checkTask(t.Context(), boxTask(0)))

			workers := map[string]bool{}
			for range 4 {
				start, err := w.Reset(t.Context(), boxTask(1))
				require.NoError(t, err)
				workers[start.Messages[len(start.Messages)-1].Content] = true
				require.NoError(t, start.Session.Close())
			}
			require.Len(t, workers, tc.want)
		})
	}
}
