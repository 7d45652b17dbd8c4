package view

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

func TestTokensAreColouredByTheTeacher(t *testing.T) {
	// The teacher agrees, except on the first two tokens of each turn.
	taught := func(_ int, tree *dataset.Tree) {
		for _, n := range tree.Nodes {
			for turn := range n.State.Turns() {
				theirs := append([]float32{turn.Logprobs[0] - 3, turn.Logprobs[1] - 1.2}, turn.Logprobs[2:]...)
				turn.Arrays = rollout.Arrays{rollout.FloatArray(rollout.ArrayTeacherLogprobs, turn.PrefixLen, theirs)}
			}
		}
	}
	page := func(edit func(int, *dataset.Tree)) string {
		s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Edit: edit})}})
		_, text := get(t, s, "/aaaa/rollout/"+string(whole(t, s, 0).Parts[0].whole().Rollouts[0].ID)+"?colour=teacher")
		return text
	}
	assert.Regexp(t, `<i class="c0"[^>]*>I</i><i class="c3"[^>]*> </i><i class="c5"[^>]*>a</i>`, page(taught))
	assert.NotContains(t, page(nil), ">teacher</a>")
}
