package python

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"focus/internal/testkit/slowtest"
)

// tellsItsProcess is a game whose first observation names its worker. It takes one more line of the class.
const tellsItsProcess = `import os

class Game:
    %s

    def reset(self, goal):
        return str(os.getpid())

    def step(self, reply: str) -> tuple[str, float, bool]:
        return "", 0.0, True
`

func TestAGroupStaysInOneWorkerUnlessTheUserAllowsMore(t *testing.T) {
	t.Parallel()
	const reader = "def score(completions, environments, **_):\n    return [0.0] * len(environments)\n"
	yes, no := new(true), new(false)
	reads := func(t *testing.T, w *World) { load(t, w.host, reader) }
	branches := func(_ *testing.T, w *World) { w.Whole = false }
	for _, tc := range []struct {
		name, class string
		key         *bool
		change      func(*testing.T, *World)
		workers     int
		splittable  bool
		said        string
	}{
		{name: "the default", workers: 1, splittable: true},
		{name: "the key", key: yes, workers: 2},
		{name: "the attribute", class: "split_groups = True", workers: 2},
		{name: "the class forbids it", class: "split_groups = False", workers: 1},
		{name: "the key forbids it", class: "split_groups = True", key: no, workers: 1},
		{name: "the key overrides the class", class: "split_groups = False", key: yes, workers: 2},
		{name: "a text is no flag", class: "split_groups = 'False'", workers: 1, splittable: true, said: "split_groups is 'False', which focus ignores"},
		{name: "a method is no flag", class: "def split_groups(self): ...", workers: 1, splittable: true},
		{name: "a reward of texts", key: yes, workers: 2, change: func(t *testing.T, w *World) { load(t, w.host, "def score(reply): return 0") }},
		{name: "a reward reads the objects", key: yes, change: reads, workers: 1, said: "no effect, because a reward reads"},
		{name: "a reward turns out to read them", key: yes, workers: 1, said: "no effect, because a reward reads", change: func(_ *testing.T, w *World) { w.host.sessions.expectLate(&scorer{}) }},
		{name: "rollouts branch", key: yes, change: branches, workers: 1, said: "no effect, because the search branches"},
		{name: "rollouts share given turns", key: yes, workers: 1, said: "no effect, because the rollouts of a group share", change: func(_ *testing.T, w *World) { w.Starts = true }},
		{name: "the attribute in a tree", class: "split_groups = True", change: branches, workers: 1},
		{name: "the default in a tree", change: branches, workers: 1},
		{name: "the default beside a reader", change: reads, workers: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			var said strings.Builder
			h := newHost(t, 2, time.Minute)
			h.Notice = &said
			w := h.Env(EnvConfig{Path: file(t, "game.py", fmt.Sprintf(tellsItsProcess, tc.class)), SplitGroups: tc.key}, 1)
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
				require.Equal(t, tc.splittable, start.Session.State.(state).State.splittable)
				require.NoError(t, start.Session.Close())
			}
			require.Len(t, workers, tc.workers)
			if tc.said == "" {
				require.NotRegexp(t, "no effect|focus ignores", said.String())
				return
			}
			require.Equal(t, 1, strings.Count(said.String(), tc.said), said.String())
		})
	}
}

func TestASplitIsNeededOnlyIfAGroupQueuesBesideAnIdleWorker(t *testing.T) {
	plain := &call{splittable: true}
	async := &call{splittable: true, together: true}
	other := &call{}
	idle := slot{proc: &process{}}
	for _, tc := range []struct {
		name         string
		home, beside slot
		want         bool
	}{
		{"a call waits to be sent", slot{sent: []*call{plain}, own: []*call{plain}}, idle, true},
		{"a call was sent ahead", slot{sent: []*call{plain, plain}}, idle, true},
		{"no call waits", slot{sent: []*call{plain}}, idle, false},
		{"a call waits for a reward", slot{sent: []*call{other}, own: []*call{plain}}, idle, false},
		{"the other worker is busy", slot{sent: []*call{plain, plain}}, slot{proc: &process{}, sent: []*call{other}}, false},
		{"the other worker has ended", slot{sent: []*call{plain, plain}}, slot{}, false},
		{"async calls wait for a service", slot{sent: []*call{async, async}, pace: time.Second, ran: time.Second / 4}, idle, false},
		{"async calls compute", slot{sent: []*call{async, async}, pace: time.Second, ran: time.Second * 3 / 4}, idle, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := &Host{slots: []*slot{&tc.home, &tc.beside}}
			require.Equal(t, tc.want, h.NeedsSplit())
		})
	}
}

func TestTwoResetsOfATaskNeedASplit(t *testing.T) {
	t.Parallel()
	const game = `import os, time

class Game:
    def reset(self, goal):
        while os.path.exists(%q):
            time.sleep(0.01)
        return "Begin."

    def step(self, reply: str) -> tuple[str, float, bool]:
        return "", 0.0, True
`
	gate := filepath.Join(t.TempDir(), "gate")
	h := newHost(t, 2, time.Minute)
	w := h.Env(EnvConfig{Path: file(t, "game.py", fmt.Sprintf(game, gate))}, 1)
	w.Whole = true
	require.NoError(t, w.probe(t.Context()))
	require.NoError(t, w.checkTask(t.Context(), boxTask(0)))
	require.False(t, h.NeedsSplit())

	require.NoError(t, os.WriteFile(gate, nil, 0o600))
	var resets errgroup.Group
	for range 2 {
		resets.Go(func() error {
			_, err := w.Reset(t.Context(), boxTask(1))
			return err
		})
	}
	slowtest.WaitUntil(t, "one reset waits for the other", h.NeedsSplit)
	require.NoError(t, os.Remove(gate))
	require.NoError(t, resets.Wait())
	require.False(t, h.NeedsSplit())
}

func TestAWorkerReportsHowLongAnAsyncCallHasKeptIt(t *testing.T) {
	t.Parallel()
	const game = `import time

class Game:
    async def reset(self, goal):
        time.sleep(0.016)
        return "Begin."

    async def step(self, reply: str) -> tuple[str, float, bool]:
        return "", 0.0, True
`
	h := newHost(t, 1, time.Minute)
	w := h.Env(EnvConfig{Path: file(t, "game.py", game)}, 1)
	require.NoError(t, w.probe(t.Context()))
	start, err := w.Reset(t.Context(), boxTask(1))
	require.NoError(t, err)
	require.Greater(t, h.slots[0].ran, time.Millisecond)
	require.NoError(t, start.Session.Close())
}
