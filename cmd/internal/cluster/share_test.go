package cluster

import (
	"context"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/cmd/internal/job"
	"focus/internal/config"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestSharesFollowTheDemandAndNeverExceedTheWhole(t *testing.T) {
	const seed = 1
	random := rand.New(rand.NewPCG(seed, seed))
	var all []*member
	for i := range 4 {
		all = append(all, &member{State: stateUp, Host: strconv.Itoa(i / 2)})
	}
	for range 1000 {
		m, sum := all[random.IntN(len(all))], 0.0
		m.Progress.InFlight = random.Int64N(40)
		shareOf(m, all)
		for _, m := range all {
			sum += m.part
		}
		require.LessOrEqual(t, sum, 1+1e-9, "seed %d", seed)
	}
	got := make([]share, len(all))
	for range 3 { // they report their demand, give up what is too much, and get what is free
		for i, m := range all {
			m.Progress.InFlight, m.Progress.Servers = []int64{8, 24, 16, 16}[i], []policy.Server{{URL: "http://gpu:8000"}, {URL: "http://localhost:8000"}}
			got[i] = shareOf(m, all)
		}
	}
	for i, want := range [][2]float64{{0.125, 0.25}, {0.375, 0.75}, {0.25, 0.5}, {0.25, 0.5}} {
		assert.InDelta(t, want[0], got[i].Part, 1e-9)
		assert.Equal(t, map[string]float64{"http://localhost:8000": want[1]}, got[i].ByURL)
		assert.Equal(t, 4, got[i].Workers)
	}
}

type sharing struct {
	*scripted.Policy
	parts chan float64
}

func (p sharing) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	backendtest.Override(&can).Share = func(part float64, _ map[string]float64) { p.parts <- part }
	return can
}

func TestAWorkerTellsItsPolicyItsShare(t *testing.T) {
	t.Parallel()
	url, parts := server(t).URL, make(chan float64, 1000)
	startOwner(t, Config{URL: url}, plan(nil), job.Options{})
	r := registry(nil)
	r.Policies = job.NewRegistry().Policies
	config.Register(&r.Policies, "model", "", func(job.Deps, none) (policy.Policy, error) {
		return sharing{scripted.New(func(ctx context.Context, _ scripted.Call) ([]rollout.TokenID, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}), parts}, nil
	})
	startWorkerWith(t, url, r)
	assert.Zero(t, <-parts, "it begins with nothing")
	for part := range parts {
		if part > 0 {
			assert.Equal(t, 1.0, part)
			return
		}
	}
}

func TestAWorkerTakesNoMoreThanItsPartOfTheRollouts(t *testing.T) {
	s := &session{}
	assert.Greater(t, s.demand().Workers, 1<<20, "the others may still be joining")
	s.useShare(share{Workers: 4})
	assert.Equal(t, 4, s.demand().Workers)
}
