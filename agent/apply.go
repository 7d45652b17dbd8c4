package agent

import (
	"context"
	"fmt"
	"maps"
	"time"

	contexts "focus/context"
	"focus/internal/host/account"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/content"
	"focus/internal/turn/replytext"
	"focus/rollout"
)

// apply sends the action of a reply to the environment and appends the turn.
func (st *step) apply(ctx context.Context, parsed *Taken) error {
	a, s := st.agent, st.state
	t := parsed.Turn
	if err := st.chooseText(parsed); err != nil {
		return applyError(s, err)
	}
	var done contexts.Applied
	st.record(&done.Rollout, parsed)

	asked := st.askedByTools(t)
	if asked != nil {
		done.Rollout = branchdata.With(&done.Rollout, asked)
		a = a.recordingIn(asked)
	}
	started := time.Now()
	manager := account.Begin(ctx, account.Methods)
	done, err := a.cfg.Context.Apply(content.WithSampled(ctx, content.SampledOf(t, *t.Reply)), done.Rollout, parsed.Action, a, contexts.Ending(st.wantsAnswer()))
	manager.End()
	t.Timing.Apply = time.Since(started)
	if err != nil {
		return applyError(s, replyError{err, *t.Reply})
	}
	if asked != nil {
		done.Rollout = branchdata.With[*contexts.Asked](&done.Rollout, nil) // branches will share this state
		asked.Close()
		t.SubAgents = asked.SubAgents
	}
	return st.appendTurn(ctx, parsed, &done, asked)
}

// replyError is an error in answering a reply. The rollout does not get that turn, so a job takes the reply from here.
type replyError struct {
	error
	reply rollout.Message
}

func (e replyError) Unwrap() error { return e.error }

// Unanswered returns the reply.
func (e replyError) Unanswered() rollout.Message { return e.reply }

func applyError(s *rollout.State, err error) error {
	return fmt.Errorf("apply turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
}

// appendTurn moves on to the state after the environment's answer.
func (st *step) appendTurn(ctx context.Context, parsed *Taken, done *contexts.Applied, asked *contexts.Asked) error {
	a, s := st.agent, st.state
	t := parsed.Turn
	t.Transition = done.Transition
	if t.Transition == nil {
		// The context manager handled the action itself.
		t.Transition = &rollout.Transition{Action: parsed.Action, ByManager: true, Observations: answerOfManager(&done.Rollout, t)}
	}
	if t.Transition.Action == nil {
		tr := *t.Transition
		tr.Action = parsed.Action
		t.Transition = &tr
	}
	if err := checkRewards(t.Transition); err != nil {
		return fmt.Errorf("turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
	}
	a.markChangeByTool(&done.Rollout, t, s.Env)
	*s = done.Rollout.WithTurn(t)
	if err := st.appendAsked(asked, t); err != nil {
		return err
	}
	if s.ContextVersion > t.ContextVersion {
		s.Messages = rollout.List[rollout.Message]{}.Append(withoutEditedIDs(s.Messages.AppendTo(nil), s, t.ContextVersion)...)
		st.recordRewrite(rollout.Rewrite{Effect: done.Effect, Manager: rollout.ByModel, Before: t.Context.Len()})
	}
	if asked != nil {
		a.takeTools(s, asked.Turns...)
	}
	a.takeTools(s, t)
	// A chunk of a move is free, unless the game has answered it. The limit ends one that the manager never continues.
	if a.segments != nil && t.LeavesReplyOpen() && len(t.Transition.Observations) == 0 && sampledInReply(s) < st.maxTokens {
		s.FreeSteps++
	}
	countDropped(s, parsed.Dropped)
	if asked != nil && asked.HasEnded && !ended(s) {
		return a.end(ctx, s, rollout.StopPictureToken, nil)
	}
	if a.tooManyInvalid(s) {
		return a.end(ctx, s, rollout.StopParseFailures, nil)
	}
	a.MarkCut(s)
	return nil
}

// countDropped counts the ids that were sampled after a stop string. Branches share the counts of their checkpoint.
func countDropped(s *rollout.State, n int) {
	if n == 0 {
		return
	}
	counts := map[string]int{}
	maps.Copy(counts, s.Counts)
	counts[replytext.CountAfterStop] += n
	s.Counts = counts
}

// tooManyInvalid reports whether the last MaxParseFailures replies were all
// invalid.
func (a *Agent) tooManyInvalid(s *rollout.State) bool {
	limit := a.cfg.MaxParseFailures
	if limit < 0 || s.Done() {
		return false
	}
	run := 0
	for t := range s.History() {
		if t.Tag != a.cfg.tag || t.LeavesReplyOpen() {
			continue
		}
		if t.Transition == nil || t.Transition.Action.Kind() != rollout.ActionInvalid {
			break
		}
		run++
	}
	return run >= limit
}
