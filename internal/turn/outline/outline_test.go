package outline

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// In these tests a token is a byte.
func decode(ids []rollout.TokenID) string {
	text := make([]byte, len(ids))
	for i, id := range ids {
		text[i] = byte(id)
	}
	return string(text)
}

func reply(text string, observations ...rollout.Message) *rollout.Turn {
	t := &rollout.Turn{Tag: rollout.TagTask, Finish: rollout.FinishStop, Reply: new(rollout.Assistant(text))}
	t.Transition = &rollout.Transition{Observations: observations}
	for _, b := range []byte(text) {
		t.Context = t.Context.Append(rollout.TokenID(b))
	}
	return t
}

func fold(text string, mark rollout.NotesMark) *rollout.Turn {
	t := reply(text)
	t.Tag = rollout.TagFold
	t.Transition = nil
	t.Fold = &rollout.FoldConversation{}
	t.Accepted = true
	t.Notes = mark
	return t
}

func subAgent(text string, number int) *rollout.Turn {
	t := fold(text, rollout.NotesNotKept)
	t.Conversation = &rollout.Conversation{Number: number}
	t.Transition = &rollout.Transition{}
	return t
}

func stateOf(turns ...*rollout.Turn) *rollout.State {
	return new(rollout.NewState(rollout.Task{}, []rollout.Message{rollout.User("task")}, nil, nil).WithTurn(turns...))
}

func TestOutlines(t *testing.T) {
	const kept, other, unmarked = rollout.NotesKept, rollout.NotesNotKept, rollout.NotesUnmarked
	lost := reply("lost")
	lost.Conversation = &rollout.Conversation{Unused: "lost"}
	for name, c := range map[string]struct {
		state  *rollout.State
		answer int
		notes  []string
		length Length
	}{
		"no reply":                 {stateOf(), -1, nil, Length{}},
		"two replies":              {stateOf(reply("go", rollout.User("ok")), reply("end")), 3, nil, Length{Tokens: 5}},
		"a lost reply":             {stateOf(lost, reply("end")), 1, nil, Length{Tokens: 3}},
		"notes and a verdict":      {stateOf(reply("go"), fold("key", kept), fold("y", other)), 1, []string{"key"}, Length{6, [][]int{{3, 1}}}},
		"both before a reply":      {stateOf(fold("key", kept), fold("y", other), reply("go")), 1, []string{"key"}, Length{6, [][]int{{3, 1}}}},
		"no marks":                 {stateOf(reply("go"), fold("key", unmarked), fold("y", unmarked)), 1, []string{"y"}, Length{6, [][]int{{3, 1}}}},
		"no marks before a reply":  {stateOf(fold("key", unmarked), fold("y", unmarked), reply("go")), 1, []string{"y"}, Length{6, [][]int{{3, 1}}}},
		"folds in a row":           {stateOf(fold("a", kept), fold("b", kept), reply("go"), fold("c", kept), fold("d", kept)), 1, []string{"a", "b", "c", "d"}, Length{6, [][]int{{1, 1}, {1, 1}}}},
		"sub-agents end a rollout": {stateOf(reply("go"), subAgent("a", -1), subAgent("bb", -2), subAgent("ccc", -1)), 4, nil, Length{8, [][]int{{4, 2}}}},
	} {
		o := (&Writer{Text: decode}).Of(c.state, Whole{})
		assert.Equal(t, 1, o.Prompt, name)
		assert.Equal(t, c.answer, o.Answer, name)
		assert.Equal(t, c.notes, o.Notes, name)
		assert.Equal(t, c.length, o.Length, name)
	}
}

func TestChosenReplies(t *testing.T) {
	move, notes := reply("g", rollout.User("ok")), fold("key", rollout.NotesKept)
	move.Logprobs = []float32{-2}
	move.Transition.Reward = new(0.5)
	s := stateOf(move, subAgent("do", -1), notes)
	replies := append(s.Episode().Replies, rollout.Reply{Message: *notes.Reply, At: 2, Turns: []*rollout.Turn{notes}})
	o := (&Writer{Text: decode}).OfReplies(s, s.Episode(), replies, Whole{})
	assert.Equal(t, 1, o.Aside)
	assert.Equal(t, []Turn{
		{At: 1, Observations: 1, Reward: 0.5, Segments: []Segment{{Tokens: 1, Logprobs: []byte{0, 0, 0, 0xc0}}}},
		{At: 3, Delegated: true, Segments: []Segment{{Tokens: 2, Logprobs: []byte{}, NoLogprobs: true}}},
		{At: 4, Kind: rollout.TagFold, Segments: []Segment{{Tokens: 3, Logprobs: []byte{}, NoLogprobs: true}}},
	}, o.Turns)
}

func TestSegments(t *testing.T) {
	const text = "éab"
	for cut, want := range map[int][]Segment{
		2: {{Characters: 1}, {Characters: 2}},
		1: {{Text: new("\xc3")}, {Text: new("\xa9ab")}},
	} {
		got := make([]Segment, 2)
		assert.Equal(t, text, (&Writer{Text: decode}).divide([]*rollout.Turn{reply(text[:cut]), reply(text[cut:])}, got))
		assert.Equal(t, want, got, cut)
	}
}

func TestTextAroundAMessage(t *testing.T) {
	for _, c := range []struct {
		text, reasoning, content string
		want                     []string
	}{
		{"4", "", "4", nil},
		{"<t>4?</t>4\n", "4?", "4", []string{"<t>", "</t>", "\n"}},
		{"ma", "", "Lima", []string{"ma"}},
		{"é", "", "\xa9", []string{"é"}},
	} {
		assert.Equal(t, c.want, around(c.text, &rollout.Message{Reasoning: c.reasoning, Content: c.content}), c.text)
	}
}
