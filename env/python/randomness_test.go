package python

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// The generator makes its numbers in blocks of 624.
func TestASessionDrawsTheNumbersOfPlainPython(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	for _, use := range []string{"None", "r.random()", "r.gauss(0, 1)", "r.seed(5)", "r.getrandbits(32 * 623)", "r.getrandbits(32 * 624)"} {
		w := h.Env(EnvConfig{Path: file(t, "env.py", fmt.Sprintf(`import random
class Game:
    def reset(self, goal):
        self.alone = random.Random(0)
        for r in random, self.alone: %s
    def step(self, reply):
        got, want = ([r.gauss(0, 1) for _ in range(400)] for r in (random, self.alone))
        return "", float(got == want), True
`, use))}, 1)
		require.NoError(t, w.probe(t.Context()))
		tr, err := playOne(t, w, rollout.Text{Content: "go"})
		require.NoError(t, err)
		require.Equal(t, new(1.0), tr.Reward, use)
	}
}
