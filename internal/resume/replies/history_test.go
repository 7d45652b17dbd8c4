package replies_test

import (
	"context"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

// numbered says the same in each play. Only its score tells the plays apart.
type numbered struct {
	env.Env
	plays *float64
}

func (numbered) Reset(context.Context, rollout.Task) (env.Start, error) { return env.Start{}, nil }

func (n numbered) Abilities() env.Abilities {
	return env.Abilities{Score: func(context.Context, env.Session) (*float64, error) {
		*n.plays++
		return new(*n.plays), nil
	}}
}

// A chain of three expansions is played in several lives, and again within a life. Some plays are not
// logged, and some entries are lost. An answer must always have continued the present play of its parent.
func TestABranchKeepsItsHistory(t *testing.T) {
	for seed := range uint64(20) {
		random, dir := rand.New(rand.NewPCG(seed, 0)), t.TempDir()
		e := numbered{plays: new(float64)}
		continued := map[float64]float64{}
		fromLog := 0
		l := live(t, dir, e)
		for range 30 {
			if random.IntN(3) == 0 {
				require.NoError(t, l.Close())
				l = live(t, dir, e)
			}
			parent, before := "", 0.0
			for _, branch := range []string{"0", "0.0", "0.0.0"}[:1+random.IntN(3)] {
				if random.IntN(8) == 0 { // another action than the logged one drops the entry
					logged, _ := l.expand(t, branch, parent)
					_, _ = logged.Reset(t.Context(), rollout.Task{})
				}
				logged, steps := l.expand(t, branch, parent)
				played := *e.plays
				score, err := logged.Abilities().Score(t.Context(), env.Session{})
				require.NoError(t, err)
				if *score > played {
					continued[*score] = before
				} else if parent != "" {
					fromLog++
				}
				require.Equal(t, continued[*score], before, "seed %d, branch %s", seed, branch)
				if random.IntN(4) > 0 {
					steps.Finish()
				}
				parent, before = branch, *score
			}
		}
		require.Positive(t, fromLog, "seed %d", seed)
	}
}
