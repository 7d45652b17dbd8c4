package contexts_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// oneSentence goes on from where the open reply ends.
func oneSentence(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	parts := strings.Split(c.Text(), "assistant\n")
	rest := strings.TrimPrefix("Two and three together make 5", parts[len(parts)-1])
	return append(scripted.Encode(rest), scripted.IMEnd), nil
}

func TestALiteralOfSegmentsContinuesItsReply(t *testing.T) {
	a, err := agent.New(agent.Config{Policy: scripted.New(oneSentence), Env: environment(t, envConfig{Words: true, Want: "make 5"}), Context: contexts.Segments{Tokens: 8}})
	require.NoError(t, err)
	s := play(t, a)
	assert.Equal(t, 4, s.Len(), "29 bytes and the stop id, in segments of 8")
	assert.Equal(t, new(1.0), s.Last().Transition.Outcome)
}

// withoutIDs is a policy that cannot continue a reply.
type withoutIDs struct{ policy.Policy }

func (p withoutIDs) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.ExactTokens = false
	return can
}

func TestSegmentsRefuseAPolicyWithoutIDsAtTheStart(t *testing.T) {
	cut := contexts.Segments{Tokens: 64}
	list, err := contexts.Combine(cut)
	require.NoError(t, err)
	for _, m := range []contexts.Manager{cut, list, struct{ contexts.Manager }{cut}} {
		_, err := agent.New(agent.Config{Policy: withoutIDs{scripted.New(oneSentence)}, Env: environment(t, envConfig{Words: true}), Context: m})
		assert.ErrorIs(t, err, policy.ErrInexact, "%T", m)
	}
}

type withDefaults struct {
	contexts.Base
	defaults contexts.Defaults
}

func (m withDefaults) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.Defaults = m.defaults
	return can
}

func TestDefaultsWithoutBranchPointsAreSparse(t *testing.T) {
	a := playing(t, envConfig{Talk: true}, withDefaults{defaults: contexts.Defaults{MaxTokens: 64}}, 3, "Well.")
	assert.Equal(t, rollout.SparseCheckpoints{}, a.BranchPoints())
	path, err := a.Play(t.Context(), agent.Expansion{Task: rollout.Task{ID: "t"}, Branch: "0"})
	require.NoError(t, err)
	assert.Equal(t, 3, path[len(path)-1].State.Len(), "three steps, and no final answer")
}

// pointsFunc cannot be compared.
type pointsFunc func(rollout.State) bool

func (f pointsFunc) Branchable(s rollout.State) bool { return f(s) }

func TestBranchPointsOf(t *testing.T) {
	choose := func(points rollout.BranchPoints) contexts.Manager {
		return withDefaults{defaults: contexts.Defaults{BranchPoints: points}}
	}
	list := func(managers ...contexts.Manager) *contexts.List {
		l, err := contexts.Combine(managers...)
		require.NoError(t, err)
		return l
	}
	sparse, every := rollout.SparseCheckpoints{}, rollout.EveryDecision{}
	own := pointsFunc(every.Branchable)
	cut := contexts.Segments{Tokens: 8}
	for name, c := range map[string]struct {
		manager contexts.Manager
		want    rollout.BranchPoints
		chosen  bool
	}{
		"no defaults":             {plain{}, sparse, false},
		"an embedded built-in":    {struct{ contexts.AppendOnly }{}, sparse, false},
		"embedded segments":       {struct{ contexts.Segments }{cut}, every, false},
		"segments in a list":      {list(contexts.AppendOnly{}, cut), every, false},
		"sparse":                  {choose(sparse), sparse, true},
		"every decision":          {choose(every), every, true},
		"sparse beside segments":  {list(cut, choose(sparse)), sparse, true},
		"the first of the others": {list(choose(sparse), choose(own), choose(every)), own, true},
		"the defaults of a list":  {withDefaults{defaults: list(plain{}).Abilities().Defaults}, sparse, false},
		"the choice of a list":    {withDefaults{defaults: list(choose(sparse)).Abilities().Defaults}, sparse, true},
	} {
		got, chosen := contexts.BranchPointsOf(c.manager)
		assert.IsType(t, c.want, got, name)
		assert.Equal(t, c.chosen, chosen, name)
	}
}

func TestOnStateGetsTheStateOfTheTools(t *testing.T) {
	m := contexts.KeepRecent{Trigger: contexts.OnState(func(s looked) bool { return s.Pages == 2 })}
	s := play(t, playing(t, envConfig{}, m, 8, look("a"), look("b"), look("c"), "7"))
	require.Equal(t, 1, s.Rewrites.Len())
	assert.Equal(t, 2, s.Rewrites.At(0).At)

	m.Trigger = contexts.OnState(func(n int) bool { return n > 0 })
	assert.True(t, m.Trigger.Fires(contexts.TriggerInput{State: 1}), "the state of another environment")
	_, err := playing(t, envConfig{}, m, 8, "7").Start(t.Context(), rollout.Task{ID: "t"}, "0")
	assert.ErrorContains(t, err, "the function takes int")
}

func TestAnEmbeddedLiteralCompacts(t *testing.T) {
	second := contexts.Base{Trigger: &contexts.Turns{Every: 2}}
	for _, m := range []contexts.Manager{
		&struct{ contexts.Summarize }{contexts.Summarize{Base: second}},
		&struct{ contexts.MaskObservations }{contexts.MaskObservations{Base: second}},
	} {
		s := play(t, playing(t, envConfig{Talk: true, Words: true}, m, 7, "Well."))
		assert.Positive(t, s.Rewrites.Len(), "%T", m)
	}
}

type neverDue struct{ contexts.KeepRecent }

func (neverDue) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return false }

type dueByPointer[T any] struct{ contexts.KeepRecent }

func (*dueByPointer[T]) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return true }

func TestAnOwnShouldCompactNeedsNoTrigger(t *testing.T) {
	for _, m := range []contexts.Manager{neverDue{}, &neverDue{}, struct{ *neverDue }{&neverDue{}}, &dueByPointer[int]{}, unasked{}} {
		assert.True(t, contexts.Compacts(m), "%T", m)
		assert.True(t, contexts.Manages(m), "%T", m)
	}
}

// unasked counts the calls of Compact.
type unasked struct {
	contexts.Base
	calls *int
}

func (unasked) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return false }

func (m unasked) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	*m.calls++
	return contexts.Result{}, contexts.ErrDeclined
}

func TestAnOwnShouldCompactDecidesAloneInAFullContext(t *testing.T) {
	m := unasked{calls: new(int)}
	a, err := agent.New(agent.Config{Policy: scripted.NewWindow(scripted.Say("Well."), 200), Env: environment(t, envConfig{Talk: true, Words: true}), Context: m})
	require.NoError(t, err)
	assert.Equal(t, rollout.StopContextFull, play(t, a).Reason())
	assert.Zero(t, *m.calls)
}

func ExampleOnState() {
	type game struct{ Level int }
	trigger := contexts.OnState(func(g game) bool { return g.Level > 2 })
	fmt.Println(trigger.Fires(contexts.TriggerInput{State: game{Level: 3}}))
	// Output: true
}
