package contexts

import (
	"cmp"
	"context"
	"fmt"

	"focus/env"
	"focus/policy"
	"focus/rollout"
)

// inquiry is a conversation in which a context manager asks the policy, for notes or for anything else. The agent's own
// loop plays it as a short rollout, within the budget of the rollout that is compacted.
type inquiry struct {
	c         *Compaction
	env       foldEnv
	workspace rollout.Workspace
	sampling  *rollout.SamplingParams
	// maxTokens is the token limit of each reply in the inquiry, and stretch says how far a reply may go beyond it.
	maxTokens int
	stretch   Stretch
	// steps is the number of replies that may come before the notes are demanded. With 0, the first reply ends the
	// inquiry, whatever it says.
	steps int
	// prompts is the context manager that renders the inquiry's prompts. inPlace says that the inquiry continues the
	// training sequence of the task.
	prompts Manager
	inPlace bool
	// question has the prefill and the stop strings of each reply.
	question Question
	// skipped and variant make the inquiry's seeds differ from the seeds of the compaction's other requests.
	skipped int
	variant string
	// spent counts the ids of the budget that are used besides the rollout's own. callsAfter is the state whose ids of
	// tool calls must not be repeated; see [Derivation].
	spent      int
	callsAfter *rollout.State
}

// ask plays the inquiry's conversation to its end, and returns its last state. earlier has the turns that the
// compaction has sampled before.
func (q *inquiry) ask(ctx context.Context, messages []rollout.Message, earlier ...*rollout.Turn) (rollout.State, error) {
	rs := &q.c.Rollout
	runner, err := q.c.Agent.Derive(q.env, Derivation{
		Context: q.prompts, InPlace: q.inPlace, Sampling: q.sampling, FinalInstruction: finalNotesInstruction,
		MaxSteps: len(earlier) + max(1, q.steps), MaxTokens: q.maxTokens, Stretch: q.stretch, Spent: rs.Generated() + q.spent,
		Question: &q.question, Skipped: q.skipped, CallsAfter: q.callsAfter, Unrecorded: true,
	})
	if err != nil {
		return rollout.State{}, fmt.Errorf("fold task %s: %w", rs.Task.ID, err)
	}
	start := rollout.NewState(rs.Task, messages, env.Episode[foldState]{State: foldState{Final: q.steps == 0}}, q.workspace)
	// The branch name is unique to this fold, so two folds never sample with the same random numbers.
	start.Branch = fmt.Sprintf("%s/fold-%d-%d%s", rs.Branch, rs.Len(), rs.Compactions, q.variant)
	from := policy.OriginOf(ctx)
	from.TurnsBefore = rs.Len()
	if q.c.ofOperation {
		from.TurnsBefore++ // the turn that has called the tool joins the rollout only after the tool's result
	}
	end, err := runner.Run(policy.WithOrigin(ctx, from), start.WithTurn(earlier...))
	if err != nil {
		return rollout.State{}, fmt.Errorf("fold: %w", err)
	}
	return end, nil
}

// beginNotes gives the notes of a built-in manager their seeds and their budget. Call end with their turns, also if
// they are unusable. That records them, so they join the rollout whatever a wrapper makes of the result.
func (q *inquiry) beginNotes(ctx context.Context) (end func([]*rollout.Turn), err error) {
	// The notes can be demanded after the steps, and can then be repaired.
	const moreReplies = 2
	asked := cmp.Or(q.c.Asked, q.c.recordOfPlan())
	spent, release, err := asked.reserve(ctx, (q.steps+moreReplies)*q.maxTokens, nil)
	if err != nil {
		return nil, err
	}
	q.spent = spent
	q.variant = asked.takeFoldSeeds()
	return func(turns []*rollout.Turn) {
		asked.Record(turns...)
		asked.keepFoldSeeds(q.variant, len(turns))
		release()
	}, nil
}

// refusedAsTooLong reports whether a fold has ended because its first request did not fit.
func refusedAsTooLong(end rollout.State) bool {
	return end.Len() == 0 && end.Failure != nil && end.Failure.Cause == string(rollout.StopContextFull)
}

// endedByLimit reports whether the window or a limit of tokens has ended a fold or cut its last reply.
func endedByLimit(end rollout.State) bool {
	if last := end.Last(); last != nil {
		return last.Finish == rollout.FinishLength || end.Reason().Truncated()
	}
	return end.Failure != nil && rollout.StopReason(end.Failure.Cause).Truncated()
}

// stopWithoutReply returns why a question has got no reply. Before the first turn, only the failure names the limit.
func stopWithoutReply(end rollout.State) rollout.StopReason {
	if end.Reason() == rollout.StopFailed && end.Failure != nil {
		return rollout.StopReason(end.Failure.Cause)
	}
	return end.Reason()
}
