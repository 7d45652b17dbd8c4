package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/job"
	"focus/internal/rundir"
	"focus/internal/tally"
	"focus/policy"
)

// Two owners on one queue both get each call. The jobs of a sweep have the same tasks and tree ids.
func TestAnOwnerTakesNothingFromTheWorkerOfAnother(t *testing.T) {
	t.Parallel()
	q, h := server(t), hello{Member: "shared"}
	first, _ := own(t, Config{URL: q.URL + "/first"}, plan(nil), job.Options{})
	second, run := own(t, Config{URL: q.URL, Lease: time.Second}, plan(nil), job.Options{})
	joined := first.enrol(h).Member
	must(second.answer(t.Context(), status{Member: second.enrol(h).Member, State: stateLeft}))
	assert.False(t, must(second.play.receive(t.Context(), delivery{Claim: claim{joined, "any"}})))
	must(first.answer(t.Context(), status{Member: joined, State: stateLeft}))

	require.NoError(t, callPing.Serve(t.Context(), q, func(context.Context, none) (none, error) { return none{}, nil }))
	_, err := run.wait()
	assert.ErrorContains(t, err, "another run uses it")
}

func TestAWorkerHasToSeeItsRewardsWork(t *testing.T) {
	t.Parallel()
	o, _ := own(t, Config{Listen: "127.0.0.1:0"}, plan(nil), job.Options{})
	worked := map[string]tally.RewardCount{"score": {Scored: 1}}
	o.play.Count.Add(&tally.Tally{Finished: 1, Rewards: worked, Sources: map[string]*tally.Tally{"a": {Rewards: worked}}})
	w := o.enrol(hello{})
	assert.Equal(t, []int{1, 0, 0}, []int{w.Before.Finished, len(w.Before.Rewards), len(w.Before.Sources["a"].Rewards)})
	assert.Equal(t, worked, o.play.Count.Tally().Sources["a"].Rewards)
	must(o.answer(t.Context(), status{Member: w.Member, State: stateLeft}))
}

func TestServersThatNewWeightsMayMissAreNamed(t *testing.T) {
	for url, want := range map[string]int{"http://gpu:1": 0, "http://other:1": 1, "http://localhost:1": 1} {
		o := NewOwner(Config{})
		m := o.join(hello{}, time.Now())
		s := status{Host: "another machine", State: stateUp, Progress: rundir.Progress{Servers: []policy.Server{{URL: url}}}}
		o.note(m, s)
		assert.Empty(t, o.Warnings(), "no weights were loaded")
		o.loaded = []policy.Server{{URL: "http://gpu:1"}, {URL: "http://localhost:1"}}
		o.note(m, s)
		assert.Len(t, o.Warnings(), want, url)
	}
}
