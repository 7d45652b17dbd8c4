package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/cmd/internal/job"
	"focus/internal/batch/tally"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/rollout"
)

// Two owners on one queue both get each call. The jobs of a sweep have the same tasks and tree ids.
func TestAnOwnerTakesNothingFromTheWorkerOfAnother(t *testing.T) {
	t.Parallel()
	q, h := server(t), hello{Member: "shared"}
	first, _ := startOwner(t, Config{URL: q.URL + "/first"}, plan(nil), job.Options{})
	second, run := startOwner(t, Config{URL: q.URL, Lease: time.Second}, plan(nil), job.Options{})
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
	o, _ := startOwner(t, Config{Listen: "127.0.0.1:0"}, plan(nil), job.Options{})
	worked := map[string]tally.RewardCount{"score": {Scored: 1}}
	o.play.Adviser.Count.Add(&tally.Tally{Finished: 1, Rewards: worked, Sources: map[string]*tally.Tally{"a": {Rewards: worked}}})
	w := o.enrol(hello{})
	assert.Equal(t, []int{1, 0, 0}, []int{w.Before.Finished, len(w.Before.Rewards), len(w.Before.Sources["a"].Rewards)})
	assert.Equal(t, worked, o.play.Adviser.Count.Tally().Sources["a"].Rewards)
	must(o.answer(t.Context(), status{Member: w.Member, State: stateLeft}))
}

func TestAWorkerGivesUpIfNoneOfItsServersTookTheWeights(t *testing.T) {
	proofs := map[string]string{"http://gpu:1": "a proof", "http://localhost:1": "a proof", "http://missed:1": ""}
	next := orders{Updates: 1, Trained: &trained{policy.Lineage{Name: "2", Training: &policy.Training{Proofs: proofs}}, "head"}}
	for _, c := range []struct {
		name, url, state string
		goesOn           bool
	}{
		{"it has restarted, and the owner waits for it too", "http://gpu:1", "stale", true},
		{"it is up under another address", "http://alias:1", "up", true},
		{"the owner does not know it", "http://other:1", "stale", false},
		{"it is on another machine than the owner's localhost", "http://localhost:1", "stale", false},
		{"it has missed the update", "http://missed:1", "stale", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := &follower{session: &session{worker: &worker{}}, policy: &served{server: policy.Server{URL: c.url, State: c.state}}}
			err := f.update(t.Context(), next)
			assert.Equal(t, c.goesOn, err == nil, "%v", err)
		})
	}
}

func TestAWorkerInheritsWhatTheOwnerKnowsOfTheWeights(t *testing.T) {
	slowtest.Mark(t)
	o, _ := startOwner(t, Config{URL: server(t).URL}, plan(nil), job.Options{})
	o.change(func() { o.orders.Updates = 1 })
	p := &served{}
	f := &follower{session: &session{worker: &worker{}, welcome: *o.enrol(hello{Member: "late"})}, policy: p}
	require.NoError(t, f.begin(t.Context()))
	require.EqualValues(t, "inherited", p.name, "no SetVersion may undo it")
}

type served struct {
	policy.Policy
	server policy.Server
	name   rollout.PolicyVersion
}

func (p *served) Abilities() policy.Abilities {
	var can policy.Abilities
	backend := backendtest.Override(&can)
	backend.Servers = func() []policy.Server { return []policy.Server{p.server} }
	backend.SetVersion = func(v rollout.PolicyVersion) { p.name = v }
	backend.Inherit = func(l policy.Lineage) { p.name = rollout.PolicyVersion(l.Name) }
	return can
}
