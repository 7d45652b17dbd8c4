package engine

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/internal/batch/events"
	"focus/rollout"
	"focus/search"
)

// foreign is a player that is not the agent.
type foreign func(context.Context, agent.Expansion) ([]agent.Checkpoint, error)

func (f foreign) Play(ctx context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
	return f(ctx, x)
}
func (foreign) Bounds(rollout.State, int) (int, int) { return 1, 1 }
func (foreign) Abilities() Abilities                 { return Abilities{} }

func attempted(t *testing.T, from rollout.State, p foreign) search.Result {
	at := expansionRun{source: &source{Source: &Source{Player: p}}, observer: events.DiscardGroup{}, from: from, x: search.Expansion{Pick: search.Pick{From: 1}, Branch: "1"}}
	return *bareExpander().attempts(t.Context(), &at)
}

func TestPlayerThatBreaksFailsItsRollouts(t *testing.T) {
	for says, p := range map[string]foreign{
		`(?s)panic: boom.*play_test.go`:     func(context.Context, agent.Expansion) ([]agent.Checkpoint, error) { panic("boom") },
		"the player returned no checkpoint": func(context.Context, agent.Expansion) ([]agent.Checkpoint, error) { return nil, nil },
		"does not descend":                  func(context.Context, agent.Expansion) ([]agent.Checkpoint, error) { return []agent.Checkpoint{{}}, nil },
	} {
		r := attempted(t, logOf(sent(3, nil)), p)
		require.Regexp(t, says, r.Failure.Detail)
		require.Equal(t, rollout.StopFailed, r.End().State.Reason())
		require.Equal(t, 1, r.End().State.Len(), "it ends where it began")
	}
}

// The cost comes from the path, so a player need not report its steps.
func TestCostOfAPlayerThatNeverCallsStep(t *testing.T) {
	r := attempted(t, logOf(sent(3, nil)), func(_ context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
		return []agent.Checkpoint{{State: x.From.WithTurn(sent(5, nil), sent(7, answers(1)))}}, nil
	})
	r.Cost.WallTime = 0
	require.Equal(t, search.Cost{Turns: 2, PromptTokens: 12, GeneratedTokens: 2}, r.Cost)
}

// bareExpander returns the expander of an engine without a policy, a log or retries.
func bareExpander() *expander { return new(engine).newExpander() }
