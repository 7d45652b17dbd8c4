package env

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/env/internal/timelimit"
	"focus/internal/fault/secret"
	"focus/internal/text/shorten"
	"focus/internal/turn/content"
	"focus/rollout"
)

// slot is one call of a turn, with its result.
type slot[S any] struct {
	call rollout.ToolCall
	// tool is nil when the call was refused.
	tool   *Tool[S]
	ran    bool
	effect Effect[S]
	// cause and text describe a failure that the model reads about.
	cause, text, detail string
	// stuck says that the handler was abandoned and may still write to the
	// workspace.
	stuck bool
	// late says that the result came within the grace. It counts, and the turn is marked.
	late bool
	// hung says that the call has reached the safety limit, which ends the rollout.
	hung bool
	// waited is the time that the call spent in a queue.
	waited time.Duration
}

func (s *slot[S]) refuse(cause, format string, args ...any) {
	s.tool, s.cause, s.text = nil, cause, fmt.Sprintf(format, args...)
}

// runCalls runs the calls of one turn. The result is the same as if they ran one
// after the other, but read-only calls next to each other may run at the same
// time.
func (e *ToolEnv[S]) runCalls(ctx context.Context, ep Episode[S], ws rollout.Workspace, tr *rollout.Transition, calls []rollout.ToolCall, p phase) (Episode[S], error) {
	slots := make([]slot[S], len(calls))
	tools := e.offered(ep.State)
	for i, c := range calls {
		slots[i].call = c
		if err := e.check(&slots[i], i, tools, p); err != nil {
			return ep, fmt.Errorf("environment %s: %w", e.cfg.Name, err)
		}
	}
	for i := 0; i < len(slots); {
		if i > 0 && e.cfg.Offer != nil {
			refuseWithdrawn(slots[i:], e.cfg.Offer(ep.State))
		}
		j := e.batch(&ep, slots, i)
		if err := e.runSlots(ctx, &ep, ws, tr, slots[i:j]); err != nil {
			return ep, err
		}
		i = j
		if tr.Done {
			break
		}
	}
	for _, s := range slots[len(tr.Observations):] {
		tr.Observations = append(tr.Observations, rollout.ToolResult(s.call, "not run: the episode has ended"))
	}
	return ep, nil
}

// runSlots runs calls that may start together, and adds their results to the episode
// and the transition.
func (e *ToolEnv[S]) runSlots(ctx context.Context, ep *Episode[S], ws rollout.Workspace, tr *rollout.Transition, slots []slot[S]) error {
	started := time.Now()
	if err := e.runBatch(ctx, *ep, ws, slots); err != nil {
		return err
	}
	if e.cfg.Limits.EpisodeTime > 0 {
		longest := slices.MaxFunc(slots, func(a, b slot[S]) int { return cmp.Compare(a.waited, b.waited) })
		ep.ToolTime += time.Since(started) - longest.waited
	}
	for i := range slots {
		e.settle(ep, tr, &slots[i])
		if m := slots[i].effect.metrics; m != nil {
			tr.Metrics = tr.Metrics.With(secret.Of(ctx).HideInMetrics(*m))
		}
	}
	if e.outOfTime(*ep) && !tr.Done {
		tr.Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: CauseTimeLimit}
		e.end(*ep, tr, rollout.StopTimeLimit)
	}
	return nil
}

// check finds the tool of call i among those of the turn, and checks the arguments. It returns an error if the schema
// cannot be compiled.
func (e *ToolEnv[S]) check(s *slot[S], i int, tools []Tool[S], p phase) error {
	s.tool = toolNamed(tools, s.call.Name)
	switch {
	case i >= e.cfg.Limits.TurnCalls:
		s.refuse(causeTooManyCalls, "at most %d calls run in one turn", e.cfg.Limits.TurnCalls)
	case s.tool == nil:
		s.refuseUnknown(tools)
	case p == finishing && !s.tool.Final:
		s.refuse(causeNotRun, "no steps are left, answer now")
	default:
		check, err := e.checkOf(s.tool)
		if err != nil {
			return err
		}
		if why := check.problem(s.call.Arguments); why != "" {
			s.refuse(CauseBadArguments, "%s: %s", s.call.Name, why)
		}
	}
	return nil
}

