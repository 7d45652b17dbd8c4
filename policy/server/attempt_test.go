package server

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/rollout"
)

// attempterOf returns an attempter for the replicas of a fleet, for a policy that is no teacher.
func attempterOf(t *testing.T, f *fleet) *attempter {
	sd := senderOf(t, f)
	return &attempter{
		fleet: f, model: sd.model, served: f.served, sender: sd, pauser: sd.pauser, teacher: new(teacher), stats: f.stats, echoEvery: 1,
		checker:   &replyChecker{model: sd.model, served: f.served, sender: sd, pauser: sd.pauser, stats: f.stats},
		versioner: &versioner{fleet: f, served: f.served, observer: &observer{fleet: f}, sender: sd, pauser: sd.pauser},
	}
}

func TestAttempterSendsOnceAndCountsTheResult(t *testing.T) {
	line := &trip{answers: []func(*http.Request) (*http.Response, error){status(http.StatusInternalServerError), repliesTo}}
	f := fleetOf(replicasAt(t, line, "a"))
	f.change(func(l *ledger) { l.nameWeights("mine") })
	a := attempterOf(t, f)
	k := f.all()[0].ranks[0]

	_, err := a.attempt(t.Context(), k, shortRequest(), 0)
	require.Equal(t, policy.KindServer, kindOf(err))
	require.Len(t, line.at, 1)

	part, err := a.attempt(t.Context(), k, shortRequest(), 0)
	require.NoError(t, err)
	require.Equal(t, []rollout.VersionSpan{{Version: "mine", End: 3}}, part.Spans)
	counts := f.servers()[0]
	require.Equal(t, []int64{2, 1, 3}, []int64{counts.Requests, counts.Failed, counts.GeneratedTokens})
}

func TestAttempterAsksForThePromptAtFirstAndThenSeldom(t *testing.T) {
	a := &attempter{echoFirst: 2, echoEvery: 3}
	s := &probeResult{Echo: true, NamesIDs: true}
	var echoed []int64
	for n := int64(1); n <= 9; n++ {
		if a.wantsEcho(s, n) {
			echoed = append(echoed, n)
		}
	}
	require.Equal(t, []int64{1, 2, 5, 8}, echoed)
}

func TestAttempterKeepsTheVersionFromBeforeTheRequest(t *testing.T) {
	var f *fleet
	adopt := func(name string) {
		training := &policy.Training{Everyone: byNothing, Proofs: map[string]string{}}
		f.change(func(l *ledger) { l.adoptTrained(&weights{label: name, name: name, training: training}, nil) })
	}
	f = fleetOf(replicasAt(t, transportFunc(func(r *http.Request) (*http.Response, error) {
		adopt("2")
		return repliesTo(r)
	}), "a"))
	adopt("1")

	part, err := attempterOf(t, f).attempt(t.Context(), f.all()[0].ranks[0], shortRequest(), 0)
	require.NoError(t, err)
	require.EqualValues(t, "2", f.served.version())
	require.Equal(t, []rollout.VersionSpan{{Version: "1", End: 3}}, part.Spans, "a row must never look newer than it is")
}
