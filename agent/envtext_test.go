package agent

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// textReader is a game that asks for one kind of text, and keeps all that it gets. It branches by replay.
type textReader struct {
	env.Env
	text string
	got  []string
}

func (r *textReader) Abilities() env.Abilities {
	return env.Abilities{Moves: true, Text: r.text, ObservationHash: env.HashObservations}
}

func newTextReader(t *testing.T, text string) *textReader {
	r := &textReader{text: text}
	var err error
	r.Env, err = env.NewToolEnv(env.ToolConfig[int]{
		Name: "reader",
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.User("Go.")}, nil
		},
		Reply: func(_ context.Context, _ env.Call[int], reply string) (env.Effect[int], error) {
			r.got = append(r.got, reply)
			return env.Effect[int]{}.WithContentOf(rollout.User("Again.")), nil
		},
	})
	require.NoError(t, err)
	return r
}

func TestAnEnvironmentGetsTheTextThatItAsksFor(t *testing.T) {
	const reply = "<think>Hm.</think> left"
	segments := contexts.Segments{Tokens: 3}
	for text, want := range map[string]string{
		"":                     "left",
		env.TextAnswer:         "left",
		env.TextReply:          reply,
		env.TextPromptAndReply: "<|im_start|>user\nGo.<|im_end|>\n<|im_start|>assistant\n" + reply + "<|im_end|>",
	} {
		for _, manager := range []contexts.Manager{nil, segments} {
			reader := newTextReader(t, text)
			a, err := New(Config{Policy: scripted.New(undistracted(reply)), Env: reader, Context: manager})
			require.NoError(t, err)
			s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
			require.NoError(t, err)
			for len(reader.got) < 2 {
				s, err = a.Step(t.Context(), s)
				require.NoError(t, err)
			}
			_, err = a.Branch(t.Context(), s, "1")
			require.NoError(t, err)
			require.Equal(t, []string{want, want, want, want}, reader.got, "two moves and their replay, with %q and %T", text, manager)
		}
	}
}

func TestAnUnknownTextOfAnEnvironmentIsRefused(t *testing.T) {
	_, err := New(Config{Policy: scripted.New(scripted.Say("")), Env: newTextReader(t, "all")})
	require.ErrorContains(t, err, `asks for the text "all"`)
}

func TestTheTextForAnEnvironmentEndsWithItsStopString(t *testing.T) {
	require.Equal(t, "<think></m></think>1</m>", upToStop("<think></m></think>1</m>.\n", "</m>"))
	require.Equal(t, "1.\n", upToStop("1.\n", ""))
}
