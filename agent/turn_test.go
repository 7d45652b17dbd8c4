package agent_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env/calculator"
	"focus/policy/scripted"
	"focus/rollout"
)

// BenchmarkTurns plays a rollout of eight tool calls, with a policy that answers at once.
func BenchmarkTurns(b *testing.B) {
	call := scripted.Encode(`<tool_call>{"name": "calculator", "arguments": {"expression": "1+1"}}</tool_call>`)
	call = append(call, scripted.IMEnd)
	model := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return call, nil })
	sums := orPanic(calculator.New(calculator.Config{}))
	a := orPanic(agent.New(agent.Config{Policy: model, Env: sums, MaxSteps: 8, FinalAnswer: new(false)}))
	task := sums.Abilities().Task(1, 0)
	b.ReportAllocs()
	for b.Loop() {
		path, err := a.Play(b.Context(), agent.Expansion{Task: task, Branch: "0"})
		require.NoError(b, err)
		require.Equal(b, 8, path[0].State.Len())
	}
}
