package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"

	contexts "focus/context"
	"focus/internal/fault/blame"
	"focus/internal/turn/branchdata"
	"focus/policy"
	"focus/rollout"
)

// step carries out what [next] decides, until a rollout has one more turn, has been folded or has ended. It changes the
// state in place: a State is large, and each copy would stay on the stack of a rollout while it waits.
type step struct {
	situation
	agent *Agent
	state *rollout.State
	// prompt is the next prompt, unless a context manager folds first. It ends with the part of the reply
	// that exists already.
	prompt policy.Prompt
	reply  openReply
	// compactors are the context managers that may fold in this step, in the same order as the candidates.
	compactors []compactor
	// instructions are the caller's instructions for the notes of a manual compaction.
	instructions string
	// reason says why the current compaction was started.
	reason contexts.Reason
}

// newStep returns the next step of a rollout, with its budget. Its prompt is not rendered yet.
func (a *Agent) newStep(s *rollout.State, d replyKind) *step {
	st := &step{agent: a, state: s}
	st.budget = a.cfg.budgetOf(s)
	st.wanted = d
	st.begun = len(s.Given)+s.Len() > 0
	st.open = a.heldSegment(s) != nil
	st.answerIgnored = a.envCan.IgnoresFinalAnswer
	return st
}

// step advances a rollout until it has one more turn, has been folded or has ended.
func (a *Agent) step(ctx context.Context, s *rollout.State, d replyKind) (err error) {
	// The policy and the environment name themselves. All else that a step calls is the context manager's.
	defer blame.InManager.Catch(&err)
	st := a.newStep(s, d)
	if why := st.exhausted(); why != "" {
		// The rollout ends without rendering a prompt that would never be sent.
		return a.end(ctx, s, why, nil)
	}
	if st.oversized() {
		return st.endContextFull(ctx, fmt.Errorf("the prompt has far more tokens than the model's window of %d", a.can.Window))
	}
	if err := st.prepare(); err != nil {
		return st.endIfRefused(ctx, err)
	}
	return st.run(ctx, st.takeTurn)
}

// run carries out the decisions of [next] until the step is over. reply samples the policy's reply, or returns
// [policy.ErrContextFull].
func (st *step) run(ctx context.Context, reply func(context.Context) error) error {
	st.findCandidates()
	var refusal error
	for {
		switch d := next(&st.situation); d.action {
		case sample, continueReply, askForAnswer:
			err := reply(ctx)
			if !errors.Is(err, policy.ErrContextFull) {
				return err
			}
			refusal = err
			st.refused = true
		case fold:
			m, rewrites := &st.compactors[d.candidate], st.state.Rewrites.Len()
			failures := st.foldFailuresOf(m)
			err := st.fold(ctx, m, d.reason)
			if errors.Is(err, errOnlyAsked) {
				// The manager has asked the policy without rewriting. That has changed the budget, so a
				// new step must decide.
				err = nil
			}
			if err == nil && st.state.Rewrites.Len() == rewrites && !st.repeatsAtOnce(m, failures) {
				st.noteQuestion(m, d)
			}
			if !errors.Is(err, contexts.ErrDeclined) {
				return err
			}
			st.pass(d)
		case end:
			if d.stop == rollout.StopContextFull {
				return st.endContextFull(ctx, refusal)
			}
			return st.agent.end(ctx, st.state, d.stop, nil)
		}
	}
}

