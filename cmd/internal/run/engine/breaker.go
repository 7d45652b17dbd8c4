package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"focus/cmd/internal/run/tally"
	"focus/internal/blame"
	"focus/policy"
	"focus/rollout"
)

// Breaker decides when a job gives up, and holds back groups with a failure until it is clear that it
// does not. If it gives up they are dropped, so that a resumed run plays them again. It does no I/O.
type Breaker[G any] struct {
	// limit is the number of failures in a row after which the job gives up; 0 or less is never.
	limit int
	// grownLimit takes its place if it is higher, once something has worked.
	grownLimit int
	// minGroups is the number of groups that those failures must come from.
	minGroups int
	Results
	// Judge counts the questions to the judge that names mistakes.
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

// NewBreaker returns the breaker of a source. before has its counts from before the run was resumed.
func NewBreaker[G any](limit GiveUp, before *tally.Tally) *Breaker[G] {
	ended := before.Finished - before.Failed
	b := &Breaker[G]{limit: limit.After, Results: Results{Plays: Streak{Good: ended}, Rewards: Streak{Good: ended - before.RewardBroke}}}
	b.Searches.Good = ended
	b.Credit.Good = ended // or a resumed run could never get past one odd group
	// With run.concurrency: 2 the default is 4, which the one group of a bad row would reach.
	if limit.IsDefault {
		b.minGroups = brokenSource
	}
	return b
}

// heldGroup is a group, with the numbers of good results after which it is written.
type heldGroup[G any] struct {
	group          G
	plays, rewards int
}

// Results say how rollouts have ended. Rewards counts only those that can have a reward.
type Results struct {
	Plays, Rewards Streak
	// Searches counts the searches of a user's code. Their rollouts can end well while each of them fails.
	Searches Streak `json:",omitzero"`
	// Credit counts the groups that the credit was asked about.
	Credit Streak `json:",omitzero"`
}

// Add appends the results of the group of a task. f is its failure, or nil.
func (r *Results) Add(task rollout.TaskID, group Results, f *rollout.Failure) {
	r.Plays.join(task, group.Plays, f)
	r.Rewards.join(task, group.Rewards, f)
	r.Searches.join(task, group.Searches, f)
	r.Credit.join(task, group.Credit, f)
}

// Streak counts the good results, and the failures since the last one.
type Streak struct {
	Good, Failed int
	// LeftOut counts the rollouts of bad tasks, which are neither.
	LeftOut int `json:",omitempty"`
	// Refused counts the rollouts with a refused request, which are neither too.
	Refused Refusals `json:",omitzero"`
	// Mixed is [GaveUpError].Mixed.
	Mixed bool `json:",omitempty"`
	last  *rollout.Failure
	// groups has the keys of the first tasks that the failures come from.
	groups []rollout.TaskID
}

// succeed counts good results, which end the failures in a row.
func (s *Streak) succeed(count int) {
	s.Good += count
	s.Failed = 0
	s.groups = nil
	s.Mixed = false
}

// fail counts failures of a task.
func (s *Streak) fail(task rollout.TaskID, count int, f *rollout.Failure) {
	if s.Failed > 0 && blame.ResumeAfter(f) != blame.ResumeAfter(s.last) {
		s.Mixed = true
	}
	s.Failed += count
	s.last = f
	if len(s.groups) < brokenSource && !slices.Contains(s.groups, task) {
		s.groups = append(s.groups, task)
	}
}

// gaveUp returns the error for the failures in a row.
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

// add counts a result of a task; f is nil for a good one.
func (s *Streak) add(task rollout.TaskID, f *rollout.Failure) {
	if f == nil {
		s.succeed(1)
		return
	}
	// A published set can have hundreds of tasks in a row whose reference fails. They fail long before the first
	// good rollout ends, and no server is gone.
	if f.Cause == blame.CauseBadTask {
		s.LeftOut++
		s.last = cmp.Or(s.last, f)
		return
	}
	if f.Cause == tally.RefusedRequest {
		s.Refused.add(Refusals{Count: 1, First: f.Detail})
		return
	}
	s.fail(task, 1, f)
}

// Hold holds back a group with a failure until margin more results are good. When a server goes down, the
// rollouts that play at this moment can still end well.
func (b *Breaker[G]) Hold(g G, margin int) {
	b.held = append(b.held, heldGroup[G]{g, b.Plays.Good + margin, b.Rewards.Good + margin})
}

// Due takes out the groups that have waited long enough.
func (b *Breaker[G]) Due() (out []G) {
	for len(b.held) > 0 && b.isDue(b.held[0]) {
		out = append(out, b.held[0].group)
		b.held = b.held[1:]
	}
	return out
}

func (b *Breaker[G]) isDue(h heldGroup[G]) bool {
	if b.limit <= 0 {
		return true // the job never gives up, so there is nothing to wait for
	}
	// Rollouts go on ending well while their judge fails, so they do not show that it works.
	return h.plays <= b.Plays.Good && h.rewards <= b.Rewards.Good && b.Judge.Failed == 0 && b.Searches.Failed == 0 && b.Credit.Failed == 0
}

// brokenJudge is how many failed questions in a row are taken for a fault of the judge, and not of their rollouts.
const brokenJudge = 3

// brokenCredit is the same for groups and the user's estimator.
const brokenCredit = 16

// All takes out all groups.
func (b *Breaker[G]) All() (out []G) {
	for _, h := range b.held {
		out = append(out, h.group)
	}
	b.held = nil
	return out
}

// maxLeftOut is how many rollouts of bad tasks stop a source that has no good one. With endless epochs it would
// never come to rest, and its groups would be held back until the memory is full.
const maxLeftOut = 10_000

// Cover raises the limit to twice a number of rollouts in flight, because one short fault can fail them all.
func (b *Breaker[G]) Cover(inFlight int) { b.grownLimit = max(b.grownLimit, 2*inFlight) }

// Tripped returns an error after too many failures in a row.
func (b *Breaker[G]) Tripped() error {
	for _, s := range []Streak{b.Plays, b.Rewards, b.Judge, b.Searches} {
		limit := b.limit
		if s.Good > 0 { // otherwise the job itself is broken, and more failures would only cost time
			limit = max(limit, b.grownLimit)
		}
		if b.limit > 0 && s.Failed >= limit && (len(s.groups) >= b.minGroups || isOfServer(s.last)) {
			return s.gaveUp()
		}
	}
	if s := b.Credit; b.limit > 0 && s.Failed >= brokenCredit {
		return &GaveUpError{Last: s.last}
	}
	if s := b.Plays; b.limit > 0 && s.LeftOut >= maxLeftOut && s.Good == 0 {
		return &GaveUpError{Last: s.last}
	}
	return nil
}

// isOfServer reports whether the model's server has failed, which is no sign of a bad row. Each further rollout of
// a large group would wait for it.
func isOfServer(f *rollout.Failure) bool {
	_, request := errors.AsType[*policy.Error](f)
	return request && blame.Of(f) != blame.Refused
}

// brokenSource is how many groups without a good result are taken for a fault of their source, and not of their rows.
const brokenSource = 4

// AtRest decides whether the job gives up while nothing plays but more tasks can come, as between two batches.
func (b *Breaker[G]) AtRest() error {
	// A batch can have just one task of a small source. If its row is bad, the next task takes its place.
	if b.Groups >= brokenSource {
		if err := b.nothingWorks(); err != nil {
			return err
		}
	}
	// A judge can refuse all rollouts of one row, as for its content. A second group shows that the judge is at fault.
	return b.brokenSetup(2)
}

// brokenSetup returns an error for the failures that no row explains: those of the program's requests, and those
// of the judge if they come from so many groups.
func (b *Breaker[G]) brokenSetup(groups int) error {
	if s := b.Plays; s.Refused.Count > 0 && s.Good == 0 {
		return s.Refused.gaveUp()
	}
	if s := b.Judge; b.limit > 0 && s.Failed >= brokenJudge && len(s.groups) >= groups {
		return &GaveUpError{Last: s.last}
	}
	return nil
}

// nothingWorks returns an error if all rollouts have failed or were left out, or if all rewards, searches or credits have failed.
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
	// A user's search does not tell its size. One bad last task must not keep its job from ever ending.
	oneBadTask := rolloutsOfATask == 0 && len(s.groups) == 1 && !isOfServer(s.last)
	if b.limit > 0 && s.Failed > max(1, rolloutsOfATask) && !oneBadTask {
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
	// Refused is the number of rollouts with a refused request, if they are the reason.
	Refused int
	Last    *rollout.Failure
	// Mixed says that a resume would not do the same for all those failures, so Last does not stand for them.
	Mixed bool
}

// Resume says whether it helps to resume the run.
func (e *GaveUpError) Resume() blame.Resume {
	switch {
	case e.Mixed:
		return blame.ResumeUnknown
	case e.Refused > 0:
		return blame.ResumeAfterFix // the program would send the same requests
	}
	return blame.ResumeAfter(e.Last)
}

func (e *GaveUpError) Error() string {
	if errors.Is(e.Last, policy.ErrEcho) {
		return fmt.Sprintf("stopped, because the replies of the policy cannot be trusted: %v", e.Last)
	}
	last := blame.Headline(e.Last.Error()) // a warning had the traceback of the first error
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
