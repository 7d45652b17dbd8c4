package method

import (
	"context"
	"errors"
	"maps"

	"focus/agent"
	"focus/cmd/internal/run/engine"
	contexts "focus/context"
	"focus/rollout"
	"focus/search"
)

// askingBranch gives the questions of a search their seeds. No rollout has this name.
const askingBranch = "search"

// ask answers the calls of t.ask. Their turns are counted, and are in no row.
func (p *planner) ask(ctx context.Context, with engine.Access, needs []need) ([]any, search.Cost, error) {
	v, err := p.newVisit(with)
	if err != nil {
		return nil, search.Cost{}, p.badValueAt(needs[0].line, err)
	}
	// After an error the same needs come again, so they work on a copy.
	qs := questions{visit: v, Asked: &contexts.Asked{}, name: "t.ask", progress: p.asked}
	qs.paused = map[int]thread{}
	maps.Copy(qs.paused, p.asked.paused)
	qs.affords = func(requests, tokens int) bool { return p.fits(search.Cost{Turns: requests, GeneratedTokens: tokens}) }
	answers, err := qs.answerAll(ctx, needs)
	if err != nil && !errors.Is(err, errBudgetSpent) {
		return nil, search.Cost{}, err
	}
	p.asked = qs.progress
	cost := search.Cost{Turns: len(qs.Turns), GeneratedTokens: sampledIDs(qs.Turns)}
	for _, t := range qs.Turns {
		cost.PromptTokens += t.PrefixLen
	}
	if !p.isRehearsal {
		with.Count.Step(qs.Turns)
		with.Count.SubAgents(qs.SubAgents)
		with.Count.Steered()
	}
	return answers, cost, err
}

// newVisit returns the place from which a search asks: a rollout of its task without messages and turns.
func (p *planner) newVisit(with engine.Access) (*visit, error) {
	loop, ok := with.Player.(interface {
		WithReplies(agent.Replies) *agent.Agent
	})
	if !ok {
		return nil, errors.New("t.ask needs the agent loop of focus: remove the key `player`, or ask in your program")
	}
	a, err := loop.WithReplies(with.Replies).ForTask(with.Task)
	if err != nil {
		return nil, err
	}
	c := &contexts.Compaction{Agent: a, Rollout: rollout.State{Task: *with.Task, Branch: askingBranch}}
	return &visit{manager: &manager{function: p.function}, c: c, tree: p.tree, input: managerInput{Rehearsal: p.isRehearsal}}, nil
}
