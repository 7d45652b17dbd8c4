package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// Breaker decides when a job gives up after failures. It holds back each group with a failure until it is
// clear that the job goes on. If the job gives up, these groups are dropped, so that a resumed run plays
// them again. It does no I/O.
type Breaker[G any] struct {
	// limit is the number of failures in a row after which the job gives up; 0 or less is never.
	limit int
	// grownLimit is a higher limit of failures in a row, for a job whose concurrency has grown. It applies only after a
	// first good result.
	grownLimit int
	// minGroups is the number of different groups that the failures in a row must come from before the job gives up.
	minGroups int
	Results
	// Judge counts the answered and the failed requests to the judge that names the turns of mistakes.
	Judge Streak
	// Groups counts the groups that have ended.
	Groups int
	held   []heldGroup[G]
}

// GiveUp says after how many failures in a row a job gives up.
type GiveUp struct {
	// After is the key run.give_up_after, and IsDefault says that the job does not set it.
	After     int
	IsDefault bool
}

// NewBreaker returns the breaker of a source.
func NewBreaker[G any](limit GiveUp, before Earlier) *Breaker[G] {
	b := &Breaker[G]{limit: limit.After, Plays: Streak{Good: before.Rollouts}, Rewards: Streak{Good: before.Rollouts - before.RewardBroke}}
	b.Searches.Good = before.Rollouts
	// Earlier groups count as good results of the estimator. Otherwise a resumed run could never get past
	// one odd group.
	b.Credit.Good = before.Rollouts
	// Under the default limit, the failures must come from several groups. With run.concurrency: 2 that limit is 4,
	// which the one group of a bad row would reach.
	if limit.IsDefault {
		b.minGroups = minBrokenGroups
	}
	return b
}

// heldGroup is a group with a failure that is held back. It is written when the counts of good rollouts and good
// rewards reach plays and rewards.
type heldGroup[G any] struct {
	group          G
	plays, rewards int
}

// Results counts the good and the failed results of rollouts, rewards, searches and the estimator. Rewards counts only
// rollouts that can have a reward.
type Results struct {
	Plays, Rewards Streak
	// Searches counts the searches that a user's code has run. They have their own count, because each search can fail
	// although all its rollouts end well.
	Searches Streak `json:",omitzero"`
	// Credit counts the groups for which the advantage estimator has worked or failed.
	Credit Streak `json:",omitzero"`
}

// Add adds the results of one task's group to the counts. f is a failure of that group, or nil.
func (r *Results) Add(task rollout.TaskID, group Results, f *rollout.Failure) {
	r.Plays.join(task, group.Plays, f)
	r.Rewards.join(task, group.Rewards, f)
	r.Searches.join(task, group.Searches, f)
	r.Credit.join(task, group.Credit, f)
}

// Streak counts the good results, and the failures since the last one.
type Streak struct {
	Good, Failed int
	// LeftOut counts the rollouts of bad tasks, such as a task whose reference solution fails. They count neither as
	// good nor as failed.
	LeftOut int `json:",omitempty"`
	// Refused counts the rollouts in which the gateway refused a request of the agent program. They count neither as
	// good nor as failed.
	Refused Refusals `json:",omitzero"`
	// Mixed says that the failures in a row differ in whether a resume helps; see [GaveUpError].Mixed.
	Mixed bool `json:",omitempty"`
	last  *rollout.Failure
	// groups has the keys of the first few tasks that the failures in a row come from.
	groups []rollout.TaskID
	// differingReplays counts those of the failures in a row whose replay gave another result.
	differingReplays int
}

// succeed counts good results, and resets the count of failures in a row.
func (s *Streak) succeed(count int) {
	s.Good += count
	s.Failed = 0
	s.groups = nil
	s.differingReplays = 0
	s.Mixed = false
}

// fail adds failed results of a task to the failures in a row.
func (s *Streak) fail(task rollout.TaskID, count int, f *rollout.Failure) {
	if s.Failed > 0 && blame.ResumeAfter(f) != blame.ResumeAfter(s.last) {
		s.Mixed = true
	}
	s.Failed += count
	s.last = f
	if f.Cause == blame.CauseReplayDiffers {
		s.differingReplays += count
	}
	if len(s.groups) < minBrokenGroups && !slices.Contains(s.groups, task) {
		s.groups = append(s.groups, task)
	}
}

// gaveUp returns the error with which a job gives up after the current failures in a row.
func (s *Streak) gaveUp() error {
	return &GaveUpError{InARow: s.Failed, Last: s.last, Mixed: s.Mixed}
}

