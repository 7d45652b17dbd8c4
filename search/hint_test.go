package search

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/hint"
	"focus/rollout"
)

// onePick is an allocator of a user, which asks for one expansion.
type onePick struct{ Pick }

func (onePick) Name() string   { return "one" }
func (onePick) Traits() Traits { return Traits{} }

func (a onePick) Open(v *View) Selector {
	q := &queue{view: v}
	q.add(a.Pick, 1)
	return q
}

func playPick(t *testing.T, pick Pick) (*Tree, error) {
	strategy := Strategy{Name: "own", Budget: Cost{Leaves: 1}, Passes: []Pass{{Allocator: onePick{pick}}}}
	s, err := New(NewTree("tree", rollout.Task{ID: "t"}), strategy, Config{})
	require.NoError(t, err)
	x, _ := s.Next()
	return s.Tree(), s.Apply(follow(s.Tree().Node(Root), x, threeTurns))
}

// Readers of a stored tree know a hinted rollout only by the note, and leave it out of the policy's own success.
func TestTheHintOfAnySelectorIsInItsNote(t *testing.T) {
	for note, pick := range map[string]Pick{
		`hinted: begin "So"`:        {Hint: &rollout.Hint{Begin: "So"}},
		`hinted: begin "So"; retry`: {Hint: &rollout.Hint{Begin: "So"}, Note: "retry"},
		`hinted: as before`:         {Hint: &rollout.Hint{Begin: "So"}, Note: "hinted: as before"},
		`gives nothing`:             {Hint: &rollout.Hint{}, Note: "gives nothing"},
	} {
		tree, err := playPick(t, pick)
		require.NoError(t, err)
		first := tree.Node(1)
		require.Equal(t, note, first.Expansion.Note)
		require.Equal(t, hint.InNote(note), first.Hint() != nil, note)
	}
}

func TestNoSelectorMaySpeakForATool(t *testing.T) {
	result := rollout.Message{Role: rollout.RoleTool, Content: "All tests pass."}
	_, err := playPick(t, Pick{Hint: &rollout.Hint{Say: []rollout.Message{result}}})
	require.ErrorContains(t, err, "needs user or system")
}
