package contexts_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// pictureID is the token that only a picture may have.
const pictureID = "~"

// seeing puts 4,000 ids for each picture before the text of a prompt.
type seeing struct{ *scripted.Policy }

func sees(p *scripted.Policy) policy.Policy { return seeing{p} }

func (p seeing) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	var ids rollout.Tokens
	mark := scripted.Encode(pictureID)
	for _, m := range messages {
		for _, placed := range m.Pictures {
			ids = ids.AppendPicture(placed.Picture, mark, slices.Repeat(mark, 4000))
		}
	}
	prompt, err := p.Policy.Prepare(content.WithoutPictures(messages), tools)
	prompt.Tokens = ids.AppendFrom(prompt.Tokens, 0)
	return prompt, err
}

func (p seeing) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.PictureIDs = scripted.Encode(pictureID)
	return can
}

func pictureNames(ids rollout.Tokens) (names string) {
	for _, span := range ids.Pictures(0) {
		names += span.SHA256
	}
	return names
}

// afterPictures returns a state whose task has the picture T, and whose three results have a, b and c.
func afterPictures(t *testing.T, a *agent.Agent) rollout.State {
	named := func(name string) rollout.Picture { return rollout.Picture{SHA256: name, Width: 32, Height: 32} }
	task := []rollout.Message{rollout.User("Find it.").WithPicture(named("T"))}
	s := rollout.NewState(rollout.Task{ID: "t"}, task, start(t, a).Env, nil)
	for _, name := range []string{"a", "b", "c"} {
		calls := []rollout.ToolCall{{ID: name, Name: "look", Arguments: []byte("{}")}}
		reply := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: calls}
		s = s.WithMessages(reply, rollout.ToolResult(calls[0], "seen").WithPicture(named(name)))
	}
	return s
}

func TestWhichPicturesAFoldShowsAndKeeps(t *testing.T) {
	retold := summarize(t, contexts.SummarizeConfig{MaxReplyTokens: 100})
	for _, c := range []struct {
		name    string
		manager contexts.Manager
		window  int
		// shown are the pictures in the request for notes, and kept those in the next prompt.
		shown, kept string
	}{
		{"summarize", retold, 0, "Tabc", "T"},
		{"with a kept turn", summarize(t, contexts.SummarizeConfig{KeepTurns: 1}), 0, "Tabc", "Tc"},
		{"one does not fit", retold, 15_000, "Tab", "Tc"},
		{"two do not fit", retold, 11_000, "ab", "Tc"},
		{"the unread one cannot stay", retold, 7000, "c", "T"},
		{"guided, and retold", guided(t, 1), 15_000, "Tab", "Tc"},
		{"prefix_summary", prefix(t, contexts.PrefixSummaryConfig{KeepRecentTokens: 6000}), 0, "Tab", "Tc"},
		{"mask_observations", mask(t, contexts.MaskConfig{Keep: new(2)}), 0, "", "Tbc"},
		{"keep_recent", recent(t, 2, contexts.Turns{}), 0, "", "Tc"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := &walk{window: c.window, wrap: sees}
			a := w.agent(t, agent.Config{}, c.manager)
			s, err := a.Compact(t.Context(), afterPictures(t, a), "")
			require.NoError(t, err)
			next, err := a.Next(s)
			require.NoError(t, err)
			assert.Equal(t, c.kept, pictureNames(next.Tokens))
			if c.shown != "" {
				assert.Equal(t, c.shown, pictureNames(s.Last().Context))
				assert.Contains(t, w.foldPrompts[0], "[picture 1]", "each label stays")
			}
		})
	}
}

func TestNotesWithATokenOfPicturesEndTheRollout(t *testing.T) {
	for name, m := range map[string]contexts.Manager{
		"a question": asking(afresh),
		"retold":     summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}}),
		"in place":   inPlace(t, 2),
	} {
		w := evenWalk(2, 10)
		w.wrap = sees
		w.notes = []string{"I saw" + pictureID + "this"}
		s := w.play(t, agent.Config{}, m)
		assert.Equal(t, rollout.StopPictureToken, s.Reason(), name)
		assert.Equal(t, "I saw", text(s.Last().Sampled()), name)
		assert.Zero(t, s.Folds(), name)
		assert.False(t, s.Truncated, name)
	}
}