// findCandidates lists the context managers that may still fold before the next request. Between two requests they act
// in order, and each only once unless it asks for more.
func (st *step) findCandidates() {
	first := nextPosition(st.state)
	st.folded = first > 0 && st.state.Len() > 0
	calls := chainOf(st.state)
	if calls.isOpen() {
		first = calls.position
	}
	st.compactors = st.agent.manager.compactors
	for len(st.compactors) > 0 && st.compactors[0].position < first {
		st.compactors = st.compactors[1:]
	}
	st.again = calls.isOpen() && len(st.compactors) > 0 && st.compactors[0].position == calls.position
	for _, m := range st.compactors {
		c := candidate{foldRules: m.foldRules}
		if m.can.MaxNotesTokens != nil && st.tokens.limit > 0 {
			c.notes = m.can.MaxNotesTokens(st.agent)
		}
		if q, ok := branchdata.Get[lastQuestions](st.state)[m.position]; ok && q.after == taskTurns(st.state) {
			c.passed, c.passedFull = true, q.full
		}
		for r := range st.state.Rewrites.Backward() {
			if r.Manager == m.position {
				c.tokensAfterRewrite = r.After
				break
			}
		}
		st.candidates = append(st.candidates, c)
	}
}

// lastQuestion records when a context manager last asked the policy and then changed nothing. after counts the turns of
// the task until then, and full says that the context was full.
type lastQuestion struct {
	after int
	full  bool
}

// lastQuestions has, for each context manager by its position, the last question after which it changed nothing.
type lastQuestions map[int]lastQuestion

// noteQuestion records that a context manager has asked the policy and changed nothing, so that it is not offered the
// same fold again. Its trigger would still fire, so it could ask for ever.
func (st *step) noteQuestion(m *compactor, d decision) {
	all := lastQuestions{}
	maps.Copy(all, branchdata.Get[lastQuestions](st.state))
	// In a chain of repeated calls, it may be the first call that was offered the fold of a full context.
	full := d.full || st.candidates[d.candidate].passedFull
	all[m.position] = lastQuestion{taskTurns(st.state), full}
	*st.state = branchdata.With(st.state, all)
}

func taskTurns(s *rollout.State) int { return len(s.Given) + s.TurnsTaken() }

// nextPosition returns the position of the first context manager that may still fold before the next reply. It follows
// the manager that has compacted since the last turn of the task, and is 0 if none has.
func nextPosition(s *rollout.State) int {
	n := s.Rewrites.Len()
	if n == 0 {
		return 0
	}
	last := s.Rewrites.At(n - 1)
	turns := len(s.Given) + s.Len()
	for t := range s.Backward() {
		if t.Tag != rollout.TagFold {
			break
		}
		// Turns of folds at the end of the log do not count: a later manager can have asked the policy, and then
		// changed nothing.
		turns--
	}
	if last.Manager == rollout.ByModel || last.At < turns {
		return 0
	}
	return last.Manager + 1
}

// endIfRefused ends the rollout if err says that the chat template cannot render the conversation. The policy's own
// text may be the reason, so this is not an infrastructure failure. It returns any other error unchanged.
func (st *step) endIfRefused(ctx context.Context, err error) error {
	bad, ok := errors.AsType[*policy.TemplateError](err)
	// A chat template that cannot show pictures is a fault of the job, which no reply could avoid. So its error is
	// returned, and gives no reward.
	if !ok || errors.Is(err, policy.ErrNoPictures) {
		return err
	}
	return st.agent.end(ctx, st.state, rollout.StopRefused, &rollout.Failure{Class: rollout.FailureTask, Cause: bad.Cause(), Detail: err.Error()})
}

// endContextFull ends a rollout whose prompt leaves no room in the window.
func (st *step) endContextFull(ctx context.Context, err error) error {
	if st.state.Len() == 0 && st.agent.cfg.tag == rollout.TagTask {
		if st.window.left() < 1 {
			err = fmt.Errorf("the prompt has %d tokens, and the model's window is %d", st.window.used, st.window.limit)
		}
		err = fmt.Errorf("%w: shorten the prompt, or leave such rows out with tasks.max_prompt_tokens or tasks.skip_bad_rows", err)
	}
	return st.agent.end(ctx, st.state, rollout.StopContextFull, &rollout.Failure{Class: rollout.FailureTask, Cause: "context_full", Detail: err.Error()})
}
