package cmd_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/rollout"
)

// countedScores counts the requests for scores.
type countedScores struct {
	policy.Policy
	asked atomic.Int64
}

func (p *countedScores) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	score := can.Score
	can.Score = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
		p.asked.Add(1)
		return score(ctx, prefix, ids)
	}
	return can
}

// showsItsScore replaces the history by the sum of the logprobs of the last reply.
type showsItsScore struct{ contexts.Base }

func (m showsItsScore) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.StepOnlyIfAsked = true
	return can
}

func (showsItsScore) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	got, err := c.Score(ctx, rollout.ScoreRequest{Messages: c.Seed, Turns: []*rollout.Turn{c.Rollout.Last()}})
	if err != nil {
		return contexts.Result{}, err
	}
	var sum float32
	for _, logprob := range got[0].Logprobs {
		sum += logprob
	}
	shown := rollout.User(fmt.Sprintf("%.3f", sum))
	return contexts.Result{Messages: append(slices.Clone(c.Seed), shown), State: c.State}, nil
}

const showsItsScoreInPython = `
from focus_rollouts.context import Turns
trigger = Turns(2)
async def compact(c):
    got = await c.score(c.seed, c.last_turns(1)[0])
    return c.seed + [{"role": "user", "content": f"{sum(got.logprobs):.3f}"}]
`

func TestAManagerInGoScoresAsOneInPythonAndFindsItsScoresInTheLog(t *testing.T) {
	slowtest.NeedPython(t)
	inPython := sumsJob(t)
	inPython.Keys += "context: " + pythonFile(t, showsItsScoreInPython)
	ofPython, _ := ran(t, inPython)

	inGo := sumsJob(t)
	model := &countedScores{Policy: inGo.Agent.Policy}
	inGo.Agent.Policy = model
	inGo.Agent.Context = showsItsScore{contexts.Base{Trigger: contexts.Turns{Every: 2}}}
	ofGo, digest := ran(t, inGo)
	require.NotZero(t, model.asked.Swap(0))
	idsIn := func(dir string) map[string]string {
		ids := map[string]string{}
		for _, row := range rowsIn(t, dir) {
			ids[string(row.SampleID)] = fmt.Sprint(row.TokenIDs, row.Advantages)
		}
		return ids
	}
	require.Equal(t, idsIn(ofPython), idsIn(ofGo))

	inGo.Reuse = ofGo
	_, again := ran(t, inGo)
	require.Equal(t, digest, again)
	require.Zero(t, model.asked.Load())
}
