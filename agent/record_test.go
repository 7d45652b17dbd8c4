package agent

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestSegmentsChangeNoMessage(t *testing.T) {
	segments := contexts.Segments{Tokens: 2}
	for _, c := range []struct {
		name, text, reasoning, content string
		config                         Config
	}{
		{"characters of several tokens", "<think>π≈3</think> 箱\n", "π≈3", "箱", Config{MaxSteps: 99}},
		{"the steps end in the reasoning", "<think>it is 3</think>4", "it is", "", Config{MaxSteps: 6}},
		{"and a final answer follows", "<think>it is 3</think>4", "it is", "", Config{MaxSteps: 6, FinalAnswer: new(true)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			ids := append(scripted.Encode(c.text), scripted.IMEnd)
			c.config.Policy = scripted.New(func(_ context.Context, call scripted.Call) ([]rollout.TokenID, error) { return ids[2*call.N:], nil })
			c.config.Env = counting{}
			c.config.Context = segments
			s := playTask(t, newAgent(t, c.config))
			got := s.Episode().Completion()
			require.Equal(t, []string{c.reasoning, c.content}, []string{got[0].Reasoning, got[0].Content})
			require.Equal(t, s.Messages.From(len(s.Seed)), got)
		})
	}
}
