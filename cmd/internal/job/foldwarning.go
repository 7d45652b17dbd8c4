package job

import (
	"fmt"
	"slices"

	"focus/cmd/internal/job/method"
	"focus/cmd/internal/job/rundir"
	contexts "focus/context"
	"focus/rollout"
)

// The run warns if more than one in badFoldShare of its folds has unusable notes, or if such notes have ended more than
// one in badFoldShare of its rollouts.
const badFoldShare = 10

// badFoldWarning returns a warning with the share of folds whose notes are unusable, and an example. The result is
// empty if there are only a few such folds, and no rollout has gone on unfolded after one.
func (ss Sources) badFoldWarning(p rundir.Progress) string {
	bad, ended := p.Notes.Bad(), p.Stops[rollout.StopFoldFailed]
	areMany := bad*badFoldShare > p.Notes.Count || min(bad, ended)*badFoldShare > p.Finished
	tooEarly := p.Notes.Count < enoughEnds && p.InFlight > 0
	if !areMany && p.Notes.Discarded == 0 || tooEarly {
		return ""
	}
	text := p.Notes.BadText()
	if ended > 0 {
		text += fmt.Sprintf(", and %d of %d rollouts ended as fold_failed", ended, p.Finished)
	}
	if p.Notes.Discarded > 0 {
		text += fmt.Sprintf(". After %d of these folds the rollout went on unfolded", p.Notes.Discarded)
	}
	if ended > 0 {
		text += ". To go on unfolded while the context has room, raise agent.max_fold_failures"
	}
	return text + ". " + ss.FoldAdvice() + exampleSentence("The first, ", p.First.Notes)
}

// FoldAdvice says what to change in the job if the model writes unusable notes in its folds.
func (ss Sources) FoldAdvice() string {
	hasManager := func(s *Source) bool { return contexts.Manages(s.agent.Context) }
	switch {
	case slices.ContainsFunc(ss, (*Source).lacksGuidedFold):
		return "If the model was not trained to write these notes, use `context: {kind: summarize, guided: true}`"
	case slices.ContainsFunc(ss, hasManager):
		return "Use a larger model, or a context manager without notes, such as mask_observations"
	}
	return "Change how the program asks for its summary"
}

func (s *Source) lacksGuidedFold() bool {
	for _, member := range contexts.Members(s.agent.Context) {
		if m, ok := contexts.As[*contexts.Summarize](method.BaseOf(member.Manager)); ok && m.Config().Guided {
			return false
		}
	}
	return contexts.Manages(s.agent.Context)
}

// foldWarning returns a warning if limits have ended rollouts during a fold, and names the keys to change. Otherwise
// the result is empty.
func foldWarning(p rundir.Progress) string {
	if p.CutInFold == 0 {
		return ""
	}
	advice := "Raise context.max_reply_tokens (for prefix_summary, context.reserve_tokens too) or agent.max_rollout_tokens, or use a model with a larger window. In Python, raise max_tokens of c.ask, or shorten its question"
	if p.Stops[rollout.StopFoldStuck] > 0 || p.Stops[rollout.StopFoldFailed] < p.CutInFold {
		advice = "What stays after the fold fills the model's window: lower env.limits.result_bytes, or context.keep, context.keep_recent_tokens or context.max_reply_tokens"
	}
	return fmt.Sprintf("a limit ended %d of %d rollouts at a fold. %s. Their training sequences are marked as truncated, and credit.overlong says how they are trained", p.CutInFold, p.Finished, advice)
}
