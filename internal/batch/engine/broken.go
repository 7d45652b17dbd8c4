package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/env"
	"focus/env/reward"
	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/turn/scoring"
	"focus/rollout"
	"focus/search"
)

// BrokenError says that the job has stopped because the user's reward or environment gave no score for a rollout. No
// default would be right. Without a reward, a wrong reply escapes its loss. With 0, a crash can be the best move, and a
// bug can punish right replies. The group is not written.
type BrokenError struct {
	// What says which code did what, as in "the reward score broke". Detail is its error.
	What, Detail string
	// Task names the task, and Reply is the rollout's last reply in quotes. Reply is empty if it is not known.
	Task, Reply string
	// Section is the part of the job whose key on_error lets it go on, such as reward[1]. It is empty if none does.
	Section string
	// OnlySkip says that `on_error: zero` does not cover the error.
	OnlySkip bool
	// MayPass says that a service has failed, so the same job may get past the rollout next time.
	MayPass bool
}

func (e *BrokenError) Error() string {
	text := fmt.Sprintf("stopped, because %s in %s: %s", e.What, e.Task, strings.TrimSpace(e.Detail))
	if e.Reply != "" {
		text += "\nThe reply was " + e.Reply
	}
	const skip = "`on_error: skip` leaves it out of the training and of the mean reward."
	switch {
	case e.Section == "":
		return text
	case e.OnlySkip:
		return text + "\nNothing proves that such a rollout deserves 0, so `on_error: zero` does not apply. " + skip
	}
	return text + "\nFix the code, or choose what such a rollout gets: `on_error: zero` gives it 0, and " + skip
}

// IsBroken reports whether broken code has stopped a job, so that a restart would stop again.
func IsBroken(err error) bool {
	broken, ok := errors.AsType[*BrokenError](err)
	return ok && !broken.MayPass
}

// brokenAt returns the error for code that has given no score to a rollout.
func brokenAt(s *rollout.State, what, section, detail string) *BrokenError {
	return &BrokenError{What: what, Section: section, Detail: detail, Task: facts.DescribeTask(s.Task), Reply: lastReply(s)}
}

// lastReply quotes the last reply of a rollout with its calls. It is empty if there is none.
func lastReply(s *rollout.State) string {
	replies := s.Episode().Replies
	if len(replies) == 0 {
		return ""
	}
	return quotedReply(replies[len(replies)-1].Message)
}

func quotedReply(reply rollout.Message) string {
	reply = reply.Whole()
	var text strings.Builder
	text.WriteString(reply.Content)
	for _, call := range reply.ToolCalls {
		fmt.Fprintf(&text, "%s(%s)", call.Name, call.Arguments)
	}
	return facts.QuotedEnds(text.String())
}

// causesOfCode are the causes with which a user's reward itself has failed. The others are about a row, a picture or a
// Python worker that another call has ended.
var causesOfCode = []string{
	reward.CauseRaised, reward.CauseTimeLimit, reward.CauseNotANumber, reward.CauseCrashed, reward.CauseWrongLength,
	reward.CauseUnreachable, scoring.CauseAgentMissing, causeRewardPanic, "reward_unsupported",
}

// isOfCode reports whether a reward's failure lies in the user's code, and not in an outage or a neighbour.
func isOfCode(f *rollout.Failure) bool {
	if playedAgain(f) || byNeighbour(f) || scoring.IsOfBuiltIn(f) {
		return false
	}
	return f.Class == rollout.FailureTask || slices.Contains(causesOfCode, f.Cause)
}

// brokenIn returns the error for a rollout whose code has broken in a way that the job has no on_error for, or nil.
func (s *source) brokenIn(end *rollout.State) *BrokenError {
	if f := end.Failure; f != nil && end.Reason() == rollout.StopFailed {
		return s.brokenInFailed(end, f)
	}
	if tr := end.BrokenEnd(); tr != nil && tr.Failure != nil && s.EnvSection != "" && s.EnvOnError == "" {
		return brokenAt(end, "the environment broke", s.EnvSection, tr.Failure.Detail)
	}
	for i, p := range end.Parts {
		r := &s.Rewards[i]
		// A reward of weight 0 only observes, so its errors change no reward. With a value, on_error has given 0.
		if p.Failure == nil || p.Value != nil || r.Weight == 0 || r.OnError == scoring.OnErrorSkip || !isOfCode(p.Failure) {
			continue
		}
		broken := brokenAt(end, "the reward "+r.Name+" broke", r.Section, p.Failure.Detail)
		broken.OnlySkip = p.Failure.Class != rollout.FailureTask
		broken.MayPass = p.Failure.Cause == reward.CauseUnreachable
		return broken
	}
	return nil
}