func (s *Streak) join(task rollout.TaskID, next Streak, f *rollout.Failure) {
	s.Refused.add(next.Refused)
	if next.Good > 0 {
		s.succeed(next.Good)
	}
	if next.Failed > 0 && f != nil {
		s.fail(task, next.Failed, f)
		s.Mixed = s.Mixed || next.Mixed
	}
	if next.LeftOut > 0 && f != nil {
		s.LeftOut += next.LeftOut
		s.last = cmp.Or(s.last, f)
	}
}

// add counts one result of a task. f is its failure, or nil for a good result.
func (s *Streak) add(task rollout.TaskID, f *rollout.Failure) {
	if f == nil {
		s.succeed(1)
		return
	}
	// A bad task does not count as a failure. A published dataset can have hundreds of tasks in a row whose reference
	// solution fails. They fail long before the first good rollout ends, although no server is gone.
	if f.Cause == blame.CauseBadTask {
		s.LeftOut++
		s.last = cmp.Or(s.last, f)
		return
	}
	if f.Cause == facts.RefusedRequest {
		s.Refused.add(Refusals{Count: 1, First: f.Detail})
		return
	}
	s.fail(task, 1, f)
}

// Hold holds back a group with a failure until margin more results are good. One good result proves nothing: when a
// server goes down, the rollouts that play at that moment can still end well.
func (b *Breaker[G]) Hold(g G, margin int) {
	b.held = append(b.held, heldGroup[G]{g, b.Plays.Good + margin, b.Rewards.Good + margin})
}

// Due removes and returns the held groups that may be written, because enough good results have followed their failure.
func (b *Breaker[G]) Due() (out []G) {
	for len(b.held) > 0 && b.isDue(b.held[0]) {
		out = append(out, b.held[0].group)
		b.held = b.held[1:]
	}
	return out
}

func (b *Breaker[G]) isDue(h heldGroup[G]) bool {
	if b.limit <= 0 {
		// The job never gives up, so no group need be held back.
		return true
	}
	// A held group also waits while the judge, a user's search or the estimator is failing. Rollouts go on ending well
	// then, so they do not show that these work.
	return h.plays <= b.Plays.Good && h.rewards <= b.Rewards.Good && b.Judge.Failed == 0 && b.Searches.Failed == 0 && b.Credit.Failed == 0
}

// maxJudgeFailures is the number of failed requests in a row after which the judge of mistakes counts as broken, and not the
// rollouts that it read.
const maxJudgeFailures = 3

// maxEstimatorFailures is the number of groups in a row for which a user's estimator must fail before the job gives up.
const maxEstimatorFailures = 16

// All removes and returns all groups that are held back.
func (b *Breaker[G]) All() (out []G) {
	for _, h := range b.held {
		out = append(out, h.group)
	}
	b.held = nil
	return out
}

// maxLeftOut is the number of rollouts of bad tasks that stops a source without any good rollout. With endless epochs
// such a source would never be idle, and its groups would be held back until the memory is full.
const maxLeftOut = 10_000

// Cover raises the limit of failures in a row to twice the number of rollouts in flight, because one short fault can
// fail them all.
func (b *Breaker[G]) Cover(inFlight int) { b.grownLimit = max(b.grownLimit, 2*inFlight) }

// Tripped returns an error if the job must give up, because too many results in a row have failed.
func (b *Breaker[G]) Tripped() error {
	for _, s := range []Streak{b.Plays, b.Rewards, b.Judge, b.Searches} {
		limit := b.limit
		// The higher limit needs a good result first. Without one, the job itself is broken, and more failures would
		// only cost time.
		if s.Good > 0 {
			limit = max(limit, b.grownLimit)
		}
		if b.limit > 0 && s.Failed >= limit && (len(s.groups) >= b.minGroups || isOfServer(s.last)) {
			return s.gaveUp()
		}
	}
	if s := b.Credit; b.limit > 0 && s.Failed >= maxEstimatorFailures {
		return &GaveUpError{Last: s.last}
	}
	if s := b.Plays; b.limit > 0 && s.LeftOut >= maxLeftOut && s.Good == 0 {
		return &GaveUpError{Last: s.last}
	}
	return nil
}

// isOfServer reports whether a failure comes from the model's server, and so not from a bad row of the dataset. Each
// further rollout of a large group would wait for that server.
func isOfServer(f *rollout.Failure) bool {
	_, request := errors.AsType[*policy.Error](f)
	return request && blame.Of(f) != blame.Refused
}

// minBrokenGroups is the number of groups without a good result after which their source counts as broken,
// and not just their rows.
const minBrokenGroups = 4

