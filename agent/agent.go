package agent

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	contexts "focus/context"
	"focus/env"
	"focus/internal/kvslot"
	"focus/policy"
	"focus/rollout"
)

// Start resets the environment for a task and returns the first state of a
// rollout. It generates nothing.
func (a *Agent) Start(ctx context.Context, task rollout.Task, branch string) (rollout.State, error) {
	a, err := a.ForTask(&task)
	if err != nil {
		return rollout.State{}, err
	}
	start, err := a.reset(ctx, task)
	if err != nil {
		return rollout.State{}, fmt.Errorf("reset task %s: %w", task.ID, err)
	}
	s := rollout.NewState(task, start.Messages, start.Session.State, start.Session.Workspace)
	s.Branch = branch
	if m, ok := a.cfg.Context.(contexts.Initializer); ok {
		if s, err = m.Initialize(ctx, s, a); err != nil {
			_ = start.Session.Close()
			return rollout.State{}, &SetupError{Task: task.ID, Err: err}
		}
		s = s.WithTurn() // messages that the manager has added are no part of the episode
	}
	return s, nil
}

// Run plays from s to the end of the rollout. When it returns an error, the
// state is the last good one.
func (a *Agent) Run(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	ctx, held := kvslot.Begin(ctx)
	defer held.End()
	for !s.Done() {
		next, err := a.Advance(ctx, s)
		if err != nil {
			return s, err
		}
		s = next
	}
	return s, nil
}

// Advance makes the next step of s. When no steps are left, it asks for the
// final answer or ends the rollout. It returns s when the rollout has ended.
func (a *Agent) Advance(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	err = a.advance(ctx, &s)
	return s, err
}

// advance and the functions below it change the state in place. A State is large, and each copy
// would stay on the stack of a rollout while it waits.
func (a *Agent) advance(ctx context.Context, s *rollout.State) error {
	switch {
	case ended(s):
		return nil
	case a.hasSteps(s):
		return a.step(ctx, s)
	case *a.cfg.FinalAnswer:
		return a.finalStep(ctx, s)
	}
	return a.end(ctx, s, rollout.StopMaxSteps, nil)
}

// ended is s.Done without a copy of s on the stack of the caller.
//
//go:noinline
func ended(s *rollout.State) bool { return s.Done() }

// hasSteps reports whether the budget has a step left. The first test walks no turns.
//
//go:noinline
func (a *Agent) hasSteps(s *rollout.State) bool {
	return len(s.Given)+s.Compactions+s.Len()-s.FreeSteps < a.cfg.MaxSteps || a.steps(s) < a.cfg.MaxSteps
}

// steps is how many steps of the budget are spent. The turns of a derived agent
// have another tag than those of the task.
func (a *Agent) steps(s *rollout.State) int {
	return len(s.Given) + s.Compactions + s.Tagged(a.cfg.tag) - s.FreeSteps
}

// Step generates one reply or segment and applies it, or compacts the context instead.
func (a *Agent) Step(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	err = a.step(ctx, &s)
	return s, err
}

func (a *Agent) step(ctx context.Context, s *rollout.State) error {
	if s.Done() {
		return fmt.Errorf("step task %s, branch %q: the rollout has ended", s.Task.ID, s.Branch)
	}
	if open := a.openSegment(s); open != nil {
		return a.continueReply(ctx, s, open, false)
	}
	if a.oversized(s) {
		return a.endOversized(ctx, s)
	}
	p, err := a.prepare(s, a.ToolsOf(s.Task))
	if err != nil {
		return a.endIfRefused(ctx, s, err)
	}
	if err := a.compactIfDue(ctx, s, &p, false); !errors.Is(err, contexts.ErrDeclined) {
		return err
	}
	err = a.decide(ctx, s, p, false)
	if errors.Is(err, policy.ErrContextFull) {
		return a.overflow(ctx, s, &p, err)
	}
	return err
}

// Finish tells the policy to answer now. Its reply ends the rollout.
func (a *Agent) Finish(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	if s.Done() {
		return s, fmt.Errorf("finish task %s, branch %q: the rollout has ended", s.Task.ID, s.Branch)
	}
	// A reply that is under way was not asked for as the answer.
	for a.openSegment(&s) != nil && a.hasSteps(&s) {
		if err := a.step(ctx, &s); err != nil {
			return s, err
		}
	}
	for !s.Done() {
		if err := a.finalStep(ctx, &s); err != nil {
			return s, err
		}
	}
	return s, nil
}

