package server

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/internal/pool"
)

// probedLedger returns a ledger with the replicas a and b, on which a probe has found this label.
func probedLedger(t *testing.T, label string) (l *ledger, a, b *replica) {
	l = &ledger{served: newServedModel(Config{}), pool: pool.New[*rank](1, time.Now), warnings: new(notice.Channel), labels: map[string]bool{}}
	all := replicasAt(t, nil, "a b")
	for _, r := range all {
		r.probeResult.Load().label.Name = label
	}
	l.list(all)
	require.True(t, l.adoptProbe(&Capabilities{Weights: label}, all, make([]error, 2)))
	return l, all[0], all[1]
}

func (l *ledger) states() string {
	var states []string
	for _, r := range l.replicas {
		state, _ := l.state(r) // the error only explains the state
		states = append(states, state)
	}
	return strings.Join(states, " ")
}

func labelled(name string) observedState { return observedState{Name: name} }

func TestLedgerTellsAnUpdateFromARestart(t *testing.T) {
	for name, c := range map[string]struct {
		wasDown             bool
		shows, newest, want string
	}{
		"the same label":              {shows: "v2", newest: "v2", want: "up up"},
		"a newer label":               {shows: "v3", newest: "v3", want: "up stale"},
		"a step back on purpose":      {shows: "v1", newest: "v1", want: "up stale"},
		"a restart without a label":   {shows: "", newest: "v2", want: "stale up"},
		"a return with older weights": {wasDown: true, shows: "v1", newest: "v2", want: "stale up"},
		"a return with newer weights": {wasDown: true, shows: "v3", newest: "v3", want: "up stale"},
	} {
		l, a, _ := probedLedger(t, "v2")
		if c.wasDown {
			l.markDown(a, errors.New("is gone"))
		}
		l.admit(a, labelled(c.shows))
		assert.Equal(t, c.newest, l.served.newest.Load().label, name)
		assert.Equal(t, c.want, l.states(), name)
	}
}

func TestLedgerKeepsAReplicaThatLeavesAndReturns(t *testing.T) {
	l, a, b := probedLedger(t, "v1")
	joined, left := l.list(replicasAt(t, nil, "b c"))
	require.Equal(t, []*replica{a}, left)
	require.Len(t, joined, 1)
	require.Equal(t, "left up joining", l.states())

	joined, _ = l.list(replicasAt(t, nil, "a b"))
	require.Equal(t, []*replica{a}, joined)
	require.Equal(t, []*replica{a, b}, l.listed())
	require.Equal(t, "joining up left", l.states())
}

func TestLedgerGivesNoProofToAProcessThatRestartedDuringAnUpdate(t *testing.T) {
	l, a, b := probedLedger(t, "base")
	marked := func(mark string) observedState {
		return observedState{Name: "base", Mark: mark, Trained: true}
	}
	earlier := map[*replica]observedState{a: marked("one"), b: marked("two")}
	now := map[*replica]observedState{a: earlier[a], b: labelled("base")}
	l.adoptTrainerUpdate("1", &policy.Training{Proofs: map[string]string{}}, earlier, now, nil)
	require.Equal(t, "up stale", l.states())
	require.Equal(t, map[string]string{"http://a": "mark:one", "http://b": ""}, l.lineage().Training.Proofs)

	l.observe(a, labelled("base"))
	require.Equal(t, "stale stale", l.states(), "a restart loses the mark")
}

func TestLedgerKeepsABannedReplicaOut(t *testing.T) {
	l, a, _ := probedLedger(t, "v1")
	l.ban(a, errors.New("has another model"))
	l.admit(a, labelled("v1"))
	require.Equal(t, "down up", l.states())
}