// AtRest decides whether the job gives up while nothing plays but more tasks can come, as between two batches.
func (b *Breaker[G]) AtRest() error {
	// A source gives up only after several groups. A batch can have just one task of a small source, and if that row is
	// bad, the next task takes its place.
	if b.Groups >= minBrokenGroups {
		if err := b.nothingWorks(); err != nil {
			return err
		}
	}
	// A judge can refuse all rollouts of one row, as for its content. A second group shows that the judge is at fault.
	return b.brokenSetup(2)
}

// brokenSetup returns an error for failures that no row of the dataset explains. These are refused requests of an agent
// program without any good rollout, and failures of the judge in at least the given number of groups.
func (b *Breaker[G]) brokenSetup(groups int) error {
	if s := b.Plays; s.Refused.Count > 0 && s.Good == 0 {
		return s.Refused.gaveUp()
	}
	if s := b.Judge; b.limit > 0 && s.Failed >= maxJudgeFailures && len(s.groups) >= groups {
		return &GaveUpError{Last: s.last}
	}
	return nil
}

// nothingWorks returns an error if all rollouts have failed or were left out, or if all rewards, all searches or all
// calls of the estimator have failed.
func (b *Breaker[G]) nothingWorks() error {
	if s := b.Plays; s.Good == 0 && s.Failed+s.LeftOut > 0 {
		return s.gaveUp()
	}
	if s := b.Credit; s.Good == 0 && s.Failed > 0 {
		return &GaveUpError{Last: s.last}
	}
	for _, s := range []Streak{b.Rewards, b.Searches} {
		if s.Good == 0 && s.Failed > 0 {
			return s.gaveUp()
		}
	}
	return nil
}

// AtEnd decides whether the job gives up after its last task. It does if all rollouts or all rewards have
// failed, even if they were too few for Tripped. With a limit, it also does if the last failures in a row
// are more than the rollouts of one task, because then a server is gone.
func (b *Breaker[G]) AtEnd(rolloutsOfATask int) error {
	s := b.Plays
	// Failures of a single task do not count if the size of a group is unknown, as under a user's search. One bad last
	// task must not keep the job from ever ending.
	oneBadTask := rolloutsOfATask == 0 && len(s.groups) == 1 && !isOfServer(s.last)
	// A replay that differs says nothing about a server. Branches play last, so such failures can gather at the end.
	unexplained := s.Failed - s.differingReplays
	if b.limit > 0 && unexplained > max(1, rolloutsOfATask) && !oneBadTask {
		return s.gaveUp()
	}
	return cmp.Or(b.nothingWorks(), b.brokenSetup(1))
}

// GaveUpError says that the job stopped because its infrastructure kept failing. Finished
// groups are written.
type GaveUpError struct {
	// InARow is the number of failed rollouts in a row. It is 0 if one failure was enough.
	InARow int
	// Lost is the number of groups that an outage has cost, if the job went on to its last task.
	Lost int
	// Refused is the number of rollouts in which a request of the agent program was refused. It is 0 unless the job
	// stopped for that reason.
	Refused int
	Last    *rollout.Failure
	// Mixed says that the failures in a row differ in whether a resume helps, so Last does not stand for all of them.
	Mixed bool
}

// Resume says whether it helps to resume the run.
func (e *GaveUpError) Resume() blame.Resume {
	switch {
	case e.Mixed:
		return blame.ResumeUnknown
	case e.Refused > 0:
		// A resume alone does not help, because the agent program would send the same requests.
		return blame.ResumeAfterFix
	}
	return blame.ResumeAfter(e.Last)
}

func (e *GaveUpError) Error() string {
	if errors.Is(e.Last, policy.ErrEcho) {
		return fmt.Sprintf("stopped, because the replies of the policy cannot be trusted: %v", e.Last)
	}
	// Only the headline of the error is shown, because a warning has already shown the traceback of the first error.
	last := blame.Headline(e.Last.Error())
	if e.Lost > 0 {
		return fmt.Sprintf("%d of the groups lost a rollout to an outage and are not written; with run.outage_wait: -1s they are written with their failed rollouts. The last error: %s", e.Lost, last)
	}
	if e.Refused > 0 {
		return fmt.Sprintf("stopped, because focus refused a request of the program in %d of the rollouts, which have no reward; the first: %s", e.Refused, e.Last.Detail)
	}
	if e.Last.Cause == blame.CauseBadTask {
		return "stopped, because every task is left out; the first: " + last
	}
	if e.InARow == 0 {
		return "stopped: " + last
	}
	return fmt.Sprintf("gave up after %d rollouts in a row that failed or got no reward; the last error: %s", e.InARow, last)
}

func (e *GaveUpError) Unwrap() error { return e.Last }
