package foldnotes

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func reply(text string, limit int) *rollout.Turn {
	return &rollout.Turn{Accepted: true, Reply: new(rollout.Assistant(text)), Sampling: rollout.SamplingParams{MaxTokens: limit}}
}

func TestMark(t *testing.T) {
	const notes, other = "The key is under the mat.", "These notes are complete."
	type turns = []*rollout.Turn
	rejected := reply(notes, 9)
	rejected.Issue = "no JSON"
	acted := reply(notes, 9)
	acted.Fold = &rollout.FoldConversation{}
	acted.Conversation = &rollout.Conversation{}
	acted.Transition = &rollout.Transition{}
	asked := func(limit int) *rollout.Turn {
		short := reply("cu", 8)
		short.Fold = &rollout.FoldConversation{MaxTokens: limit}
		return short
	}
	for name, c := range map[string]struct {
		fold  turns
		added []string
		want  int
	}{
		"a verdict after the notes":     {turns{reply(notes, 9), reply(other, 9)}, []string{"Notes: " + notes + " Go on."}, 0},
		"a verdict that is shown too":   {turns{reply(notes, 9), reply("yes", 9)}, []string{notes, "Checked: yes"}, 0},
		"two quoted replies":            {turns{reply(notes, 9), reply(other, 9)}, []string{notes, other}, 1},
		"short notes and a verdict":     {turns{reply("no key", 9), reply("no", 9)}, []string{"Notes: no key.\nGo on."}, 0},
		"two short quoted replies":      {turns{reply("key", 9), reply("mat", 9)}, []string{"key", "mat"}, 1},
		"an empty verdict":              {turns{reply("mat", 9), reply("", 9)}, []string{"mat"}, 0},
		"a plan and very short notes":   {turns{reply(other, 9), reply("mat", 8)}, []string{"mat"}, 1},
		"a number before changed notes": {turns{reply("3", 9), reply(`{"key": "in room 3"}`, 9)}, []string{"key: in room 3"}, 1},
		"changed notes and a verdict":   {turns{reply(notes, 9), reply("yes", 8)}, []string{"mat"}, 0},
		"a verdict on a request":        {turns{reply(notes, 9), asked(8)}, []string{"mat"}, 0},
		"notes that the budget has cut": {turns{reply(other, 9), asked(9)}, []string{"mat"}, 1},
		"only very short replies":       {turns{reply("a", 8), reply("b", 8)}, []string{"mat"}, 1},
		"a rejected attempt":            {turns{rejected, reply(`{"notes": "`+notes+`"}`, 9)}, []string{notes}, 1},
		"a question about what to drop": {turns{reply("3", 9)}, nil, -1},
		"a call of a sub-agent":         {turns{acted}, []string{notes}, -1},
	} {
		Mark(c.fold, c.added, nil)
		for i, turn := range c.fold {
			want := rollout.NotesNotKept
			if i == c.want {
				want = rollout.NotesKept
			}
			assert.Equal(t, want, turn.Notes, "%s: turn %d", name, i)
		}
	}
}

func TestTheNotesOfAToolMustBeQuoted(t *testing.T) {
	for added, want := range map[string]rollout.NotesMark{"Pinned.": rollout.NotesUnmarked, "Notes: mat": rollout.NotesKept} {
		asked := reply("mat", 9)
		asked.Accepted = false
		Mark([]*rollout.Turn{asked}, []string{added}, nil)
		assert.Equal(t, want, asked.Notes, added)
	}
}

func TestAdded(t *testing.T) {
	answered := func(text, observation string) *rollout.Turn {
		told := &rollout.Transition{Observations: []rollout.Message{rollout.User(observation)}}
		return &rollout.Turn{Tag: rollout.TagTask, Reply: new(rollout.Assistant(text)), Transition: told}
	}
	ofManager := answered("", "result")
	ofManager.Transition.ByManager = true
	s := rollout.NewState(rollout.Task{}, []rollout.Message{rollout.User("task")}, nil, nil)
	s.Given = []*rollout.Turn{answered("given", "shown")}
	s = s.WithTurn(answered("move", "board"), ofManager, reply("notes", 9))
	s = s.WithMessages(rollout.User("shown"), rollout.Assistant("move"), rollout.User("board"), rollout.Message{Content: "gone", Masked: true})
	assert.Empty(t, Added(&s))
	s = s.WithMessages(rollout.Message{Content: "board", Summary: true}, rollout.User(""), rollout.User("notes"), rollout.User("result"))
	assert.Equal(t, []string{"board", "", "notes", "result"}, Added(&s))
}
