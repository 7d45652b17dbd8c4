package jobs

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

const winsAtTheEnd = `class Game:
    def reset(self): return "Play."
    def step(self, reply): return "next", float(reply == "end"), reply == "end"
`

const asksTooMuchAfterStuck = `async def compact(c):
    if any(m["content"] == "stuck" for m in c.messages):
        await c.ask([{"role": "user", "content": "x" * 1000}])
`

func TestBranchesBeforeAFoldWithoutRoomCountOnce(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	var firstReplies atomic.Int64
	reply := func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		text := "end"
		if !strings.Contains(c.Text(), "next") {
			text = []string{"stuck", "free"}[firstReplies.Add(1)%2]
		}
		return append(scripted.Encode(text), scripted.IMEnd), nil
	}
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "narrow", "", func(none) (policy.Policy, error) { return scripted.NewWindow(reply, 500), nil })
	file := jobFile(t, fmt.Sprintf(`{tasks: {count: 1}, env: %q, context: %q, policy: narrow, python: {workers: 1},
		search: {kind: spo-tree, widths: [2, 3]}, credit: drgrpo, agent: {max_fold_failures: 1}}`,
		textFile(t, "game.py", winsAtTheEnd), textFile(t, "manager.py", asksTooMuchAfterStuck)))
	var out bytes.Buffer
	dir := newDir(t)
	require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, []string{"run", file, "--quiet", "--out", dir}, &out, &out), out.String())

	var advantages []float32
	var invalid []string
	for _, s := range samplesIn(t, dir) {
		if s.Valid {
			advantages = append(advantages, s.Advantages[len(s.Advantages)-1])
		} else {
			invalid = append(invalid, s.Info.Invalid)
		}
	}
	assert.ElementsMatch(t, []float32{-0.75, 0.25, 0.25, 0.25}, advantages, "the rewards are 0, 1, 1 and 1")
	assert.Equal(t, []string{dataset.InvalidPruned, dataset.InvalidPruned}, invalid)
	paths, _ := exported(t, dir, "--steps")
	assert.Len(t, paths, 4)
}

func TestBranchesBeforeAPromptThatAChatAPIRefusesCountOnce(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	var firstReplies atomic.Int64
	url := chatAPI(t, func(request gjson.Result) string {
		switch request.Get(`messages.#(role=="assistant").content`).Str {
		case "stuck":
			return ""
		case "free":
			return `{"content": "end"}`
		}
		return []string{`{"content": "stuck"}`, `{"content": "free"}`}[firstReplies.Add(1)%2]
	})
	file := jobFile(t, fmt.Sprintf(`{tasks: {count: 1}, env: %q, policy: {kind: openai, url: %q}, python: {workers: 1},
		search: {kind: spo-tree, widths: [2, 3]}, credit: drgrpo}`, textFile(t, "game.py", winsAtTheEnd), url))
	dir := newDir(t)
	ran(t, file, "--out", dir)

	var counted, pruned []float64
	for _, s := range samplesIn(t, dir) {
		if s.Info.Invalid == dataset.InvalidPruned {
			pruned = append(pruned, *s.RolloutReward())
		} else {
			counted = append(counted, *s.RolloutReward())
		}
	}
	assert.ElementsMatch(t, []float64{0, 1, 1, 1}, counted)
	assert.Equal(t, []float64{0, 0}, pruned)
}
