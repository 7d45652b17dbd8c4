package view

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

func TestThePageShowsTheScoreOfEachAgent(t *testing.T) {
	scoreAgents := func(_ int, tree *dataset.Tree) {
		end := &tree.Nodes[1]
		for turn := range end.State.Turns() {
			turn.Conversation = &rollout.Conversation{Name: cmp.Or(turn.Agent, "x"), Messages: end.State.Messages}
		}
		end.State.Parts = []rollout.Part{{Name: "game", Weight: 1, Value: new(0.5), Agents: rollout.AgentScores{"x": new(0.75), "<o>": new(0.25)}}}
		end.Agents = map[string]dataset.AgentCredit{}
	}
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Agents: []string{"<o>"}, Edit: scoreAgents})}})
	entry := whole(t, s, 0).Parts[0].whole().Rollouts[0]
	assert.Equal(t, 0.5, entry.Reward)

	status, page := get(t, s, "/aaaa/rollout/"+string(entry.ID))
	require.Equal(t, 200, status)
	assert.Regexp(t, `(?s)<dt>reward</dt><dd[^>]*>0.5 .*<code>&lt;o&gt;</code></dt><dd>0.25<.*<code>x</code></dt><dd>0.75<.*game of <code>x</code>`, page)
}
