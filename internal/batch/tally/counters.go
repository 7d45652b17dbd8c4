package tally

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"focus/internal/batch/facts"
	"focus/rollout"
)

// Counters count what happened in one group so far. They are safe for concurrent use.
type Counters struct {
	mu     sync.Mutex
	t      Tally
	source string
	// folds counts the rollouts that have each fold.
	folds map[foldPlace]int
	// cutTurns counts the rollouts that have each truncated reply. notes counts the rollouts that have each reply with
	// the notes of a fold, and refusedCalls counts the rollouts that have each reply whose tool call a fold has
	// refused.
	cutTurns, notes, refusedCalls map[*rollout.Turn]int
}

// tally returns the counts so far.
func (c *Counters) tally() (t Tally) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t.Add(&c.t)
	if c.source != "" {
		// Each line of metrics.jsonl has all sources, and would grow too long with the metrics of each.
		own := c.t
		own.Metrics = nil
		own.Seconds = Account{}
		t.source(c.source).Add(&own)
	}
	return t
}

// Step counts the turns that one step of a rollout added.
func (c *Counters) Step(added []*rollout.Turn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range added {
		c.t.Turns++
		c.t.Tokens += int64(t.Context.Len() - t.PrefixLen)
		c.t.PromptTokens += int64(t.PrefixLen)
		for _, a := range t.Attempts {
			for _, l := range a.Accepted {
				count(&c.t.Accepted, l, 1)
			}
		}
		c.t.countSubAgents(t.SubAgents)
		c.t.Limits.SubAgentCalls.count(t)
		if t.Fold != nil && t.Fold.Shortened {
			c.t.Folds.Shortened++
		}
		if isEmptyReply(t) {
			c.t.EmptyReplies++
		}
		if t.Transition == nil {
			continue
		}
		c.t.ToolCalls += int64(t.Transition.ToolCalls)
		if f := t.Transition.Failure; f != nil && !t.Transition.Broke {
			count(&c.t.Visible, f.Cause, 1)
		}
	}
}

// Scores counts the tokens of requests for scores.
func (c *Counters) Scores(tokens int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.PromptTokens += int64(tokens)
	c.t.ScoredTokens += int64(tokens)
}

// Replayed counts calls that an environment has got again.
func (c *Counters) Replayed(calls int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.ReplayedCalls += int64(calls)
}

// Failure counts one failed try by its cause.
func (c *Counters) Failure(t rollout.Task, f *rollout.Failure) {
	c.mu.Lock()
	defer c.mu.Unlock()
	count(&c.t.Failures, f.Cause, 1)
	if f.Cause == facts.RefusedRequest {
		c.t.First.Refusal = cmp.Or(c.t.First.Refusal, fmt.Sprintf("%s: %s", facts.DescribeTask(t), f.Detail))
		return
	}
	c.t.First.Failure = cmp.Or(c.t.First.Failure, fmt.Sprintf("%s: %s", facts.DescribeTask(t), f.Error()))
}

// Retry counts a rollout that is played again.
func (c *Counters) Retry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Retries++
}

// Estimates counts the values that a value model gave, and those that are missing.
func (c *Counters) Estimates(values []*float64, why map[string]int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, v := range values {
		if v == nil {
			c.t.Unvalued++
		} else {
			c.t.Valued++
		}
	}
	sum(&c.t.ValueFailures, why)
}

// Rollout counts a rollout that ended.
func (c *Counters) Rollout(s rollout.State, f *rollout.Failure) {
	if !s.Done() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Finished++
	sum(&c.t.Gateway, s.Counts)
	if s.CutReplies() > 0 {
		c.t.Cut++
	}
	if s.Truncated || s.Reason().Truncated() {
		c.t.Truncated++
	}
	c.countFolds(&s)
	c.countLoops(&s)
	c.t.RowTokens.add(rowTokensOf(&s))
	if cutInFold(s) {
		c.t.CutInFold++
		c.t.Limits.SampledAtFold += s.Generated()
	}
	count(&c.t.Stops, s.Reason(), 1)
	c.t.TaskTurns += s.TurnsTaken()
	if f != nil && !facts.Dropped(f) {
		c.t.Failed++
	}
}

