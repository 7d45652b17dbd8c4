package engine

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/turn/scoring"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// stepOf returns a turn of a program that sends only one message. The reply has a prefill.
func stepOf(t *testing.T, asked, prefill, reply string) *rollout.Turn {
	p, err := scripted.NewChat().Prepare([]rollout.Message{rollout.User(asked)}, nil)
	require.NoError(t, err)
	turn := rollout.NewTurn(p.Tokens.Append(scripted.Encode(prefill)...), rollout.Completion{Tokens: scripted.Encode(reply + "<|im_end|>")})
	said := rollout.Message{Role: rollout.RoleAssistant, Content: prefill + reply, Sampled: turn.Context.From(p.Tokens.Len())}
	turn.Conversation = &rollout.Conversation{Name: "x", Messages: rollout.List[rollout.Message]{}.Append(rollout.User(asked), said)}
	return turn
}

func TestTheTextOfAProgramWhosePromptsDoNotChain(t *testing.T) {
	steps := []*rollout.Turn{stepOf(t, "hall", "Go ", "down"), stepOf(t, "cellar", "Go ", "down")}
	for _, c := range []struct {
		name, want string
		turns      []*rollout.Turn
		renderErr  error
		noText     bool
	}{
		{name: "steps", turns: steps, want: "down\nuser\ncellar\nassistant\nGo down"},
		{name: "a reply is the next prefill", turns: []*rollout.Turn{stepOf(t, "q", "", "a"), stepOf(t, "q", "a b", " c")}, want: "a b c"},
		{name: "the template refuses", turns: steps, renderErr: &policy.TemplateError{}, want: "down\ncellar\nGo down"},
		{name: "its server fails", turns: steps, renderErr: errors.New("status 500"), want: "no reward"},
		{name: "no reward reads it", turns: steps, renderErr: errors.New("status 500"), noText: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			can := scripted.NewChat().Abilities()
			if c.renderErr != nil {
				can.Append = func(*rollout.Turn, []rollout.Message, []rollout.ToolSchema) (policy.Prompt, error) {
					return policy.Prompt{}, c.renderErr
				}
			}
			got := "no reward"
			reads := reward.Reward{NoText: c.noText, Score: func(_ context.Context, samples []reward.Sample) []reward.Score {
				got = samples[0].Text
				return []reward.Score{{Value: new(1.0)}}
			}}
			j := rewardScorer{rewards: []Reward{{Reward: reads, OnError: scoring.OnErrorZero}}, text: can.Text, sequences: &sequencer{can: can}}
			s := logOf(c.turns...).Ended(rollout.StopAnswered, nil)
			j.score(t.Context(), ofWholeGroup, &s)
			require.Equal(t, c.want, got)
			_, scored := s.Reward()
			require.Equal(t, c.want != "no reward", scored)
		})
	}
}

// BenchmarkLongEpisode reports what the input of a reward costs at 300 turns, divided by its cost at 30. A fold
// follows each sixth turn.
func BenchmarkLongEpisode(b *testing.B) {
	chat := scripted.NewChat()
	noTools := func(rollout.Task) []rollout.ToolSchema { return nil }
	j := rewardScorer{rewards: []Reward{{}}, text: chat.Text, sequences: &sequencer{can: chat.Abilities(), tools: noTools}}
	states := []rollout.State{foldedGame(b, 30), foldedGame(b, 300)}
	var took [2]time.Duration
	for b.Loop() {
		for i, s := range states {
			started := time.Now()
			_, err := j.sample(s)
			took[i] += time.Since(started)
			require.NoError(b, err)
		}
	}
	b.ReportMetric(float64(took[1])/float64(took[0]), "300/30")
}

func foldedGame(b *testing.B, turns int) rollout.State {
	chat := scripted.NewChat()
	reply := rollout.Message{Role: rollout.RoleAssistant, Content: "go", Sampled: scripted.Encode("go<|im_end|>")}
	seen := rollout.User(strings.Repeat("crate ", 100))
	s := rollout.NewState(rollout.Task{}, []rollout.Message{rollout.User("Walk.")}, nil, nil)
	for i := range turns {
		p, err := chat.Prepare(s.Messages.From(0), nil)
		require.NoError(b, err)
		t := rollout.NewTurn(p.Tokens, rollout.Completion{Tokens: reply.Sampled, Finish: rollout.FinishStop})
		t.Reply = &reply
		t.Transition = &rollout.Transition{Observations: []rollout.Message{seen}}
		s = s.WithMessages(reply, seen).WithTurn(t)
		if i%6 == 5 {
			s = s.Rewritten(s.Seed)
		}
	}
	return s
}
