package view

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

func TestGivenTurnsAreMarked(t *testing.T) {
	var id rollout.RolloutID
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		end := &tree.Nodes[1]
		last := end.State.Last()
		end.State = rollout.NewState(tree.Task, end.State.Messages.AppendTo(nil), nil, nil).WithTurn(last)
		tree.GivenTurns = 1
		end.Advantages = end.Advantages[:1]
		id = end.Rollout
	}})
	s := serve(t, Config{Runs: []string{dir}})
	_, page := get(t, s, "/0123/rollout/"+string(id))
	require.Equal(t, 1, strings.Count(page, ">replayed turn 1</span>"))
	require.Contains(t, page, `id="t2"`, "the first sampled turn is the second of the rollout")
	require.NotContains(t, page, `id="t1"`)
}