// finalStep samples the final answer or a segment of it, or makes room for it.
func (a *Agent) finalStep(ctx context.Context, s *rollout.State) error {
	compactions := s.Compactions
	if err := a.finalTurn(ctx, s); err != nil {
		return a.endIfRefused(ctx, s, err)
	}
	if s.Done() || s.Compactions > compactions || a.openSegment(s) != nil {
		return nil
	}
	return a.end(ctx, s, rollout.StopMaxSteps, nil)
}

// finalTurn sends the final instruction and applies the reply. After an error s has not changed.
func (a *Agent) finalTurn(ctx context.Context, s *rollout.State) error {
	if open := a.openSegment(s); open != nil {
		return a.continueReply(ctx, s, open, true)
	}
	if a.Room(s.Generated()) < 1 {
		return a.end(ctx, s, rollout.StopMaxTokens, nil) // without an instruction that the policy never saw
	}
	told := a.withFinalInstruction(*s)
	p, err := a.prepare(&told, a.ToolsOf(s.Task))
	if err != nil {
		return err
	}
	if err := a.compactIfDue(ctx, s, &p, true); !errors.Is(err, contexts.ErrDeclined) {
		return err
	}
	told = a.withFinalInstruction(*s) // a manager that has changed no message can have changed its data
	err = a.decide(ctx, &told, p, true)
	if errors.Is(err, policy.ErrContextFull) {
		return a.overflow(ctx, s, &p, err)
	}
	if err == nil {
		*s = told
	}
	return err
}

// withFinalInstruction appends the message that tells the policy to answer now.
func (a *Agent) withFinalInstruction(s rollout.State) rollout.State {
	return s.WithMessages(rollout.User(a.cfg.FinalInstruction))
}

// Next returns the next prompt of s. It does not know whether the context will
// be compacted first.
func (a *Agent) Next(s rollout.State) (policy.Prompt, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return policy.Prompt{}, err
	}
	if open := a.openSegment(&s); open != nil {
		return a.promptInReply(&s, open)
	}
	if a.steps(&s) >= a.cfg.MaxSteps && *a.cfg.FinalAnswer {
		s = a.withFinalInstruction(s)
	}
	return a.prepare(&s, a.ToolsOf(s.Task))
}

