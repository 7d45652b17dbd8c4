package rollout

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// A player with a loop of its own may keep its messages only in the state.
func TestTheEpisodeOfAPlayerThatRecordsNoReplies(t *testing.T) {
	for _, setsCovers := range []bool{true, false} {
		s := NewState(Task{}, []Message{User("1+1"), Assistant("2"), User("count")}, nil, nil)
		var want []Message
		for i := range 4 {
			if i == 2 {
				s = s.Rewritten(s.Seed)
			}
			reply, answer := Assistant(fmt.Sprint(i)), User("more")
			turn := &Turn{Tag: TagTask, ContextVersion: s.ContextVersion}
			if setsCovers {
				turn.Covers = s.Messages.Len() + 1
			}
			s = s.WithMessages(reply, answer).WithTurn(turn)
			want = append(want, reply, answer)
		}
		require.Equal(t, s.Seed, s.Episode().Prompt)
		require.Equal(t, want, s.Episode().Completion())
	}
}

func TestNotesAreTheLastReplyOfEachAcceptedFold(t *testing.T) {
	fold := func(version int, text string) *Turn {
		return &Turn{Tag: TagFold, ContextVersion: version, Reply: new(Assistant(text)), Accepted: text != "rejected"}
	}
	s := State{}.WithTurn(&Turn{Tag: TagTask, Reply: new(Assistant("a"))}, fold(0, "draft"), fold(0, "first"), fold(1, "second"), fold(2, "rejected"))
	require.Equal(t, []string{"first", "second"}, s.Episode().Replies[0].Notes)
	require.Equal(t, []Message{Assistant("a"), User("bye")}, s.WithMessages(User("bye")).Episode().Completion())
}
