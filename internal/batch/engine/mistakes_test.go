package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
	"focus/search"
)

// chain makes its picks one after the other, each from the node that the one before has made.
type chain struct {
	picks   []search.Pick
	end     *search.Node
	waiting bool
}

func (*chain) Name() string                        { return "chain" }
func (*chain) Traits() search.Traits               { return search.Traits{Inner: true} }
func (c *chain) Open(*search.View) search.Selector { return c }

func (c *chain) Next() (search.Pick, bool) {
	if c.waiting || len(c.picks) == 0 {
		return search.Pick{}, false
	}
	c.waiting = true
	return c.picks[0], true
}

func (c *chain) Applied(_ search.Expansion, nodes []*search.Node) {
	c.waiting = false
	c.end = nodes[0]
	c.picks = c.picks[1:]
	if len(c.picks) > 0 {
		c.picks[0].From = c.end.ID
	}
}

func TestABranchOwnsTheReplyInWhichItBegins(t *testing.T) {
	// Two replies have two segments each.
	var turns []*rollout.Turn
	context := rollout.NewTokens(0)
	for _, finish := range []rollout.Finish{rollout.FinishLength, rollout.FinishStop, rollout.FinishLength, rollout.FinishStop} {
		turn := rollout.NewTurn(context, rollout.Completion{Tokens: []rollout.TokenID{1}, Finish: finish})
		turn.Tag = rollout.TagTask
		turn.Reply = new(rollout.Assistant("a"))
		context = turn.Context
		turns = append(turns, turn)
	}
	for sharedSegments, want := range []int{0, 0, 1, 1} {
		c := &chain{}
		for i := range turns {
			c.picks = append(c.picks, search.Pick{Decisions: 1, Apart: i == sharedSegments})
		}
		s, err := search.New(search.NewTree("t", rollout.Task{ID: "t"}), search.Strategy{Name: "chain", Passes: []search.Pass{{Allocator: c}}}, search.Config{})
		require.NoError(t, err)
		state := logOf()
		for _, turn := range turns {
			x, ok := s.Next()
			require.True(t, ok)
			state = state.WithTurn(turn)
			require.NoError(t, s.Apply(search.Result{Ticket: x.Ticket, Path: []search.Checkpoint{{State: state, Branchable: true}}, Attempt: 1}))
		}
		require.Equal(t, want, sharedReplies(s.Tree(), c.end), "after %d segments", sharedSegments)
	}
}
