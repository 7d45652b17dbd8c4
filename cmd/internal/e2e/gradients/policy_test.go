package gradients

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

const toolCall = "<tool_call>\n{\"name\": \"go\", \"arguments\": {}}\n</tool_call>"

// tabular is a policy that makes one move for each request, with the probabilities of the game.
type tabular struct {
	*scripted.Policy
	notation notation
	form     form
	dice     dice
}

func (t tabular) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	m := move{from: t.notation.stateAfter(p.Tokens.Slice()), yes: true}
	chance := 1.0
	if m.from.choice != "" {
		chance = tempered(m.from.chance, sp.Temperature)
		origin := policy.OriginOf(ctx)
		m.yes = t.dice.roll(draw{
			task: rollout.TaskID(origin.Key), request: nameOf(origin, p),
			seed: sp.Seed, chance: chance,
		})
	}
	c := t.completion(m)
	c.Logprobs[1] = float32(math.Log(m.probability(chance)))
	return c, nil
}

// nameOf returns the name of a request, which is the same in each task.
func nameOf(origin policy.Origin, p policy.Prompt) string {
	// The branch of a program's fold ends with a hash that depends on the task.
	if branch, _, isFold := strings.Cut(origin.Branch, "/"); isFold {
		return fmt.Sprint(branch, " ", origin.Place, " ", p.Tokens.Hash())
	}
	return strings.TrimPrefix(origin.Request, origin.Key)
}

// tempered returns the probability of a move at a temperature.
func tempered(chance, temperature float64) float64 {
	return 1 / (1 + math.Pow((1-chance)/chance, 1/temperature))
}

// completion returns the reply or segment of a move, with all logprobs 0.
func (t tabular) completion(m move) rollout.Completion {
	c := rollout.Completion{
		Tokens: scripted.Encode(t.notation.letter(m)), Finish: rollout.FinishStop, Matched: scripted.IMEnd,
		LogprobMode: rollout.LogprobsProcessed, Exact: true, CachedTokens: -1,
	}
	if t.form == callPerMove {
		c.Tokens = append(c.Tokens, scripted.Encode(toolCall)...)
	}
	if t.form == oneReply && !m.to().over {
		c.Tokens = append(c.Tokens, ',')
		c.Finish = rollout.FinishLength
		c.Matched = -1
	} else {
		c.Tokens = append(c.Tokens, scripted.IMEnd)
	}
	c.Logprobs = make([]float32, len(c.Tokens))
	c.Versions = []rollout.VersionSpan{{Version: t.Version(), End: len(c.Tokens)}}
	return c
}

func (t tabular) Score(_ context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	all := slices.Concat(prefix.Slice(), ids)
	logprobs := make([]float32, len(all))
	for at, m := range t.notation.moves(all) {
		logprobs[at] = float32(math.Log(m.probability(m.from.chance)))
	}
	return logprobs[prefix.Len():], nil
}

func (t tabular) Abilities() policy.Abilities {
	a := t.Policy.Abilities()
	a.Description.LogprobMode = string(rollout.LogprobsProcessed)
	a.Score = t.Score
	return a
}
