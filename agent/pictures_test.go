package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// textPolicy was written before messages had pictures.
type textPolicy struct{ *scripted.Policy }

func (p textPolicy) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return p.Policy.Prepare(content.WithoutPictures(messages), tools)
}

func shows(hash string) []rollout.Message {
	return []rollout.Message{rollout.User("see").WithPicture(rollout.Picture{SHA256: hash, Width: 8, Height: 8})}
}

func TestAPolicyThatLeavesPicturesOutIsRefused(t *testing.T) {
	a := newAgent(t, Config{Policy: textPolicy{scripted.New(scripted.Say("x"))}})
	_, err := a.Run(t.Context(), rollout.NewState(rollout.Task{ID: "t"}, shows("a"), 0, nil))
	require.ErrorIs(t, err, policy.ErrNoPictures)
}

func TestGivenTurnsCompareThePicturesThatTheyHave(t *testing.T) {
	f := &prefixPlayer{Agent: newAgent(t, Config{Policy: scripted.New(scripted.Say("x"))})}
	require.NoError(t, f.compare(0, shows("a"), shows("a")))
	require.NoError(t, f.compare(0, []rollout.Message{rollout.User("see")}, shows("a")))
	require.ErrorContains(t, f.compare(0, shows("b"), shows("a")), "[picture b]")
}

// seeing takes "~" for a token that only a picture may have.
type seeing struct{ *scripted.Policy }

func (p seeing) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.PictureIDs = scripted.Encode("~")
	return can
}

func TestATokenOfPicturesEndsTheRolloutBeforeIt(t *testing.T) {
	for _, c := range []struct {
		name, before string
		manager      contexts.Manager
	}{
		{"the first token", "", nil},
		{"after a call, which does not run", add(5), nil},
		{"in notes", "notes", summarizing(t, contexts.Turns{}, 100)},
	} {
		t.Run(c.name, func(t *testing.T) {
			model := seeing{scripted.New(scripted.Say(add(2), c.before+"~more~"))}
			s := playTask(t, newAgent(t, Config{Policy: model, Context: c.manager}))
			require.Equal(t, rollout.StopPictureToken, s.Reason())
			require.Equal(t, 2.0, reward(t, s))
			require.Equal(t, c.before, string(scripted.Bytes{}.AppendBytes(nil, s.Last().Sampled())))
			require.Len(t, s.Last().Logprobs, len(s.Last().Sampled()))
		})
	}
}
