package jobs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

func TestEvalPicksAnswersWithoutTheirRewards(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	evaluate := func(search, estimate string, flags ...string) string {
		value := textFile(t, "prm.py", "def value(nodes):\n    return ["+estimate+" for n in nodes]\n")
		return playCoins(t, cmd.Builtin(), 12, fmt.Sprintf("value: %q, python: {workers: 1}, search: {%s}", value, search), append(flags, "eval", "--keep-search")...)
	}
	const right = `n.messages[-1]["content"].count("H")`
	// The lists have the success of a task by how many of its four rollouts have won.
	for name, c := range map[string]struct {
		estimate string
		want     []float64
	}{
		"right": {right, []float64{0, 1, 1, 1, 1}},
		"wrong": {"-" + right, []float64{0, 0, 0, 0, 1}},
		"tied":  {"0", []float64{0, 0.25, 0.5, 0.75, 1}},
	} {
		result := gjson.Get(evaluate("size: 4", c.estimate, "--json=true"), "results.0")
		sum := 0.0
		for _, task := range result.Get("tasks").Array() {
			won := task.Get("solved").Int()
			assert.Equal(t, c.want[won], task.Get("chosen").Value(), name)
			assert.Equal(t, []float64{0, 0, 0.5, 1, 1}[won], task.Get("majority").Value(), name)
			sum += c.want[won]
		}
		assert.InDelta(t, sum/12, result.Get("chosen.value").Value(), 1e-9, name)
	}

	// This search gives up after a first tail, and else wins or loses with one rollout.
	givesUp := textFile(t, "search.py", `async def search(t):
    [[first]] = await t.expand([t.root], steps=1)
    if first.value:
        await t.expand([first])
`)
	result := gjson.Get(evaluate("path: "+givesUp, right, "--json=true"), "results.0")
	assert.Less(t, result.Get("rollouts_scored").Int(), int64(12))
	assert.Equal(t, result.Get("chosen").Value(), result.Get("success").Value(), "a task that is given up is unsolved")
	assert.Equal(t, result.Get("tasks.#.solved").Value(), result.Get("tasks.#.chosen").Value())
	assert.False(t, result.Get("search_read_rewards").Bool())

	assert.Regexp(t, "chosen by the value model .*without the ground truth", evaluate("kind: beam, rank: estimate", right))
	assert.Regexp(t, "chosen by the value model .*may have read rewards", evaluate("size: 4, pilot: 2", right))
}
