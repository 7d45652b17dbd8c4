package view

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

func TestAnErrorOfTheEnvironmentIsShownAsText(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		end := tree.Nodes[len(tree.Nodes)-1].State.Last().Transition
		failure := &rollout.Failure{Class: rollout.FailureTask, Cause: "env_raised", Detail: "KeyError: <jam>\nTraceback"}
		*end = rollout.Transition{Action: end.Action, Done: true, Stop: rollout.StopEnvDone, Failure: failure, Broke: true, Outcome: new(0.0)}
	}})
	s := serve(t, Config{Runs: []string{dir}})
	id := whole(t, s, 0).Parts[0].whole().Rollouts[0].ID
	_, page := get(t, s, "/01234567/")
	assert.Regexp(t, `broke in 1 rollout.*env_raised: KeyError: &lt;jam&gt;.*is%3Aerror`, page)
	_, page = get(t, s, "/01234567/?show=rollouts&q=is:error")
	assert.Contains(t, page, `env_done: <span title="KeyError: &lt;jam&gt;">env_raised</span>`)
	_, page = get(t, s, "/01234567/rollout/"+string(id))
	assert.Contains(t, page, "env_raised: KeyError: &lt;jam&gt;\nTraceback")
}
