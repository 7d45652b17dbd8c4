package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/cmd/internal/job"
	"focus/cmd/internal/training"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// watchedPause calls begin at the start of each pause.
type watchedPause struct {
	policy.Policy
	begin func()
}

func (p watchedPause) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	pause := can.Backend.Pause
	backendtest.Override(&can).Pause = func(ctx context.Context) (func(), error) {
		p.begin()
		return pause(ctx)
	}
	return can
}

// Each reply begins with the version that the "servers" had when they sampled it. The first one lasts until the worker
// begins to pause.
func TestGroupsOnAWorkerGoOnAcrossUpdates(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for _, moved := range []training.Moved{{Version: "1"}, {Version: "1", Failed: true}} {
		url, ctx := server(t).URL, t.Context()
		var weights atomic.Int32
		sampling, pausing := make(chan struct{}), make(chan struct{})
		beginSampling := sync.OnceFunc(func() { close(sampling) })
		script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			beginSampling()
			<-pausing
			return slices.Concat(scripted.Encode(strconv.Itoa(int(weights.Load()))), must(answer(ctx, c))), nil
		}
		s, p := training.New(training.Config{Version: "0"}), plan(nil)
		p.Mode = job.Trainer{Driver: s}
		_, run := startOwner(t, Config{URL: url}, p, job.Options{})
		beginPause := sync.OnceFunc(func() { close(pausing) })
		startWorkerWith(t, url, registryWith(func() policy.Policy {
			return watchedPause{job.Pausable(named{scripted.New(script)}), beginPause}
		}))
		var rows []json.RawMessage
		for n := range 24 {
			rows = append(rows, fmt.Appendf(nil, `{"prompt": "What is %d+0?", "expression": "%[1]d+0", "answer": %[1]d}`, n))
		}
		call := spawn(t, func(ctx context.Context) (*training.Batch, error) { return s.PlayAcrossUpdates(ctx, "", rows, 0) })

		<-sampling
		require.NoError(t, s.Pause(ctx))
		weights.Add(1)
		require.NoError(t, s.Resume(moved))
		batch, err := call.wait()
		run.stop()
		if moved.Failed {
			require.ErrorContains(t, err, "may have other weights")
			continue
		}
		require.NoError(t, err)
		require.Len(t, batch.Taken, len(rows))
		seen := map[rollout.PolicyVersion]bool{}
		for row, err := range must(dataset.Read(must(run.wait()).Dir)).Samples() {
			for _, span := range must(row, err).Spans {
				if span.Version != "" {
					seen[span.Version] = true
					require.Equal(t, scripted.Encode(string(span.Version))[0], row.TokenIDs[span.Start])
				}
			}
		}
		require.Equal(t, map[rollout.PolicyVersion]bool{"0": true, "1": true}, seen)
	}
}
