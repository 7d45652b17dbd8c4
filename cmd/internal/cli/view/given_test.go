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

func TestTheTokensOfAReplyWithAGivenBeginningOpenOnlyIfTheySayMore(t *testing.T) {
	dir := made(t, viewtest.Run{
		ID: "0123456789", Tasks: 1, Size: 2,
		Reward: func(_, member int) float64 { return float64(1 - member) },
		Text:   func(_, member int) [4]string { return [4]string{"q", "call", "Given", []string{"owl", "cat"}[member]} },
		Edit: func(_ int, tree *dataset.Tree) {
			for i := 1; i <= 2; i++ {
				end := &tree.Nodes[i]
				messages := end.State.Messages.AppendTo(nil)
				reply := &messages[len(messages)-1]
				reply.Content = "Given\n" + reply.Content
				end.State = rollout.NewState(tree.Task, messages, nil, nil).WithTurn(end.State.Last())
				end.Advantages = end.Advantages[:1]
			}
		},
	})
	s := serve(t, Config{Runs: []string{dir}})
	ids := whole(t, s, 0).Parts[0].ids
	for path, want := range map[string]string{
		string(ids[0]):                     `<details class="exact">`,
		string(ids[0]) + "?colour=logprob": `<details class="exact" open>`,
		string(ids[1]):                     `<details class="exact" open>`, // beside the success
	} {
		_, page := get(t, s, "/0123/rollout/"+path)
		require.Contains(t, page, want, path)
	}
}
