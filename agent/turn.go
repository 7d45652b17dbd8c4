package agent

import (
	"context"

	"focus/rollout"
)

// takeTurn takes one turn of a rollout. [next] has decided that a reply is due, and not a fold or the end.
func (st *step) takeTurn(ctx context.Context) error {
	// 1. Prompt (prompt.go). The context manager has rendered the conversation, since next needs its length. A fold
	// that is due later may begin in the background now. The request gets the prompt, the tools and the limits.
	if err := st.planAhead(ctx); err != nil {
		return err
	}
	request := st.newExchange()

	// 2. Sample (generate.go). The policy, or the log of replies, continues the prompt's token ids.
	turn, stop, err := st.sample(ctx, request)
	if err != nil {
		return err
	}

	// 3. Parse (read.go). The ids become a message and an action. The environment gets no unfinished reply.
	reply := request.read(turn, stop)
	if reply.PictureToken {
		return st.endWithReply(ctx, reply)
	}
	if st.agent.holdsSegments() && reply.Action.Kind() == rollout.ActionTokenChunk {
		st.hold(reply)
		return nil
	}

	// 4. Act (act.go). The environment answers the action, unless it calls a tool of the context manager.
	effects, err := st.act(ctx, reply)
	if err != nil {
		return err
	}

	// 5. Record (record.go). The turn joins the log, from which rewards and training sequences are computed.
	if err := st.record(reply, effects); err != nil {
		return err
	}

	// 6. End the rollout if no further turn may follow.
	if err := st.endIfStopped(ctx, effects); err != nil {
		return err
	}
	return st.endIfFinalAnswer(ctx)
}

// endIfStopped ends a rollout whose sub-agent has sampled an image token, or that has too many invalid replies in a
// row. Otherwise it marks the rollout if a limit has cut it.
func (st *step) endIfStopped(ctx context.Context, effects sideEffects) error {
	a, s := st.agent, st.state
	if effects.asked != nil && effects.asked.HasEnded && !ended(s) {
		return a.end(ctx, s, rollout.StopPictureToken, nil)
	}
	if a.tooManyInvalid(s) {
		return a.end(ctx, s, rollout.StopParseFailures, nil)
	}
	a.MarkCut(s)
	return nil
}

// endIfFinalAnswer ends a rollout after its final answer, if the environment has not done so.
func (st *step) endIfFinalAnswer(ctx context.Context) error {
	if !st.wantsAnswer() {
		return nil
	}
	if st.wanted == byBudget && st.agent.unchosen.steps {
		// The safety limit has forced this answer.
		st.state.Truncated = true
	}
	if ended(st.state) {
		return nil
	}
	return st.agent.end(ctx, st.state, rollout.StopMaxSteps, nil)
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
