package method

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"focus/internal/turn/logprobs"
	"focus/rollout"
	"focus/search"
)

// This file answers the calls of Ask and Score from a search in Go, with the code that answers a search in Python.

// ask implements [search.Abilities].Ask: it samples the policy's replies to the questions of a search in Go.
func (p *funcPlanner) ask(ctx context.Context, asked []search.Question, fits func(search.Cost) bool) ([]search.Reply, search.Cost, error) {
	a := searchAsker{function: p.of.function, with: p.with, tree: p.tree, isRehearsal: p.IsRehearsal, fits: fits, name: "Ask", progress: p.asked}
	replies, err := a.replyToAll(ctx, asked)
	if err != nil && !errors.Is(err, errBudgetSpent) {
		return nil, search.Cost{}, err
	}
	p.asked = a.progress
	return replies, a.count(), err
}

// replyToAll runs questions to their ends, and calls their tools in between. In each round, every unfinished question
// gets one reply from the policy.
func (a *searchAsker) replyToAll(ctx context.Context, asked []search.Question) ([]search.Reply, error) {
	replies := make([]search.Reply, len(asked))
	var open []request
	for i, q := range asked {
		n := questionRequest(i, question{MaxTokens: q.MaxTokens, Begin: q.Begin, Stop: q.Stop, OwnTools: q.Tools, Steps: q.Steps})
		n.messages = q.Messages
		open = append(open, n)
	}
	for len(open) > 0 {
		answers, err := a.answer(ctx, open)
		if err != nil {
			return nil, err
		}
		var next []request
		for k, n := range open {
			got := answers[k].(answer)
			if got.Paused == 0 {
				replies[n.number] = replyOf(got)
				continue
			}
			results, err := a.runTools(ctx, asked[n.number], got)
			if err != nil {
				return nil, err
			}
			next = append(next, questionRequest(n.number, question{Paused: got.Paused, Results: results}))
		}
		open = next
	}
	return replies, nil
}

// questionRequest turns a question of a search in Go into a request like one from Python. index is the question's
// position in the call.
func questionRequest(index int, q question) request {
	what, _ := json.Marshal(q) // an invalid tool schema leaves what empty, which is refused when it is decoded
	return request{what: what, line: fmt.Sprintf("question %d", index), number: index}
}

// runTools runs the tool calls for which a paused question of a search in Go waits, and returns their results.
func (a *searchAsker) runTools(ctx context.Context, q search.Question, paused answer) (results []string, _ error) {
	if paused.Calls == nil {
		return nil, nil // focus has refused the calls, and has answered them itself
	}
	th := a.progress.paused[paused.Paused]
	for _, call := range th.last().Reply.ToolCalls {
		text, err := q.RunTool(ctx, call)
		if err != nil {
			return nil, fmt.Errorf("the tool %s of a question: %w", call.Name, err)
		}
		results = append(results, text)
	}
	return results, nil
}

func replyOf(a answer) search.Reply {
	r := search.Reply{Text: a.Text, Reasoning: a.Reasoning, Stop: a.Stop, Truncated: a.Truncated, NoRoom: a.NoRoom}
	for packed := range slices.Chunk(a.Logprobs, 4) {
		r.Logprobs = append(r.Logprobs, math.Float32frombits(binary.LittleEndian.Uint32(packed)))
	}
	return r
}

// score implements [search.Abilities].Score: it gets the policy's logprobs of some texts for a search in Go.
func (p *funcPlanner) score(ctx context.Context, requests []rollout.ScoreRequest, fits func(search.Cost) bool) ([]rollout.ScoreResult, search.Cost, error) {
	if p.IsRehearsal {
		scores, err := p.makeUpScores(requests)
		return scores, search.Cost{}, err
	}
	var cost search.Cost
	scorer := p.with.Scorer()
	scorer.Admit = admitScores(fits, &cost)
	scores, err := scorer.Score(ctx, requests...)
	// A text that is too long to score is no error here, because its result tells the search so.
	if err == nil || errors.Is(err, rollout.ErrTooLongToScore) {
		return scores, cost, nil
	}
	if _, invalid := errors.AsType[logprobs.InvalidError](err); invalid {
		err = p.of.badValueAt("Score", err)
	}
	return nil, search.Cost{}, err
}

func (p *funcPlanner) makeUpScores(requests []rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	scores := make([]rollout.ScoreResult, len(requests))
	for i, r := range requests {
		if err := p.of.job.checkScoring(r.Top); err != nil {
			return nil, fmt.Errorf("the search calls Score: %w", err)
		}
		tokens := len(p.of.job.Policy.Abilities().Encode(r.Text))
		for _, t := range r.Turns {
			tokens += len(t.Logprobs)
		}
		scores[i] = madeUpScore(tokens, r.Top)
	}
	return scores, nil
}
