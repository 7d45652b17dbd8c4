package fake

import (
	"math"
	"math/rand/v2"
	"slices"

	"focus/rollout"
)

// A reply of longTail repeats one of these ids. So its continuation can tell how much of it is left.
const firstFiller, fillers = 300, 64

// longTail returns replies of log-normal length, whose 99th percentile is ten times the median. Half of
// the variance comes from the prompt, so there are easy tasks and hard ones.
func longTail(median int) Script {
	const sigma = math.Ln10 / 2.326
	normal := func(a, b uint64) float64 { return rand.New(rand.NewPCG(a, scramble(b))).NormFloat64() }
	return func(r *Request, out *Reply) {
		id := rollout.TokenID(firstFiller + scramble(uint64(r.Seed))%fillers)
		start := len(r.Prompt)
		for start > 0 && r.Prompt[start-1] >= firstFiller && r.Prompt[start-1] < firstFiller+fillers {
			id = r.Prompt[start-1]
			start--
		}
		task := out.after(r.Prompt[:start]).h
		length := float64(median) * math.Exp(sigma*(normal(task, 1)+normal(task, uint64(id)))/math.Sqrt2)
		left := min(max(0, int(length)-(len(r.Prompt)-start)), r.MaxTokens)
		out.Tokens = append(slices.Repeat([]rollout.TokenID{id}, left), r.eos)
	}
}
