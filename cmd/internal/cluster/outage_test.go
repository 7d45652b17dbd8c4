package cluster

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/scripted"
)

// probed is a policy whose probe is a function.
type probed struct {
	named
	probe func(context.Context) error
}

func (p probed) Abilities() policy.Abilities {
	can := p.named.Abilities()
	can.Probe = p.probe
	return can
}

func registryWithProbe(probe func(context.Context) error) *job.Registry {
	return registryWith(func() policy.Policy { return probed{named{scripted.New(answer)}, probe} })
}

func TestAWorkerThatJoinsInAnOutageWaits(t *testing.T) {
	t.Parallel()
	url := server(t).URL
	o, run := startOwner(t, Config{URL: url}, plan(nil), job.Options{})
	var probes atomic.Int64
	worker := startWorkerWith(t, url, registryWithProbe(func(ctx context.Context) error {
		switch probes.Add(1) {
		case 1:
			return blame.Mark(blame.Gone, errors.New("connection refused"))
		case 2:
			return blame.Mark(blame.Outage, errors.New("status 502"))
		}
		return ctx.Err()
	}))
	require.Equal(t, 12, must(worker.wait()).Groups)
	got := must(run.wait())
	sameRun(t, alone(t), got)
	assert.Len(t, o.members, 1)
	assert.Contains(t, strings.Join(got.Warnings, "\n"), "connection refused")
}

func TestAWorkerThatWaitsForAServerHoldsUpNoPause(t *testing.T) {
	t.Parallel()
	url := server(t).URL
	o, _ := startOwner(t, Config{URL: url}, plan(nil), job.Options{})
	startWorkerWith(t, url, registryWithProbe(func(context.Context) error { return blame.Mark(blame.Gone, errors.New("is asleep")) }))
	until(t, o, func() bool { return len(o.members) > 0 })
	resume, err := o.pause(t.Context())
	require.NoError(t, err)
	resume()
}

func TestTheWaitOfANewWorkerEnds(t *testing.T) {
	t.Parallel()
	url := server(t).URL
	_, run := startOwner(t, Config{URL: url}, plan(nil, "run.outage_wait=100ms"), job.Options{})
	failing := func(ofProbe error) error {
		_, err := startWorkerWith(t, url, registryWithProbe(func(context.Context) error { return ofProbe })).wait()
		return err
	}
	require.ErrorAs(t, failing(errors.New("it has another tokenizer")), new(UnfitError))
	err := failing(blame.Mark(blame.Gone, errors.New("connection refused")))
	require.ErrorAs(t, err, new(*engine.GaveUpError))
	require.ErrorContains(t, err, "run.outage_wait")
	_, err = run.wait()
	require.ErrorContains(t, err, "connection refused")
	assert.Equal(t, blame.ResumeHelps, blame.ResumeAfter(err))
}
