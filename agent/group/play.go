package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"focus/agent"
	"focus/internal/host/pausetime"
	"focus/rollout"
	"focus/search"
)

// Play searches one task, and returns its tree. All expansions that the strategy allows run at once. The sessions of
// the environment are closed when it returns.
//
// If the policy, the environment, the value or the search breaks, Play returns that error and no tree, because the
// rollouts that were left would be a biased sample. It does not try again.
func (p *Player) Play(ctx context.Context, task rollout.Task) (*search.Tree, error) {
	if p.agent == nil {
		return nil, errNotMade
	}
	tree := search.NewTree(p.seed.Tree(task), task)
	s, err := search.New(tree, p.strategy, search.Config{Seed: string(p.seed), Bound: p.bound})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	err = p.grow(ctx, s)
	for n := range tree.Nodes() {
		n.State = agent.Release(n.State)
	}
	if err != nil {
		return nil, fmt.Errorf("search task %s: %w", task.ID, err)
	}
	// The budget is checked after the search, because a [search.Func] asks for its first expansion only while it runs.
	if axis, _ := s.Starved(); axis != "" {
		return nil, fmt.Errorf("group: search %s: the budget of %s is too small for one expansion", p.strategy.Name, axis)
	}
	return tree, nil
}

func (p *Player) bound(from *search.Node, pick search.Pick) search.Cost {
	turns, tokens := p.agent.Bounds(from.State, pick.Decisions)
	return search.Cost{Leaves: 1, Turns: turns, GeneratedTokens: tokens}
}

// expansionOutcome is the result of an expansion, together with the error that has ended it, if any.
type expansionOutcome struct {
	search.Result
	err error
}

// grow plays expansions until the search is done. It returns when none is running.
func (p *Player) grow(ctx context.Context, s *search.Search) error {
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan expansionOutcome)
	// running counts the expansions that have no result yet. held keeps the results by their tickets, so that the
	// sessions of those that never join the tree are released.
	running, held := 0, map[int]search.Result{}
	defer func() {
		cancel()
		for range running {
			release((<-results).Path)
		}
		for n := range s.Tree().Nodes() {
			if n.ID != search.Root {
				delete(held, n.Expansion.Ticket)
			}
		}
		for _, r := range held {
			release(r.Path)
		}
	}()
	turns, _ := p.agent.Bounds(rollout.State{}, 0)
	for {
		if err := s.Plan(ctx, search.Abilities{MaxTurns: turns, Text: p.agent.Abilities().Text}); err != nil || s.Done() {
			return err
		}
		for x, ok := s.Next(); ok; x, ok = s.Next() {
			running++
			from := *s.Tree().Node(x.From)
			go func() { results <- p.expand(ctx, s.Tree().Task, &from, x) }()
		}
		if running == 0 {
			return errors.New("it waits for an answer that a Player cannot give; use a search.Func")
		}
		r := <-results
		running--
		held[r.Ticket] = r.Result
		if r.err != nil {
			return r.err
		}
		if err := s.Apply(r.Result); err != nil {
			return err
		}
	}
}

func release(path []search.Checkpoint) {
	for _, c := range path {
		agent.Release(c.State)
	}
}

// expand plays one expansion, and asks for the values of its checkpoints.
func (p *Player) expand(ctx context.Context, task rollout.Task, from *search.Node, x search.Expansion) expansionOutcome {
	if x.Stopped {
		return expansionOutcome{Ticket: x.Ticket, Attempt: 1, Path: []search.Checkpoint{x.Stop(from.State)}}
	}
	watch := pausetime.Start(p.pausedTime)
	request := agent.Expansion{Task: task, Branch: x.Branch, Decisions: x.Decisions, Keep: x.Keep, Sampling: x.Sampling.Params, Hint: x.Hint}
	if x.From != search.Root {
		request.From = &from.State
	}
	// The count of scored tokens is atomic, because a context manager can score in several goroutines.
	var scored atomic.Int64
	request.Scored = func(tokens int) { scored.Add(int64(tokens)) }
	path, err := p.agent.Play(ctx, request)
	out := expansionOutcome{Ticket: x.Ticket, Attempt: 1, err: err}
	for _, c := range path {
		out.Path = append(out.Path, search.Checkpoint{State: c.State, Branchable: c.Branchable, Replay: c.Replay})
	}
	if err != nil {
		return out
	}
	end := out.End().State
	// The agent marks a rollout as failed if another try would end in the same way, as when its prompt is too long.
	if end.Reason() == rollout.StopFailed {
		out.Failure = end.Failure
	}
	turns, err := end.Edge(from.State)
	out.err = cmp.Or(err, p.estimate(ctx, out.Path))
	out.Cost = costOf(turns)
	out.Cost.PromptTokens += int(scored.Load())
	out.Cost.ToolCalls += from.Replay
	out.Cost.WallTime = watch.Elapsed()
	return out
}

func costOf(turns []*rollout.Turn) (cost search.Cost) {
	for _, t := range turns {
		cost.Turns++
		cost.PromptTokens += t.PrefixLen
		cost.GeneratedTokens += t.Context.Len() - t.PrefixLen
		if t.Transition != nil {
			cost.ToolCalls += t.Transition.ToolCalls
		}
	}
	return cost
}

// estimate sets the value model's estimate on each checkpoint of an expansion, except for the end of a
// rollout that has failed.
func (p *Player) estimate(ctx context.Context, path []search.Checkpoint) error {
	if p.value == nil {
		return nil
	}
	if end := path[len(path)-1].State; end.Done() && !end.Reason().Scored() {
		path = path[:len(path)-1]
	}
	states := make([]rollout.State, len(path))
	for i, c := range path {
		states[i] = c.State
	}
	values, err := p.value.Values(ctx, states)
	for i, v := range values {
		path[i].Estimate = v
	}
	return err
}