// prepare gets the prompt from the context manager.
func (a *Agent) prepare(s *rollout.State, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if s.Len() == 0 && s.Given != nil {
		s = new(s.WithTurn(s.Given...)) // the prompt continues their ids
	}
	p, err := a.cfg.Context.Prepare(*s, a, tools)
	if err == nil && a.can.CheckPictures == nil && !p.Tokens.HasPictures() {
		err = refusePictures(s)
	}
	if err == nil && a.prefills(s) {
		p, err = a.withPrefill(s, p)
	}
	if err != nil {
		return p, fmt.Errorf("prepare turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
	}
	return p, nil
}

// endIfRefused ends the rollout if err says that the chat template cannot render
// the conversation. The policy's own text may be the reason, so this is not an
// infrastructure failure. It returns any other error unchanged.
func (a *Agent) endIfRefused(ctx context.Context, s *rollout.State, err error) error {
	bad, ok := errors.AsType[*policy.TemplateError](err)
	// A template without pictures is a fault of the job, which no reply could avoid.
	if !ok || errors.Is(err, policy.ErrNoPictures) {
		return err
	}
	return a.end(ctx, s, rollout.StopRefused, &rollout.Failure{Class: rollout.FailureTask, Cause: bad.Cause(), Detail: err.Error()})
}

// decide generates a reply and sends it to the environment. It returns
// policy.ErrContextFull when the window has no room for a reply.
func (a *Agent) decide(ctx context.Context, s *rollout.State, p policy.Prompt, ending contexts.Ending) error {
	taken, err := a.take(ctx, &s.Task, s.Branch, a.request(s, &p, ending))
	if errors.Is(err, ErrNoTokens) {
		return a.end(ctx, s, rollout.StopMaxTokens, nil)
	}
	if err != nil {
		return err
	}
	if taken.PictureToken {
		return a.endWithReply(ctx, s, &p, taken)
	}
	if a.segments != nil && taken.Action.Kind() == rollout.ActionTokenChunk {
		a.appendSegment(s, taken)
		return nil
	}
	return a.apply(ctx, s, p, taken, ending)
}

// request asks for the next turn of s.
func (a *Agent) request(s *rollout.State, p *policy.Prompt, ending contexts.Ending) *Request {
	r := &Request{Place: strconv.Itoa(s.Len()), Prompt: *p, Tools: a.ToolsOf(s.Task), Before: s.Backward(), ending: ending}
	// The stop string is the model's own text, and environments look for it, as for "</search>".
	r.Stop = a.cfg.Stop
	r.KeepStop = true
	if a.cfg.MaxRolloutTokens > 0 {
		r.Spent = s.Generated()
	}
	r.segments = a.segments
	r.open = a.openSegment(s)
	if p.Exact {
		r.begun = new(s.Messages.At(s.Messages.Len() - 1))
	}
	if p.Exact && a.segments == nil && a.limitsWholeReplies() {
		r.inChunks = sampledInChunks(s)
	}
	if r.open != nil {
		r.MaxTokens = a.cfg.MaxTokens - sampledUpTo(r.open)
		if wasRewritten(s, r.open) {
			r.shown = r.begun
			r.begun = r.open.Reply
		}
	}
	return r
}

// end ends a rollout for a reason of the agent and gets its score. If the
// rollout has no turn yet, the policy cannot be the reason, so the rollout
// counts as failed.
func (a *Agent) end(ctx context.Context, s *rollout.State, why rollout.StopReason, f *rollout.Failure) error {
	if s.Len() == 0 {
		failed := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: string(why), Detail: "the rollout ended before its first turn: " + why.Sentence()}
		if f != nil {
			failed.Detail = f.Detail
		}
		if why == rollout.StopRefused {
			failed.Class = rollout.FailureTask // the template refuses the task's own messages
		}
		*s = s.Ended(rollout.StopFailed, failed)
		return nil
	}
	if err := a.score(ctx, s); err != nil {
		return fmt.Errorf("score task %s, branch %q: %w", s.Task.ID, s.Branch, err)
	}
	a.finalizeSegments(s)
	a.finalizeOpenReply(s)
	*s = s.Ended(why, f)
	a.MarkCut(s)
	return nil
}

// sessionName returns [rollout.Transition].Session for the state of an environment. The last turn may not
// have it, because the model can spend its last tokens on a tool of the context manager.
func sessionName(state any) string {
	if named, ok := state.(interface{ SessionName() string }); ok {
		return named.SessionName()
	}
	return ""
}

// score gets the environment's score for a rollout that has no answer. An
// environment without a Score function gets an empty reply to Finish.
func (a *Agent) score(ctx context.Context, s *rollout.State) error {
	session := env.Session{State: s.Env, Workspace: s.Workspace}
	if a.envCan.Score != nil {
		outcome, err := a.envCan.Score(ctx, session)
		if err != nil {
			return err
		}
		tr := &rollout.Transition{Done: true, Outcome: outcome, Session: sessionName(s.Env)}
		if a.envCan.MistakeTurn != nil {
			tr.MistakeTurn = a.envCan.MistakeTurn(ctx, session)
		}
		if a.envCan.Metrics != nil {
			tr.Metrics = a.envCan.Metrics(ctx, session)
		}
		if a.envCan.ScoreFailure != nil {
			tr.Failure = a.envCan.ScoreFailure(ctx, session)
			tr.Broke = tr.Failure != nil
		}
		if err := checkRewards(tr); err != nil {
			return err
		}
		s.Settled = tr
		return nil
	}
	session, tr, err := a.cfg.Env.Finish(ctx, session, rollout.Invalid{Status: rollout.ParseNone})
	if err != nil {
		return err
	}
	if err := checkRewards(tr); err != nil {
		return err
	}
	s.Env, s.Workspace, s.Settled = session.State, session.Workspace, tr
	return nil
}