// cutInFold reports whether a limit has ended a rollout in a fold or right after one.
func cutInFold(s rollout.State) bool {
	switch s.Reason() {
	case rollout.StopFoldFailed:
		// A cut reply to the task sets Truncated too. With such a reply, only the last turn tells whether the fold was cut.
		return s.Truncated && (s.CutReplies() == 0 || s.Last().Finish == rollout.FinishLength)
	case rollout.StopFoldStuck, rollout.StopContextFull:
		return s.Compactions > 0 && s.CompactedAt == s.Len()
	case rollout.StopAnswered, rollout.StopEnvDone, rollout.StopMaxSteps, rollout.StopMaxTokens, rollout.StopParseFailures,
		rollout.StopRefused, rollout.StopPictureToken, rollout.StopTimeLimit, rollout.StopProgramFailed, rollout.StopLot,
		rollout.StopCancelled, rollout.StopFailed:
		// These say nothing about the size of a fold.
	}
	return false
}

// Reward counts the reward of a rollout that can have one.
func (c *Counters) Reward(s rollout.State, solvedAbove float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range s.Parts {
		c.t.reward(p.Name, countOf(p))
	}
	c.t.countAgents(s)
	c.t.countMetrics(s)
	c.t.countHack(s)
	if v, ok := c.countFailures(s); ok {
		c.t.Scored++
		c.t.addReward(v)
		if s.Stop == rollout.StopLot {
			// Nobody knows how it would have ended, whatever its turns have earned.
			c.t.Successes.add(Successes{Above: solvedAbove, Scored: 1})
		} else {
			c.t.Successes.count(v, solvedAbove)
		}
		if v > 0 {
			c.t.Solved++
		}
	}
}

func (s *Scores) countHack(end rollout.State) {
	if hack := end.Hack(); hack != nil {
		count(&s.Hacks, hack.Name, 1)
	}
}

// countFailures counts what has kept the reward of a rollout, or a part of it, from being computed.
// It returns the reward, and false if there is none.
func (c *Counters) countFailures(s rollout.State) (float64, bool) {
	for _, p := range s.Parts {
		if f := p.Failure; f != nil {
			count(&c.t.Failures, f.Cause, 1)
			example := fmt.Sprintf("%s: %s", facts.DescribeTask(s.Task), f.Detail)
			switch {
			case p.Uncounted:
				c.t.First.Uncounted = cmp.Or(c.t.First.Uncounted, example)
			case p.Value != nil: // it has got that value from `on_error: zero`
				c.t.First.Zeroed = cmp.Or(c.t.First.Zeroed, example)
			}
		}
	}
	first := &c.t.First.Broken
	end := s.BrokenEnd()
	envBroke := end != nil && end.Failure != nil
	if envBroke {
		count(&c.t.Failures, end.Failure.Cause, 1)
		first = &c.t.First.EnvBroken
	}
	if f := facts.RewardFailure(s); f != nil {
		c.t.RewardBroke++
		if envBroke {
			c.t.EnvBroke++
		}
		*first = cmp.Or(*first, fmt.Sprintf("%s: %s", facts.DescribeTask(s.Task), f.Detail))
	}
	v, ok := s.Reward()
	if !ok {
		count(&c.t.Unscored, s.Reason(), 1)
	}
	return v, ok
}

// Totals adds up the counts of all groups of a run. It is safe for concurrent use.
type Totals struct {
	Dropped, InFlight atomic.Int64

	mu sync.Mutex
	// ended has the groups that have ended, also those from before a resume.
	ended Tally
	open  map[*Counters]bool
}

// Begin returns the counters of a new group.
func (t *Totals) Begin(source string) *Counters {
	c := &Counters{source: source}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open[c] = true
	return c
}

// End returns the counts of a group that has ended.
func (t *Totals) End(c *Counters) Tally {
	last := c.tally()
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, c)
	t.ended.Add(&last)
	return last
}

// Cancel forgets the counts of a group that is played again from its start.
func (t *Totals) Cancel(c *Counters) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, c)
}

// Add counts a group that was played on another machine.
func (t *Totals) Add(group *Tally) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended.Add(group)
}

// Tally returns the counts so far.
func (t *Totals) Tally() (sum Tally) {
	t.mu.Lock()
	defer t.mu.Unlock()
	sum.Add(&t.ended)
	for c := range t.open {
		one := c.tally()
		sum.Add(&one)
	}
	return sum
}

// TotalsFrom returns totals that go on from the counts of a resumed run.
func TotalsFrom(before Tally) *Totals {
	t := &Totals{open: map[*Counters]bool{}}
	t.ended.Add(&before)
	return t
}
