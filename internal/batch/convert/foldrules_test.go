package convert

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
	"focus/search"
)

// Each rule has another power of two, so a sum shows which of them apply.
var rules = FoldRules{FailedCall: -1, RejectedFold: -2, Unfolded: -4, UnfoldedTokens: 10, NeverFolded: -8}

type (
	edit = func(*rollout.Turn)
	// q has the reward of each turn of an edge.
	q = []float64
)

// sent returns a task turn whose prompt has this many tokens.
func sent(tokens int, edits ...edit) *rollout.Turn {
	prompt := rollout.NewTokens(make([]rollout.TokenID, tokens)...)
	t := rollout.NewTurn(prompt, rollout.Completion{Tokens: []rollout.TokenID{1}})
	t.Transition = &rollout.Transition{Action: rollout.Text{}}
	for _, apply := range edits {
		apply(t)
	}
	return t
}

func answer(t *rollout.Turn)    { t.Transition.Done = true }
func malformed(t *rollout.Turn) { t.Status = rollout.ParseMalformed }
func cutCall(t *rollout.Turn)   { t.Status = rollout.ParseTruncated }
func rejected(t *rollout.Turn)  { t.Issue = "empty" }
func afterFold(t *rollout.Turn) { t.ContextVersion = 1 }
func chunk(t *rollout.Turn)     { t.Transition.Action = rollout.TokenChunk{} }
func byManager(t *rollout.Turn) { t.Transition.ByManager = true }

func segment(t *rollout.Turn) {
	chunk(t)
	byManager(t)
}

func notes(t *rollout.Turn) {
	t.Tag = rollout.TagFold
	t.Transition = nil
}

func begun(tokens int) edit { return func(t *rollout.Turn) { t.Begun = tokens } }

func failed(class rollout.FailureClass) edit {
	return func(t *rollout.Turn) { t.Transition.Failure = &rollout.Failure{Class: class} }
}

func logOf(turns ...*rollout.Turn) rollout.State  { return rollout.State{}.WithTurn(turns...) }
func folded(turns ...*rollout.Turn) rollout.State { return logOf(turns...).Rewritten(nil) }

// shape returns the rewards of an edge from the root, and those of the branches from its end.
func shape(t *testing.T, r FoldRules, first rollout.State, branches ...rollout.State) []q {
	t.Helper()
	strategy := search.SPOTree{Widths: []int{1, max(1, len(branches))}}.Strategy()
	s, err := search.New(search.NewTree("t", rollout.Task{ID: "t"}), strategy, search.Config{})
	require.NoError(t, err)
	for _, state := range append([]rollout.State{first}, branches...) {
		x, ok := s.Next()
		require.True(t, ok)
		path := []search.Checkpoint{{State: state, Branchable: !state.Done()}}
		require.NoError(t, s.Apply(search.Result{Ticket: x.Ticket, Path: path, Attempt: 1}))
	}
	all, err := r.shapeTree(s.Tree())
	require.NoError(t, err)
	require.Empty(t, all[search.Root])
	return all[1:]
}

func TestTheRewardOfATurn(t *testing.T) {
	wasLong := func(t *rollout.Turn) { t.UnbrokenPrompt = new(sent(11).Prefix()) }
	for _, c := range []struct {
		name  string
		state rollout.State
		want  q
	}{
		{"nothing happened", folded(sent(3)), q{0}},
		{"a call failed", folded(sent(3, failed(rollout.FailureVisible))), q{-1}},
		{"a call ended the task", folded(sent(3, failed(rollout.FailureTask))), q{-1}},
		{"not the policy's fault", folded(sent(3, failed(rollout.FailureInfrastructure))), q{0}},
		{"calls that cannot be read", folded(sent(3, malformed), sent(3, cutCall)), q{-1, -1}},
		{"notes", folded(sent(30, notes), sent(30, notes, rejected)), q{0, -2}},
		{"rejected notes with a bad call", folded(sent(30, notes, rejected, malformed)), q{-3}},
		{"never folded", logOf(sent(3), sent(3, notes, rejected), sent(3, answer)), q{-8, -2, -8}},
		{"the rules add up", logOf(sent(11, malformed)), q{-13}},

		{"at and above the limit", folded(sent(10), sent(11), sent(3)), q{0, -4, 0}},
		{"a fold follows", folded(sent(11), sent(11), sent(11, notes), sent(3, afterFold)), q{-4, 0, 0, 0}},
		{"a fold follows the edge", folded(sent(11)), q{0}},
		{"a fold came before", folded(sent(11, afterFold)), q{-4}},
		{"the answer needs no fold", folded(sent(11, afterFold, answer)), q{0}},

		{"segments share a reward", folded(sent(3), sent(3, segment), sent(4, malformed)), q{0, -1, -1}},
		{"notes between them do not", folded(sent(3, segment), sent(3, notes), sent(4, malformed)), q{-1, 0, -1}},
		{"nor do chunks that are steps", folded(sent(3, chunk), sent(4, malformed)), q{0, -1}},
		{"nor does a context tool", folded(sent(3, byManager), sent(4, malformed)), q{0, -1}},
		{"a reply is no part of its prompt", folded(sent(10, segment), sent(14, begun(4)), sent(3)), q{0, 0, 0}},
		{"a rewrite in a reply hides no long prompt", folded(sent(3, wasLong), sent(3)), q{-4, 0}},
		{"a reply that never ends", folded(sent(3, segment)), q{0}},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, []q{c.want}, shape(t, rules, c.state)) })
	}
}

func TestSharedSegmentsGetTheMeanOfTheirReplies(t *testing.T) {
	shared := folded(sent(3), sent(8, segment))
	got := shape(t, rules, shared,
		shared.WithTurn(sent(11, segment), sent(12, begun(4), malformed), sent(3, answer)),
		shared.WithTurn(sent(12, begun(4)), sent(3, answer)),
		shared.WithTurn(sent(3, notes, rejected)),
	)
	assert.Equal(t, []q{{0, -0.5}, {-1, -1, 0}, {0, 0}, {-2}}, got, "the last branch does not go on with the reply")
}

func TestOneBranchThatFoldsSparesTheSharedTurns(t *testing.T) {
	shared := logOf(sent(3))
	got := shape(t, rules, shared, shared.WithTurn(sent(3)), shared.WithTurn(sent(3)).Rewritten(nil))
	assert.Equal(t, []q{{0}, {-8}, {0}}, got)
}

func TestTheDefaultRules(t *testing.T) {
	r := DefaultFoldRules()
	s := logOf(sent(11), sent(3, malformed), sent(3, notes, rejected))
	assert.Equal(t, []q{{0, -1, -1}}, shape(t, r, s))
	r.UnfoldedTokens = 10
	assert.Equal(t, []q{{-1, -1, -1}}, shape(t, r, s))
}
