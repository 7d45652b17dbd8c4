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

// searchAsker answers the questions of one tree. Their turns are counted, and are in no row.
type searchAsker struct {
	*function
	with        engine.Access
	tree        *search.Tree
	isRehearsal bool
	fits        func(search.Cost) bool
	// name is what the user has called.
	name string

	// progress, turns and subAgents are the results so far. They are thrown away after an error, because the same
	// questions then come again.
	progress  progress
	turns     []*rollout.Turn
	subAgents []rollout.StopReason
}

// ask is the [operation] for the calls of t.ask.
func (p *planner) ask(ctx context.Context, with engine.Access, needs []need) ([]any, search.Cost, error) {
	a := searchAsker{function: p.function, with: with, tree: p.tree, isRehearsal: p.isRehearsal, fits: p.fits, name: "t.ask", progress: p.asked}
	answers, err := a.answer(ctx, needs)
	if err != nil && !errors.Is(err, errBudgetSpent) {
		return nil, search.Cost{}, err
	}
	p.asked = a.progress
	return answers, a.count(), err
}

// answer takes each question one request further.
func (a *searchAsker) answer(ctx context.Context, needs []need) ([]any, error) {
	v, err := a.newVisit()
	if err != nil {
		return nil, a.badValueAt(needs[0].line, err)
	}
	qs := questions{visit: v, Asked: &contexts.Asked{}, name: a.name, progress: a.progress}
	qs.paused = map[int]thread{}
	maps.Copy(qs.paused, a.progress.paused)
	qs.affords = func(requests, tokens int) bool {
		return a.fits(search.Cost{Turns: len(a.turns) + requests, GeneratedTokens: sampledIDs(a.turns) + tokens})
	}
	answers, err := qs.answerAll(ctx, needs)
	a.progress = qs.progress
	a.turns = append(a.turns, qs.Turns...)
	a.subAgents = append(a.subAgents, qs.SubAgents...)
	return answers, err
}

// count adds all turns to the counts of the group, and returns their cost.
func (a *searchAsker) count() search.Cost {
	cost := search.Cost{Turns: len(a.turns), GeneratedTokens: sampledIDs(a.turns)}
	for _, t := range a.turns {
		cost.PromptTokens += t.PrefixLen
	}
	if !a.isRehearsal {
		a.with.Count.Step(a.turns)
		a.with.Count.SubAgents(a.subAgents)
		a.with.Count.Steered()
	}
	return cost
}

// newVisit returns the place from which a search asks: a rollout of its task without messages and turns.
func (a *searchAsker) newVisit() (*visit, error) {
	loop, ok := a.with.Player.(interface {
		WithReplies(agent.Replies) *agent.Agent
	})
	if !ok {
		return nil, errors.New(a.name + " needs the agent loop of focus: remove the key `player`, or ask in your program")
	}
	ofTask, err := loop.WithReplies(a.with.Replies).ForTask(a.with.Task)
	if err != nil {
		return nil, err
	}
	c := &contexts.Compaction{Agent: ofTask, Rollout: rollout.State{Task: *a.with.Task, Branch: askingBranch}}
	return &visit{manager: &manager{function: a.function}, c: c, tree: a.tree, input: managerInput{Rehearsal: a.isRehearsal}}, nil
}
