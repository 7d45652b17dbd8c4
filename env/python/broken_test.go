package python

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const breaking = `import time

class Tools:
    tools = ["compute", "submit"]
    def reset(self, **row): pass
    def submit(self):
        self.done = True
    def compute(self):
        return sum(range(10**15))  # no signal interrupts this
    def get_reward(self): return typo

class SlowScore(Tools):
    def get_reward(self): time.sleep(60)

class Game:
    def reset(self, **row): pass
    def step(self, reply):
        if reply == "sleep":
            time.sleep(60)
        if reply == "raise":
            typo
        return "", float(reply), True

class Scored(Game):
    def get_reward(self): return typo
`

func TestWhichErrorsBreakAnEpisode(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h, path := newHost(t, 1, time.Second), file(t, "env.py", breaking)
	for _, c := range []struct {
		name, class string
		action      rollout.Action
		cause       string
		broke       bool
	}{
		{"step raises", "Game", rollout.Text{Content: "raise"}, "env_raised", true},
		{"step is late", "Game", rollout.Text{Content: "sleep"}, "env_time_limit", true},
		{"step gives no number", "Game", rollout.Text{Content: "nan"}, "env_raised", true},
		{"get_reward raises after step", "Scored", rollout.Text{Content: "1"}, "env_raised", true},
		{"get_reward raises after an answer", "Tools", rollout.Text{Content: "done"}, "env_raised", true},
		{"get_reward raises after a tool", "Tools", calls("submit", `{}`), "env_raised", true},
		{"get_reward is late after a tool", "SlowScore", calls("submit", `{}`), "env_time_limit", true},
		{"a tool that is killed is the model's mistake", "Tools", calls("compute", `{}`), "env_time_limit", false},
	} {
		w := open(t, h, EnvConfig{Path: path, Name: c.class, Limits: env.Limits{CallTime: time.Minute}})
		s := begin(t, w, boxTask(0))
		if c.cause == "env_time_limit" {
			w.limit = time.Second
		}
		var tr *rollout.Transition
		var err error
		var step sync.WaitGroup
		step.Go(func() { _, tr, err = w.Step(t.Context(), s, c.action) })
		if !c.broke {
			killSoon(t, h, `"compute"`)
		}
		step.Wait()
		require.NoError(t, err, c.name)
		require.NoError(t, s.Close(), c.name)
		require.NotNil(t, tr.Failure, c.name)
		assert.Equal(t, c.cause, tr.Failure.Cause, c.name)
		assert.Equal(t, c.broke, tr.Broke, c.name)
		assert.True(t, tr.Done, c.name)
		assert.Nil(t, tr.Outcome, c.name)
	}
}

func TestABrokenSessionIsNotKeptForRewards(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	w := open(t, h, EnvConfig{Path: file(t, "env.py", breaking), Name: "Game"})
	load(t, h, "def reward(completions, environments, **kwargs): return [1] * len(environments)")
	for reply, kept := range map[string]bool{"1": true, "raise": false} {
		s, tr, err := w.Step(t.Context(), begin(t, w, boxTask(0)), rollout.Text{Content: reply})
		require.NoError(t, err)
		require.NoError(t, s.Close())
		assert.Equal(t, kept, h.sessions.open[tr.Session] != nil, reply)
	}
}
