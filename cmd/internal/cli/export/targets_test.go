package export

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/rollout"
)

// rowOf returns a row with a message for each letter: u is the user's, a is a reply, and r one with reasoning.
// It has a turn of ten tokens at each start, which also names the turn.
func rowOf(letters string, starts ...int) *dataset.Sample {
	kinds := map[rune]rollout.Message{'u': rollout.User("u"), 'a': rollout.Assistant("a"), 'r': {Role: rollout.RoleAssistant, Reasoning: "r"}}
	var messages []rollout.Message
	for _, letter := range letters {
		messages = append(messages, kinds[letter])
	}
	s := &dataset.Sample{Kind: dataset.KindTask}
	s.Messages, _ = json.Marshal(messages)
	for _, at := range starts {
		s.Info.Turns = append(s.Info.Turns, dataset.TurnInfo{Turn: at, At: at, N: 10})
	}
	return s
}

func TestWhereCompletionsBeginAndEnd(t *testing.T) {
	notes := func(info dataset.FoldInfo, finish rollout.Finish) *dataset.Sample {
		s := rowOf("uaua", 50)
		s.Kind = dataset.KindFold
		s.Info.Turns[0].Fold, s.Info.Turns[0].Finish = &info, finish
		return s
	}
	// inPlace has two replies to the task, and then a request and a reply for each turn of a fold.
	inPlace := func(finish rollout.Finish, turns ...dataset.FoldInfo) *dataset.Sample {
		s := rowOf("uaua", 10, 30)
		for i, info := range turns {
			s.Info.Turns = append(s.Info.Turns, dataset.TurnInfo{Turn: i, At: 50 + 20*i, N: 10, Fold: &info, Finish: finish})
		}
		if turns[0].Accepted {
			own := rowOf(strings.Repeat("ua", len(turns))).Messages
			s.Info.Volatile = &dataset.VolatileInfo{Fold: &dataset.FoldMessages{Shared: 4, Messages: own, Contents: make([][]dataset.FoldPiece, 2*len(turns))}}
		}
		return s
	}
	accepted := dataset.FoldInfo{Accepted: true}
	type rows = []*dataset.Sample
	for _, c := range []struct {
		name string
		rows rows
		want string
	}{
		{"rows that continue each other", rows{rowOf("ua", 10), rowOf("uaua", 30), rowOf("uauaua", 50)}, "1:6"},
		{"reasoning that a later row has dropped", rows{rowOf("ur", 10), rowOf("urur", 30)}, "1:2 3:4"},
		{"two equal replies to one request", rows{rowOf("ua", 10), rowOf("ua", 11)}, "1:2 1:2"},
		{"segments after a given turn", rows{rowOf("uaua", 10, 20, 30)}, "3:4"},
		{"a program's notes", rows{rowOf("ua", 10), notes(dataset.FoldInfo{Accepted: true}, rollout.FinishStop)}, "1:2 3:4"},
		{"notes in place", rows{inPlace(rollout.FinishStop, accepted, accepted)}, "1:4 5:8"},
		{"repaired notes in place", rows{inPlace(rollout.FinishStop, dataset.FoldInfo{Accepted: true, Issue: "malformed"}, accepted)}, "1:4 7:8"},
		{"refused notes in place", rows{inPlace(rollout.FinishStop, dataset.FoldInfo{})}, "1:4"},
		{"cut notes in place", rows{inPlace(rollout.FinishLength, accepted)}, "1:4"},
		{"refused notes", rows{notes(dataset.FoldInfo{}, rollout.FinishStop)}, ""},
		{"cut notes", rows{notes(dataset.FoldInfo{Accepted: true}, rollout.FinishLength)}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			all, err := (&Chosen{choice: Choice{Notes: true}}).examplesOf(c.rows, map[turnID]bool{})
			require.NoError(t, err)
			var got []string
			for _, e := range all {
				got = append(got, fmt.Sprintf("%d:%d", e.promptLen, len(e.messages)))
			}
			require.Equal(t, c.want, strings.Join(got, " "))
		})
	}
}

func TestDamagedNotesAreAnError(t *testing.T) {
	for _, contents := range [][][]dataset.FoldPiece{{nil}, {{{Quote: new(2)}}, nil}, {{{Quote: new(-1)}}, nil}} {
		task := rowOf("ua", 10)
		fold := &dataset.Sample{Kind: dataset.KindFold, RolloutID: "r", Row: 1}
		fold.Info.Turns = []dataset.TurnInfo{{Fold: &dataset.FoldInfo{Accepted: true}}}
		fold.Info.Volatile = &dataset.VolatileInfo{Fold: &dataset.FoldMessages{Messages: task.Messages, Contents: contents}}
		_, err := (&Chosen{choice: Choice{Notes: true}}).sequencesOf([]*dataset.Sample{task, fold})
		require.ErrorContains(t, err, "info.volatile.fold of rollout r, row 1", contents)
	}
}
