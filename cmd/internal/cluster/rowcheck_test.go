package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/env/reward"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// boxed returns a registry with a reward whose check of rows needs a sandbox.
func boxed(check func(rollout.Task) error) *job.Registry {
	r := registry(answer)
	config.Register(&r.Rewards, "boxed", "", func(d job.Deps, _ none) (job.Reward, error) {
		elsewhere := d.Sandboxes.LeftToWorkers()
		return job.Reward{
			Name: "boxed",
			Score: func(_ context.Context, samples []reward.Sample) []reward.Score {
				return slices.Repeat([]reward.Score{{Value: new(1.0)}}, len(samples))
			},
			Check: func(tasks []rollout.Task) (err error) {
				if elsewhere {
					return sandbox.ErrElsewhere
				}
				for _, t := range tasks {
					err = errors.Join(err, check(t))
				}
				return err
			}}, nil
	})
	return r
}

func TestAWorkerChecksRowsForItsOwner(t *testing.T) {
	t.Parallel()
	second := func(err error) func(rollout.Task) error {
		return func(t rollout.Task) error {
			if t.Index == 1 {
				return err
			}
			return nil
		}
	}
	for _, c := range []struct {
		name    string
		check   func(rollout.Task) error
		skip    bool
		refusal string
	}{
		{"good rows", second(nil), false, ""},
		{"a bad row is refused", second(errors.New("no asserts")), false, "reward boxed: no asserts"},
		{"a bad row is skipped", second(errors.New("no asserts")), true, ""},
		{"an outage is not skipped", second(blame.Mark(blame.Outage, errors.New("no checker"))), true, "reward boxed: no checker"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			text := fmt.Appendf(nil, "{tasks: {count: 3, skip_bad_rows: %t}, env: calculator, warnings: {env-reward-unused: ignore}, reward: boxed, policy: model, search: group, run: {concurrency: 1}}", c.skip)
			parse := func() *job.Plan { return must(job.Parse(boxed(c.check), "job.yaml", text, nil)) }
			want, errAlone := parse().Run(t.Context(), job.Options{Out: t.TempDir()})
			o, run := startOwner(t, Config{Listen: "127.0.0.1:0"}, parse(), job.Options{})
			startWorkerWith(t, o.queue.URL, boxed(c.check))
			got, err := run.wait()
			assert.Equal(t, errors.As(errAlone, new(*job.RefusedError)), errors.As(err, new(*job.RefusedError)))
			assert.Equal(t, want.Skipped, got.Skipped)
			if c.refusal != "" {
				require.ErrorContains(t, errAlone, c.refusal)
				require.ErrorContains(t, err, c.refusal)
				return
			}
			require.NoError(t, err)
			sameRun(t, want, got)
		})
	}
}

func TestAShortHostCostsNoRowInItsCheck(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	// The bad row 0 leaves the others to be checked when their turn comes.
	const text = "{tasks: {count: 3, skip_bad_rows: true}, env: calculator, warnings: {env-reward-unused: ignore}, reward: boxed, policy: model, search: group, run: {concurrency: 1}}"
	for _, c := range []struct {
		name         string
		worker, fits bool
	}{
		{"for a moment", false, true},
		{"for a moment on a worker", true, true},
		{"for good", false, false},
		{"for good on a worker", true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var tries atomic.Int64
			kinds := boxed(func(t rollout.Task) error {
				if t.Index == 0 {
					return errors.New("no asserts")
				}
				// The first try is that of the start, which checks all first rows together.
				if t.Index == 1 || tries.Add(1) != 2 {
					return nil
				}
				short := blame.Shortage(errors.New("no memory left"))
				if c.fits {
					return short
				}
				return blame.Mark(blame.Job, short) // as package throttle does after its last try
			})
			plan := must(job.Parse(kinds, "job.yaml", []byte(text), nil))
			wait := func() (job.Summary, error) { return plan.Run(t.Context(), job.Options{Out: t.TempDir()}) }
			if c.worker {
				o, run := startOwner(t, Config{Listen: "127.0.0.1:0"}, plan, job.Options{})
				startWorkerWith(t, o.queue.URL, kinds)
				wait = run.wait
			}
			got, err := wait()
			assert.EqualValues(t, 1, got.Skipped)
			if c.fits {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, "no memory left")
		})
	}
}
