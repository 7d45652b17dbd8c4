package engine

import (
	"slices"

	"focus/env/reward"
	"focus/internal/batch/facts"
	"focus/internal/turn/scoring"
	"focus/rollout"
	"focus/search"
)

// This file has the rules for None. None means that a reward does not apply to a task. If that task gets numbers too,
// the code has more likely forgotten to return 0, and the wrong replies would escape their loss.

const (
	noneBesideNumbers = "it gives numbers to other rollouts of this task, and None means that it does not apply to the task. Return a number for each reply"
	noneAlone         = "a group has one rollout, so nothing tells a forgotten `return 0` from a task that it does not apply to"
)

// Applied says whether a reward has applied to the rollouts of a group, so that the job can compare the groups of a task.
// There is one for each reward whose None can stop the job, and one for such an environment.
type Applied struct {
	// Subject names the code, as in "the reward score". Section is as in [BrokenError].
	Subject, Section string
	HasNumber        bool
	// None describes a rollout that got None, or is nil.
	None *BrokenError
	// IsAlone says that the group has one rollout, and that nothing else scores it.
	IsAlone bool
}

// AcrossGroups returns the error for a task that got None in one group, and numbers in another. reply is the one that
// got None, or empty.
func (a Applied) AcrossGroups(task rollout.Task, reply string) *BrokenError {
	// A group with only None looks like a task that the reward does not apply to, so `on_error: zero` leaves it alone.
	return &BrokenError{What: a.Subject + " gave None", Detail: noneBesideNumbers, Task: facts.DescribeTask(task), Reply: reply, Section: a.Section, OnlySkip: true}
}

// scoreGiver is a reward of a source, or its environment if that gives the rewards.
type scoreGiver struct {
	subject, section, onError string
	// part is the index of the reward, or ofEnvironment.
	part int
}

const ofEnvironment = -1

// scoreGivers lists the code whose values add up to the rewards of a source. A script of TRL is left out, because its
// trainer lets a function return None for any completion.
func (s *Source) scoreGivers() (all []scoreGiver) {
	for i, r := range s.Rewards {
		if r.Weight != 0 && !r.OfScript {
			all = append(all, scoreGiver{"the reward " + r.Name, r.Section, r.OnError, i})
		}
	}
	if !s.Judged() && s.EnvSection != "" {
		all = append(all, scoreGiver{"the environment", s.EnvSection, s.EnvOnError, ofEnvironment})
	}
	return all
}

// gave reports whether a rollout has got a number from g, or None. Neither holds if g was not asked or has broken.
func (s *Source) gave(g scoreGiver, end *rollout.State) (number, none bool) {
	if !end.Done() || !end.Reason().Scored() || end.Stop == rollout.StopLot || end.BrokenEnd() != nil {
		return false, false
	}
	// None for agents says that they are not trained.
	hasAgents := end.Settled != nil && end.Settled.Agents != nil
	_, scored := end.Reward()
	if g.part == ofEnvironment {
		return scored, !scored && !hasAgents && !s.EnvDrops
	}
	if g.part >= len(end.Parts) || end.Parts[g.part].Failure != nil {
		return false, false
	}
	p := end.Parts[g.part]
	// An environment need not score a rollout that a limit has ended, as long as another reward does.
	isExcused := s.Rewards[g.part].IsOutcome && (s.EnvDrops || scored && end.Reason().Truncated())
	return p.Value != nil, p.Value == nil && p.Agents == nil && !isExcused
}

// decidesAlone reports whether g is all that scores the rollouts of a source.
func (s *Source) decidesAlone(g scoreGiver) bool {
	if g.part == ofEnvironment {
		return s.EnvScores && s.Teacher == nil
	}
	return len(s.scoreGivers()) == 1 && !slices.ContainsFunc(s.Rewards, func(r Reward) bool { return r.OfScript })
}

// appliedIn returns what each reward without on_error has given to the rollouts of a scored tree.
func (e *engine) appliedIn(s *source, t *search.Tree) (all []Applied) {
	for _, g := range s.scoreGivers() {
		if g.onError != "" {
			continue
		}
		a := Applied{Subject: g.subject, Section: g.section, IsAlone: e.Strategy.Rollouts == 1 && s.decidesAlone(g)}
		detail := noneBesideNumbers
		if a.IsAlone {
			detail = noneAlone
		}
		for n := range t.Nodes() {
			number, none := s.gave(g, &n.State)
			a.HasNumber = a.HasNumber || number
			if none && a.None == nil {
				a.None = brokenAt(&n.State, g.subject+" gave None", g.section, withReason(detail, &n.State))
			}
		}
		all = append(all, a)
	}
	return all
}

// withReason puts the error with which an environment has ended a rollout, if there is one, in the place of detail.
func withReason(detail string, end *rollout.State) string {
	if f := facts.RewardFailure(*end); f != nil && !end.Judged() {
		return f.Detail
	}
	return detail
}

// zeroNonesInTree applies `on_error: zero` to each None that would otherwise stop the job.
func (e *engine) zeroNonesInTree(s *source, t *search.Tree) {
	for _, g := range s.scoreGivers() {
		if g.onError != scoring.OnErrorZero {
			continue
		}
		applies := e.Strategy.Rollouts == 1 && s.decidesAlone(g)
		for n := range t.Nodes() {
			number, _ := s.gave(g, &n.State)
			applies = applies || number
		}
		if !applies {
			continue
		}
		for n := range t.Nodes() {
			s.zeroNone(g, &n.State)
		}
	}
}

// zeroNones applies `on_error: zero` to a rollout whose reward a search reads at once. That search cannot wait to see
// whether the task gets numbers too, so each None becomes 0.
func (s *source) zeroNones(end *rollout.State) {
	for _, g := range s.scoreGivers() {
		if g.onError == scoring.OnErrorZero {
			s.zeroNone(g, end)
		}
	}
}

func (s *source) zeroNone(g scoreGiver, end *rollout.State) {
	if _, none := s.gave(g, end); !none {
		return
	}
	f := &rollout.Failure{Class: rollout.FailureTask, Cause: reward.CauseNotANumber, Detail: g.subject + " gave None"}
	if g.part == ofEnvironment {
		s.zeroEnd(end, f)
		return
	}
	end.Parts[g.part].Value = new(0.0)
	end.Parts[g.part].Failure = f
}
