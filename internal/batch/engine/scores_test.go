package engine_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/policy"
	"focus/search"
)

// scoringPlayer scores 100 tokens in each attempt, and notes the policy that its agent would ask.
type scoringPlayer struct {
	*script
	asks policy.Policy
}

func (p *scoringPlayer) Play(ctx context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
	p.asks = x.Replies.(interface{ Policy() policy.Policy }).Policy()
	x.Scored(60)
	x.Scored(40)
	return p.script.Play(ctx, x)
}

func (p *scoringPlayer) playsIn(j *job) {
	p.script = &j.script
	j.source.Player = p
}

func TestTheScoresOfARetriedRolloutCountOnce(t *testing.T) {
	p := &scoringPlayer{}
	j := play(t, tree{failing(root(reply, end(1)), errBug), lost}, p.playsIn)
	require.NoError(t, j.err)
	assert.EqualValues(t, 200, j.count.ScoredTokens)
	assert.Same(t, j.config.Policy, p.asks)
}

func TestTheScoresOfARolloutAreChargedToTheBudget(t *testing.T) {
	budget := func(j *job) { j.config.Strategy.Budget = search.Cost{PromptTokens: 150} }
	assert.Len(t, play(t, tree{won, lost, won}, budget).rows.Samples, 3)
	assert.Len(t, play(t, tree{won, lost, won}, budget, new(scoringPlayer).playsIn).rows.Samples, 2)
}
