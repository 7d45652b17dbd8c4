package rollout

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestKindOfATurn(t *testing.T) {
	asked := &FoldConversation{}
	for name, c := range map[string]struct {
		turn   Turn
		want   TurnKind
		isSide bool
	}{
		"a reply":                    {Turn{Tag: TagTask, Transition: &Transition{}}, TaskTurn, false},
		"a subagent of a program":    {Turn{Tag: TagTask, Conversation: &Conversation{Aside: true}, Transition: &Transition{}}, TaskTurn, false},
		"a fold of a program":        {Turn{Tag: TagFold, Conversation: &Conversation{}, Transition: &Transition{}}, FoldTurn, false},
		"notes":                      {Turn{Tag: TagFold, Fold: asked}, FoldTurn, false},
		"untrained notes":            {Turn{Tag: TagFold, Fold: asked, Conversation: &Conversation{Unused: "untrained"}}, FoldTurn, false},
		"a question between turns":   {Turn{Tag: TagFold, Fold: asked, Conversation: &Conversation{Number: 1, Aside: true}}, FoldTurn, true},
		"a question of its own":      {Turn{Tag: TagFold, Fold: asked, Conversation: &Conversation{Number: -1, Aside: true}}, SeparateTurn, true},
		"a call of a task's tool":    {Turn{Tag: TagFold, Fold: asked, Conversation: &Conversation{Number: -1}, Transition: &Transition{}}, SubAgentAction, false},
		"a call of a workspace tool": {Turn{Tag: TagFold, Fold: asked, Transition: &Transition{}}, FoldTurn, false},
	} {
		assert.Equal(t, c.want, c.turn.Kind(), name)
		assert.Equal(t, c.want == SeparateTurn || c.want == SubAgentAction, c.turn.Kind().Separate(), name)
		assert.Equal(t, c.isSide, c.turn.IsSideQuestion(), name)
	}
}
