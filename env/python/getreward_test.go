package python

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
)

const games = `
class Silent:
    def reset(self, **row): return "go"
    def step(self, text): return "over", 0.0, True
    def get_reward(self): return 1.0

class Both(Silent):
    def step(self, text): return "over", 0.5, True

class Calling(Silent):
    def step(self, text): return "over", self.get_reward(), True

class Adding(Calling):
    add_get_reward = True

class Paying(Both):
    add_get_reward = False

class Logging(Silent):
    def step(self, text):
        self.log = [self.get_reward()]
        return "over", 0.0, True

class Asking(Silent):
    def get_reward(self, action): return 1.0
`

func TestGetRewardBesideStep(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	require.Empty(t, newWarnings(h))
	for _, c := range []struct {
		name, class, convention string
		want                    float64
		warning                 string
	}{
		{name: "it counts", class: "Silent", want: 1},
		{name: "it is added", class: "Both", want: 1.5, warning: "one may count twice. To add both, write `add_get_reward = True`"},
		{name: "step calls it", class: "Calling", want: 1, warning: "only because step mentions it"},
		{name: "the class declares the sum", class: "Adding", want: 2},
		{name: "the class declares that step pays", class: "Paying", want: 0.5},
		{name: "the job names the convention", class: "Silent", convention: "gymnasium", want: 1},
		{name: "it needs an argument", class: "Asking", warning: "not called, because it is no method without parameters"},
	} {
		w := h.Env(EnvConfig{Path: file(t, "games.py", games), Name: c.class, Convention: c.convention}, 1)
		require.NoError(t, w.Abilities().Probe(t.Context()), c.name)
		tr, err := playOne(t, w, rollout.Text{Content: "move"})
		require.NoError(t, err, c.name)
		got, _ := rollout.State{Settled: tr}.Reward()
		assert.Equal(t, c.want, got, c.name)
		warnings := strings.Join(newWarnings(h), "\n")
		assert.Contains(t, warnings, c.warning, c.name)
		assert.Equal(t, c.warning == "", warnings == "", "%s: %s", c.name, warnings)
	}
	w := h.Env(EnvConfig{Path: file(t, "games.py", games), Name: "Logging"}, 1)
	require.NoError(t, w.Abilities().Probe(t.Context()))
	_, err := playOne(t, w, rollout.Text{Content: "move"})
	require.ErrorContains(t, err, "`add_get_reward = True`")
	assert.Equal(t, blame.Job, blame.Of(err))
}
