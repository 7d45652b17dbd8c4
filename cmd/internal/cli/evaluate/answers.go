package evaluate

import (
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/rollout"
)

// Candidate is a finished rollout with a reward, which may become the one answer to its task.
type Candidate struct {
	// Answer is the result of [AnswerOf].
	Answer string
	// Estimate is that of the value model, or nil.
	Estimate *float64
	Solved   bool
}

// AnswerOf returns what the last row of a rollout votes for: the answer that a reward has found, or else the call that
// has ended the rollout. It is empty if there is none. Whole replies would not do, because nearly all of them differ.
func AnswerOf(last *dataset.Sample) string {
	// A reward that only checks the format reports its match as `answer` too, but no `truth`.
	for _, keys := range [][2]string{{"truth", "answer"}, {"pred", "pred"}, {"answer", "answer"}} {
		for _, r := range last.Info.Rewards {
			if found := gjson.GetManyBytes(r.Extra, keys[:]...); found[0].Exists() && found[1].Exists() {
				return found[1].String()
			}
		}
	}
	messages := gjson.ParseBytes(last.Messages).Array()
	if last.StopReason != rollout.StopAnswered || len(messages) == 0 {
		return ""
	}
	return messages[len(messages)-1].Get(`tool_calls.#.function|@pretty:{"sortKeys":true}|@ugly`).Raw
}

// Majority returns the success of the most frequent answer.
func Majority(all []Candidate) float64 {
	voters := slices.DeleteFunc(slices.Clone(all), func(c Candidate) bool { return c.Answer == "" })
	votes := map[string]float64{}
	for _, c := range voters {
		votes[c.Answer]++
	}
	return successOfBest(voters, func(c Candidate) float64 { return votes[c.Answer] })
}

// Chosen returns the success of the candidate with the highest estimate. Those without one come last.
func Chosen(all []Candidate) float64 {
	return successOfBest(all, func(c Candidate) float64 {
		if c.Estimate == nil {
			return math.Inf(-1)
		}
		return *c.Estimate
	})
}

// successOfBest counts a tie as a random pick does on average, so that neither the rewards nor the order decide it.
func successOfBest(all []Candidate, rank func(Candidate) float64) float64 {
	best := math.Inf(-1)
	for _, c := range all {
		best = max(best, rank(c))
	}
	var tied, solved float64
	for _, c := range all {
		if rank(c) != best {
			continue
		}
		tied++
		if c.Solved {
			solved++
		}
	}
	return solved / max(1, tied)
}

// answers writes how often each model is right if it may give only one answer to a task.
func (r Report) answers(w io.Writer) {
	head := "\none answer for each task\tmodel\tsolved\n"
	for _, one := range r.Results {
		truth := "without the ground truth"
		if one.SearchReadRewards {
			truth = "after a search that may have read rewards"
		}
		line := func(name string, share *Share, remark string) {
			if share != nil {
				_, _ = fmt.Fprintf(w, "%s%s\t%s\t%s\t%s\n", head, name, one.Model, share, remark)
				head = ""
			}
		}
		line("majority vote", one.Majority, truth)
		line("chosen by the value model", one.Chosen, truth)
		if slices.ContainsFunc(one.Tasks, func(t Task) bool { return t.ReturnedHinted }) {
			truth = "with hinted answers, which may have got the ground truth"
		}
		line("returned by the search", one.Returned, truth)
	}
}
