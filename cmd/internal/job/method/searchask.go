package method

import (
	"context"
	"errors"
	"maps"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/batch/engine"
	"focus/internal/batch/events"
	"focus/rollout"
	"focus/search"
)

// askingBranch is the branch name from which the seeds of a search's questions are derived. No rollout has this name.
const askingBranch = "search"

// searchAsker answers the questions that a search asks the policy in one tree. Their turns are counted, but are in no
// training sequence.
type searchAsker struct {
	*function
	with        engine.Access
	tree        *search.Tree
	isRehearsal bool
	fits        func(search.Cost) bool
	// name is the function that the user's code has called, such as t.ask. Error messages show it.
	name string

	// progress, turns and subAgents are the results of the questions so far. They are thrown away after an error,
	// because the same questions are then asked again.
	progress  progress
	turns     []*rollout.Turn
	subAgents []rollout.StopReason
}

// ask is the [operation] for the calls of t.ask.
func (p *planner) ask(ctx context.Context, with engine.Access, requests []request) ([]any, search.Cost, error) {
	a := searchAsker{function: p.function, with: with, tree: p.tree, isRehearsal: p.isRehearsal, fits: p.fits, name: "t.ask", progress: p.asked}
	answers, err := a.answer(ctx, requests)
	if err != nil && !errors.Is(err, errBudgetSpent) {
		return nil, search.Cost{}, err
	}
	p.asked = a.progress
	return answers, a.count(), err
}

// answer answers the questions of a search, each up to its next reply from the policy.
func (a *searchAsker) answer(ctx context.Context, requests []request) ([]any, error) {
	v, err := a.newManagerCall()
	if err != nil {
		return nil, a.badValueAt(requests[0].line, err)
	}
	qs := questions{managerCall: v, Asked: &contexts.Asked{}, name: a.name, progress: a.progress}
	qs.paused = map[int]thread{}
	maps.Copy(qs.paused, a.progress.paused)
	qs.affords = func(requests, tokens int) bool {
		return a.fits(search.Cost{Turns: len(a.turns) + requests, GeneratedTokens: sampledIDs(a.turns) + tokens})
	}
	answers, err := qs.answerAll(ctx, requests)
	a.progress = qs.progress
	a.turns = append(a.turns, qs.Turns...)
	a.subAgents = append(a.subAgents, qs.SubAgents...)
	return answers, err
}

// count adds the turns of the questions to the statistics of the group, and returns their cost.
func (a *searchAsker) count() search.Cost {
	cost := search.Cost{Turns: len(a.turns), GeneratedTokens: sampledIDs(a.turns)}
	for _, t := range a.turns {
		cost.PromptTokens += t.PrefixLen
	}
	if !a.isRehearsal {
		a.with.Observer.Observe(events.Asked{Turns: a.turns, SubAgents: a.subAgents})
	}
	return cost
}

// newManagerCall returns a [managerCall] on an empty rollout of the task, so that a search can ask questions through
// the code that serves context managers.
func (a *searchAsker) newManagerCall() (*managerCall, error) {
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
	return &managerCall{manager: &manager{function: a.function}, c: c, tree: a.tree, input: managerInput{Rehearsal: a.isRehearsal}}, nil
}