// brokenInFailed is [source.brokenIn] for a rollout that has failed in each of its tries.
func (s *source) brokenInFailed(end *rollout.State, f *rollout.Failure) *BrokenError {
	if f.Cause == scoring.CauseNoReward || f.Cause == scoring.CauseAgentMissing {
		return brokenAt(end, "the agent program gave no score", "", f.Detail)
	}
	inStep, hasReply := errors.AsType[unansweredError](f)
	// Go code raises an error by returning it. The errors of tools have their own rules.
	returnedByStep := s.EnvInGo && hasReply && f.Cause == string(blame.InEnvironment) && !errors.As(f, new(*env.ToolError))
	if !blame.IsBrokenCode(f) && !returnedByStep {
		return nil
	}
	if playedAgain(f) || byNeighbour(f) || s.EnvSection == "" || s.EnvOnError == scoring.OnErrorSkip {
		return nil
	}
	broken := brokenAt(end, "the environment broke", s.EnvSection, f.Detail)
	broken.OnlySkip = true
	if hasReply {
		broken.Reply = quotedReply(inStep.Unanswered())
	}
	return broken
}

// unansweredError is the agent's error for a reply that the environment could not answer.
type unansweredError interface {
	error
	Unanswered() rollout.Message
}

// brokenInTree returns the error for which a scored tree must not be written, or nil.
func (e *engine) brokenInTree(s *source, t *search.Tree) *BrokenError {
	for n := range t.Nodes() {
		if !n.State.Done() {
			continue
		}
		if broken := s.brokenIn(&n.State); broken != nil {
			return broken
		}
	}
	for _, a := range e.appliedIn(s, t) {
		if a.None != nil && (a.HasNumber || a.IsAlone) {
			return a.None
		}
	}
	return nil
}

// stopFor ends the run for broken code. The caller drops the group.
func (e *engine) stopFor(ctx context.Context, broken *BrokenError) {
	// The signal that stops the job may have ended the user's processes too. A resumed run shows whether they are broken.
	if ctx.Err() != nil || e.stopped() {
		return
	}
	broken.Detail = secret.Of(ctx).Scrub(broken.Detail)
	e.gaveUp = cmp.Or(e.gaveUp, error(broken))
	e.cancel()
}

// dropBroken ends the run for broken code, and drops the group in which it broke.
func (e *engine) dropBroken(ctx context.Context, a *openGroup, broken *BrokenError) {
	e.stopFor(ctx, broken)
	delete(e.open, a)
	e.drop(a)
}

// zeroBrokenEnd applies the environment's `on_error: zero` to a rollout, unless the environment has done so itself.
func (s *source) zeroBrokenEnd(end *rollout.State) {
	if tr := end.BrokenEnd(); tr != nil && tr.Outcome == nil && tr.Failure != nil && s.EnvOnError == scoring.OnErrorZero {
		s.zeroEnd(end, tr.Failure)
	}
}

// zeroEnd gives a whole rollout 0 for a failure of its environment.
func (s *source) zeroEnd(end *rollout.State, f *rollout.Failure) {
	// The transitions of the turns are shared with other branches, so the 0 goes into a new one.
	settled := *cmp.Or(end.Settled, &rollout.Transition{Done: true})
	settled.Broke = true
	settled.Failure = f
	settled.Outcome = new(0.0)
	end.Settled = &settled
	s.scorer.warnings.WarnAbout(notice.ErrorScoredZero, "env "+f.Cause, "a rollout is scored 0 because of `on_error: zero`. The first error of this type: "+f.Detail)
}
