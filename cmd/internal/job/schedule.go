package job

import (
	"fmt"
	"iter"
	"strings"

	"focus/cmd/internal/job/order"
	"focus/rollout"
)

// Schedule decides how many tasks a job plays, and in which order.
type Schedule struct {
	// Planned is the number of tasks that the job plays, in all epochs.
	Planned int
	// WithoutTasks names the sources of a mixture that have no tasks of their own. With any of them, Planned is 0.
	WithoutTasks []string

	plan      *Plan
	sources   Sources
	algorithm *Algorithm
	// inTurns says that the sources give their tasks in turns, whatever their weights are.
	inTurns bool
}

// newSchedule returns the schedule of sources whose tasks are open. It refuses a job with too many tasks.
func newSchedule(p *Plan, sources Sources, algorithm *Algorithm) (_ *Schedule, err error) {
	sc := &Schedule{plan: p, sources: sources, algorithm: algorithm}
	for _, s := range sources {
		if s.Plan.Source != "" && s.Tasks.Len() == 0 {
			sc.WithoutTasks = append(sc.WithoutTasks, s.Plan.Source)
		}
	}
	sc.Planned, err = sc.countTasks()
	return sc, err
}

// limit shortens the schedule to at most n tasks. The sources then take turns, so that even a few tasks try all of them.
func (sc *Schedule) limit(n int) {
	sc.Planned = min(sc.Planned, n)
	sc.inTurns = true
}

// Order returns a new iterator over the order in which the job plays its tasks.
func (sc *Schedule) Order() *order.Order {
	sources := make([]order.Source, len(sc.sources))
	for i, s := range sc.sources {
		t := s.Plan.Config.Tasks
		sources[i] = order.Source{Name: s.Plan.Source, Rows: s.Tasks.Len(), Epochs: t.epochs(), Shuffle: t.Shuffle, MaxRest: t.MaxRest, Starts: t.Start.On()}
		sources[i].Credits = sc.algorithm.KeepsState()
		if mix := sc.plan.Config.Mix; len(mix) > 0 && mix[i].Weight != nil {
			sources[i].Weight = *mix[i].Weight
		}
		if sc.inTurns {
			sources[i].Weight = 1
		}
	}
	return order.New(string(sc.plan.seed()), sources)
}

// countTasks returns the number of tasks that the job plays.
func (sc *Schedule) countTasks() (int, error) {
	n := 0
	for _, s := range sc.sources {
		if s.Tasks.Len() == 0 {
			return 0, nil // the trainer brings its rows, and an order of the other sources would leave it out unseen
		}
		n += s.Tasks.Len() * s.Plan.Config.Tasks.epochs()
	}
	if c := sc.plan.Config; len(c.Mix) > 0 && c.Tasks.Count != 0 {
		if c.Tasks.Count < 0 || c.Tasks.Count > maxTasks {
			return 0, fmt.Errorf("tasks.count: %d must be from 1 to %d", c.Tasks.Count, maxTasks)
		}
		return c.Tasks.Count, nil
	}
	if n > maxTasks {
		return 0, fmt.Errorf("tasks: all sources and epochs have %d tasks, which is more than %d: split the job", n, maxTasks)
	}
	return sc.Order().Len(), nil
}

// Tasks returns the tasks of the job in their order. A row that cannot be read has an error.
func (sc *Schedule) Tasks() iter.Seq2[rollout.Task, error] {
	return func(yield func(rollout.Task, error) bool) {
		o := sc.Order()
		for range sc.Planned {
			p := o.Next()
			if !yield(sc.sources[p.Source].task(p.Row, p.Epoch)) {
				return
			}
		}
	}
}

// mostRollouts returns the number of rollouts of the whole job, which limits how many Python workers are started. The
// result is 0 if a search, a trainer or a coordinator decides that number.
func (sc *Schedule) mostRollouts() int {
	if _, isBatch := sc.plan.Mode.(Batch); !isBatch {
		return 0
	}
	return sc.Planned * sc.algorithm.Strategy.Rollouts
}

// unreachedTasksWarning returns a warning if a mixture ends before it has played all tasks of its sources. Otherwise
// the result is empty.
func (sc *Schedule) unreachedTasksWarning() string {
	if c := sc.plan.Config; len(c.Mix) == 0 || c.Tasks.Count > 0 || sc.Planned == 0 {
		return ""
	}
	var short []string
	for i, n := range sc.Order().Shares(sc.Planned) {
		if s := sc.sources[i]; n < s.Tasks.Len() {
			short = append(short, fmt.Sprintf("%d of the %d tasks of %s", n, s.Tasks.Len(), s.Plan.Source))
		}
	}
	if short == nil {
		return ""
	}
	return "the mixture ends when its first source has no task left, so it runs " + strings.Join(short, " and ") +
		sc.plan.worded(". For more, give the whole job tasks.count; see `focus help mix-shares`")
}

// unusedMaxRest returns a warning if the job sets tasks.max_rest, and no task can ever be left out for zero variance.
// Otherwise the result is empty.
func (sc *Schedule) unusedMaxRest() string {
	o := sc.Order()
	if !o.Remembers() {
		return ""
	}
	if KindOf(&sc.plan.registry.Estimators, sc.plan.Config.Credit).ForCritic {
		return "tasks.max_rest has no effect, because a critic learns from every group: remove it"
	}
	if sc.algorithm.Strategy.Rollouts == 1 {
		return "tasks.max_rest has no effect, because a single rollout always has zero variance: " + sc.plan.worded("raise search.size to 2 or more")
	}
	for i, n := range o.Shares(sc.Planned) {
		if s := sc.sources[i]; s.Plan.Config.Tasks.MaxRest > 0 && n > s.Tasks.Len() {
			return ""
		}
	}
	return "tasks.max_rest has no effect, because no task of the job comes twice: " + sc.plan.worded("add tasks.epochs")
}
