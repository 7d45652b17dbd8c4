package training

import (
	"context"
	"encoding/json"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/cmd/internal/job"
	"focus/internal/config"
	"focus/internal/host/ctxsync"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// ownPause is a policy with a pause of its own, whose time it does not report.
type ownPause struct {
	*model
	gate ctxsync.Gate
}

func (p ownPause) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (c rollout.Completion, err error) {
	err = p.gate.Pass(ctx, func() error {
		c, err = p.model.Generate(ctx, prompt, sp)
		return err
	})
	return c, err
}

func (p ownPause) Abilities() policy.Abilities {
	can := p.model.Abilities()
	backendtest.Override(&can).Pause = func(ctx context.Context) (func(), error) { return p.gate.Open, p.gate.Shut(ctx) }
	return can
}

// playBetweenPauses plays a group of eight rollouts, one after the other and within a minute of wall time. It pauses the
// job for so long after every second, and returns the metrics of the group.
func playBetweenPauses(t *testing.T, p policy.Policy, pause time.Duration) map[string]float64 {
	type none struct{}
	r := registry(nil)
	config.Register(&r.Policies, "given", "", func(job.Deps, none) (policy.Policy, error) { return p, nil })
	config.Register(&r.Strategies, "timed", "", func(job.Deps, none) (search.Strategy, error) {
		s := search.Group{Size: 8}.Strategy()
		s.Budget.WallTime = time.Minute
		s.Passes[0].Gate.InFlight = 1
		return s, nil
	})
	plan, err := job.Parse(r, "job.yaml", []byte("{tasks: {count: 1}, env: calculator, policy: given, search: timed, agent: {generate_timeout: 5s}}"), nil)
	require.NoError(t, err)
	s := New(Config{Version: "0"})
	plan.Mode = job.Trainer{Driver: s}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		_, err := plan.Run(ctx, job.Options{Out: t.TempDir(), Stop: ctx.Done()})
		s.End(err)
	})
	played := make(chan *Batch)
	go func() {
		b, err := s.PlayAcrossUpdates(ctx, "", []json.RawMessage{[]byte(`{"question": "0+1?", "expression": "0+1", "answer": {"answer": 1}}`)}, 0)
		assert.NoError(t, err)
		played <- b
	}()
	for {
		select {
		case b := <-played:
			require.NotNil(t, b)
			return b.Metrics
		case <-time.After(time.Second):
			require.NoError(t, s.Pause(ctx))
			time.Sleep(pause)
			require.NoError(t, s.Resume(Moved{}))
		}
	}
}

func TestALongPauseUsesUpNoTimeLimit(t *testing.T) {
	for name, policyOf := range map[string]func(*model) policy.Policy{
		"a policy without a pause":  func(m *model) policy.Policy { return m },
		"a policy with its own one": func(m *model) policy.Policy { return ownPause{m, ctxsync.NewGate()} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				plain, paused := newModel(), newModel()
				playBetweenPauses(t, policyOf(plain), 0)
				got := playBetweenPauses(t, policyOf(paused), 2*time.Minute)
				require.Greater(t, got["wait_s"], 4*60.0, "several pauses fall into the group")
				assert.Equal(t, 8.0, got["rollouts"])
				assert.Equal(t, plain.replies.Load(), paused.replies.Load(), "no rollout has ended early or begun again")
			})
		})
	}
}