// batch returns the end of the calls that may start together with call i. It
// charges the budget in call order.
func (e *ToolEnv[S]) batch(ep *Episode[S], slots []slot[S], i int) int {
	for j := i; j < len(slots); j++ {
		s := &slots[j]
		if s.tool != nil && !s.tool.concurrent && j > i {
			return j
		}
		if s.tool != nil && !s.tool.Final {
			var ok bool
			if ep.Budget, ok = ep.Budget.Charge(); !ok {
				s.refuse(causeBudgetSpent, "no calls are left: %d of %d are spent", ep.Budget.Max, ep.Budget.Max)
			}
		}
		if s.tool != nil && !s.tool.concurrent {
			return j + 1
		}
	}
	return len(slots)
}

func (e *ToolEnv[S]) runBatch(ctx context.Context, ep Episode[S], ws rollout.Workspace, slots []slot[S]) error {
	if s := &slots[0]; len(slots) == 1 && s.tool != nil {
		err := e.invoke(ctx, s, Call[S]{ep.State, ws, s.call.ID}, e.callTime(ep, s.tool))
		return cmp.Or(ctx.Err(), err)
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(e.cfg.Limits.Parallel)
	for i := range slots {
		s := &slots[i]
		if s.tool == nil {
			continue
		}
		g.Go(func() error { return e.invoke(gctx, s, Call[S]{ep.State, ws, s.call.ID}, e.callTime(ep, s.tool)) })
	}
	err := g.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// callTime is the time limit of a call: that of its tool, or what is left of the
// episode's time if that is less.
func (e *ToolEnv[S]) callTime(ep Episode[S], t *Tool[S]) timelimit.Call {
	own := orDefault(t.Timeout, e.cfg.Limits.CallTime)
	if all := e.cfg.Limits.EpisodeTime; all > 0 {
		return timelimit.Call{Limit: min(orDefault(own, all), all-ep.ToolTime)}
	}
	return timelimit.Call{Limit: orDefault(own, timelimit.Safety), Unchosen: own == 0}
}

// settle adds the result of a call to the episode and the transition.
func (e *ToolEnv[S]) settle(ep *Episode[S], tr *rollout.Transition, s *slot[S]) {
	result := rollout.ToolResult(s.call, "")
	if s.cause != "" {
		result.Content = "error: " + s.text
	} else {
		ep.State = s.effect.State
		result = result.WithContentOf(s.withoutSlivers())
		tr.Reward = addPart(tr.Reward, s.effect.Reward)
		tr.Outcome = addPart(tr.Outcome, s.effect.Outcome)
	}
	// Calls settle in the order of the reply, so the first turn that is named does not depend on timing.
	tr.MistakeTurn = cmp.Or(tr.MistakeTurn, s.effect.MistakeTurn)
	result = content.MapText(result, ValidUTF8)
	if over := len(result.Content) - e.cfg.Limits.ResultBytes; over > 0 {
		result = e.cfg.Limits.CutMessage(result)
		if s.cause == "" {
			s.cause = CauseResultTooLong
			s.detail = fmt.Sprintf("%s: %d bytes over the limit", s.call.Name, over)
		}
	}
	if s.late {
		s.cause, s.detail = CauseToolTimeout, s.call.Name+" reached its time limit"
	}
	if s.ran {
		tr.ToolCalls++
	}
	if s.cause != "" && tr.Failure == nil {
		tr.Failure = visible(s.cause, firstNonEmpty(s.detail, s.text))
	}
	tr.Observations = append(tr.Observations, result)
	switch {
	case s.stuck:
		tr.Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: causeToolStuck, Detail: s.text}
		e.end(*ep, tr, rollout.StopTimeLimit)
	case s.hung && !tr.Done:
		tr.Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: CauseSafetyLimit, Detail: firstNonEmpty(s.detail, s.text)}
		e.end(*ep, tr, rollout.StopTimeLimit)
	case s.effect.Done && !tr.Done:
		tr.Done, tr.Stop = true, s.effect.Stop
		if tr.Stop == "" {
			tr.Stop = rollout.StopEnvDone
		}
	}
}

func firstNonEmpty(a, b string) string {
	if a != "" {
		return a
	}
	return b
}

func addPart(sum, part *float64) *float64 {
	if part == nil {
		return sum
	}
	v := *part
	if sum != nil {
		v += *sum
	}
	return &v
}

// bounded cuts a text that the model reads.
func (e *ToolEnv[S]) bounded(text string) string { return e.cfg.Limits.Cut(text) }

// Cut returns text as valid UTF-8. Text over ResultBytes is cut, with a note of its full
// length.
func (l Limits) Cut(text string) string {
	text = ValidUTF8(text)
	limit := orDefault(l.ResultBytes, defaultResultBytes)
	if len(text) <= limit {
		return text
	}
	kept := shorten.Prefix(text, limit)
	return fmt.Sprintf("%s\n[cut: %d of %d bytes shown]", kept, len(kept), len(text))
}
