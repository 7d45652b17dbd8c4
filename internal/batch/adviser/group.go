package adviser

import (
	"context"
	"maps"
	"slices"

	"focus/dataset"
	"focus/internal/batch/events"
	"focus/internal/batch/facts"
	"focus/internal/batch/tally"
	"focus/internal/resume/runseed"
	"focus/internal/text/figures"
	"focus/rollout"
	"focus/search"
)

// group counts the events of one group.
type group struct {
	adviser *Adviser
	source  *source
	// ctx has the secrets that an example in a warning must not show.
	ctx      context.Context
	task     rollout.Task
	tree     *search.Tree
	strategy *search.Strategy
	seed     runseed.Seed
	count    *tally.Counters
	// report and watched are set when the group is finished. watched has the rewards that may be constant.
	report  *Report
	watched []earlyReward
}

// Observe implements [events.GroupObserver]. It has the events that come from the goroutine of a rollout or of a user's
// search. The others have a function of their own, whose large frame would make the stack of each rollout grow.
func (g *group) Observe(event events.OfGroup) {
	switch e := event.(type) {
	case *events.Stepped:
		g.count.Step(e.Turns)
		g.count.Read(g.ctx, e.Turns, g.source.Decode, e.Tools)
	case events.Asked:
		g.count.Step(e.Turns)
		g.count.SubAgents(e.SubAgents)
		g.count.Steered()
	case events.QuestionsRefused:
		g.count.SubAgents(e)
	case events.TokensScored:
		g.count.Scores(int(e))
	case events.Replayed:
		g.count.Replayed(int(e))
	case events.TryFailed:
		g.count.Failure(g.task, e.Failure)
	case events.Retried:
		g.count.Retry()
	case events.Valued:
		g.count.Estimates(e.Values, e.Why)
	case events.SummariesUnused:
		g.count.UnusedSummaries(e)
	default:
		g.observeTree(event)
	}
}

func (g *group) observeTree(event events.OfGroup) {
	totals := g.adviser.Count
	switch e := event.(type) {
	case events.Expanded:
		g.countExpansion(e)
	case events.Rewarded:
		g.countReward(e)
	case events.Rewound:
		g.countRewind(e)
	case events.MistakesCredited:
		for _, id := range slices.Sorted(maps.Keys(e)) {
			g.count.Mistake(g.task, e[id])
		}
	case events.Credited:
		g.countCredit(e)
	case events.Completed:
		g.count.Spread(search.SpreadOf(g.tree))
	case events.Timed:
		g.countSeconds(e)
	case events.Finished:
		g.countTask(e)
		g.report = &Report{Count: totals.End(g.count)}
		g.watched = g.source.recordFirstValues(g.tree)
	case events.Dropped:
		totals.End(g.count)
		totals.Dropped.Add(1)
	case events.Forgotten:
		totals.Cancel(g.count)
	}
}

// Report implements [events.GroupObserver]. It returns a [*Report].
func (g *group) Report() any {
	g.report.FirstValues = g.source.valuesOf(g.tree, g.watched)
	return g.report
}

func (g *group) countExpansion(e events.Expanded) {
	if end := &e.Path[len(e.Path)-1].State; end.Done() {
		g.count.Rollout(*end, e.Failure)
		g.count.Notes(g.ctx, end, g.source.Decode, g.source.Tools(g.task))
	}
	g.count.Reached(e.Path)
}

func (g *group) countReward(e events.Rewarded) {
	r := originOf(g.tree, e.Expansion, e.End)
	// The rollout counts as scored even without a reward, because the counters note a missing reward themselves.
	r.Scored = true
	if role := r.Role(); role != figures.Counted {
		g.count.RewardApart(role, *e.End, g.strategy.SolvedAbove())
		return
	}
	g.count.Reward(*e.End, g.strategy.SolvedAbove())
	g.count.Limit(*e.End, g.source.MaxSteps)
	if g.source.env.RewardUnused {
		g.count.UnusedReward(*e.End)
	}
}

func (g *group) countRewind(found events.Rewound) {
	named := 0
	for _, f := range found {
		g.count.Finding(g.task, f)
		if f.Cause == "" {
			named++
		}
	}
	if g.strategy.RewindsUntilSolved() {
		named = min(1, named)
	}
	g.count.Rewound(named)
}

func (g *group) countSeconds(seconds events.Timed) {
	// The order of the nodes keeps the rounding of the mean the same in each run.
	for n := range g.tree.Nodes() {
		if s, hasEnded := seconds[int32(n.ID)]; hasEnded {
			g.count.Timed(g.seed.Rollout(g.task, n.State.Branch), s)
		}
	}
}

// countTask counts what only a whole tree shows.
func (g *group) countTask(e events.Finished) {
	if g.strategy.Inner() {
		g.count.TreeEnded()
	}
	g.count.Start(e.Given, e.Skipped)
	if e.Given == 0 {
		g.count.Task(taskOf(g.tree, g.strategy.SolvedAbove()))
	}
	g.countSurvivors(e.Nodes)
}

// countSurvivors lets each survivor of a lot count in the run's rewards and successes for the paths that were stopped.
func (g *group) countSurvivors(nodes []dataset.Checkpoint) {
	for id := range nodes {
		end := &nodes[id]
		if end.EstimatedReward == nil {
			continue
		}
		r := originOf(g.tree, &g.tree.Node(search.NodeID(id)).Expansion, &end.State)
		_, r.Scored = end.State.Reward()
		if r.Role() == figures.Counted {
			g.count.ForStopped(end.State, *end.EstimatedReward, dataset.StandsFor(end.Lots), g.strategy.SolvedAbove())
		}
	}
}

// originOf says whether the rollout that an expansion ends is a probe, has a hint, or is compared apart from its group.
func originOf(t *search.Tree, x *search.Expansion, end *rollout.State) figures.Rollout {
	return figures.Rollout{Probe: x.Probe, Apart: facts.ApartStart(t, *x) != nil, Hinted: end.Hint != nil}
}

// taskOf sums up the rewards of a whole tree by the roles of its rollouts, for the figures of the run.
func taskOf(t *search.Tree, solvedAbove float64) (task figures.Task) {
	for n := range t.Nodes() {
		if !n.State.Done() {
			continue
		}
		reward, scored := n.State.Reward()
		r := originOf(t, &n.Expansion, &n.State)
		r.Scored = scored && facts.Finished(n)
		task.Add(r.Role(), reward, solvedAbove)
	}
	return task
}
