package job

import (
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/internal/batch/adviser"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// badFoldLoss counts the folds whose notes are unusable, or the rollouts that such notes have ended if their share is
// larger.
func (ss Sources) badFoldLoss(f *tally.Folding, ends *tally.Ends) adviser.Loss {
	bad, ended := f.Notes.Bad(), ends.Stops[rollout.StopFoldFailed]
	l := adviser.Loss{Code: notice.FoldBad, Lost: bad, All: f.Notes.Count, Rollouts: f.Notes.Rollouts}
	if bad == 0 {
		return l
	}
	text, advice := f.Notes.BadText(), ss.FoldAdvice()
	if ended > 0 {
		text += fmt.Sprintf(", and %d of %d rollouts ended as fold_failed", ended, ends.Finished)
	}
	if f.Notes.Discarded > 0 {
		text += fmt.Sprintf(". After %d of these folds the rollout went on unfolded", f.Notes.Discarded)
		l.StopsAtOnce = true
	}
	if endedByNotes := min(bad, ended); endedByNotes*l.All > bad*ends.Finished {
		// If a rollout has many folds, rare bad notes end many rollouts. Better notes then help less than going on.
		hasLimit := func(s *Source) bool { return s.Plan.Config.Agent.MaxFoldFailures > 0 }
		if !l.Matters() && slices.ContainsFunc(ss, hasLimit) {
			advice = ss[0].Plan.worded("To go on unfolded while the context has room, raise agent.max_fold_failures")
		}
		l.Lost, l.All = endedByNotes, ends.Finished
	}
	l.Text = text + ". " + advice + adviser.ExampleSentence("The first, ", f.FirstBadNotes)
	return l
}

// FoldAdvice says what to change in the job if the model writes unusable notes in its folds.
func (ss Sources) FoldAdvice() string {
	hasManager := func(s *Source) bool { return contexts.Manages(s.agent.Context) }
	switch {
	case slices.ContainsFunc(ss, (*Source).lacksGuidedFold):
		return ss[0].Plan.worded("If the model was not trained to write these notes, use `context: {kind: summarize, guided: true}`")
	case slices.ContainsFunc(ss, hasManager):
		return "Use a larger model, or a context manager without notes, such as mask_observations"
	}
	return "Change how the program asks for its summary"
}

func (s *Source) lacksGuidedFold() bool {
	for _, member := range contexts.Members(s.agent.Context) {
		if c, ok := contexts.AbilitiesOf(member.Manager).Options.(contexts.SummarizeConfig); ok && c.Guided {
			return false
		}
	}
	return contexts.Manages(s.agent.Context)
}

// foldLoss counts the rollouts of the source that a limit has ended during a fold, or right after one.
func (s *Source) foldLoss(t *tally.Ends) adviser.Loss {
	advice := s.cutNotesAdvice(t)
	if 2*min(t.Stops[rollout.StopFoldFailed], t.CutInFold-t.Stops[rollout.StopFoldStuck]) <= t.CutInFold {
		advice = "What stays after the fold fills the model's window: " + s.keepLessAdvice()
	}
	text := fmt.Sprintf("a limit ended %d of %d rollouts%s at a fold. %s", t.CutInFold, t.Finished, s.ofSource(), s.Plan.worded(advice))
	l := adviser.LossOfRollouts(notice.FoldCut, s.Plan.Source, t.CutInFold, t.Finished, text)
	l.StopsAtOnce = true
	return l
}

// cutNotesAdvice names the limit that has truncated the notes.
func (s *Source) cutNotesAdvice(t *tally.Ends) string {
	// The budget of a rollout leaves notes at least half of its rest, so it cuts them only in its second half.
	if budget := s.Plan.Config.Agent.MaxRolloutTokens; budget > 0 && 2*t.Limits.SampledAtFold >= budget*t.CutInFold {
		return fmt.Sprintf("Raise agent.max_rollout_tokens (now %d)", budget)
	}
	if _, ok := optionsOf[contexts.SummarizeConfig](s); ok {
		return "Raise context.max_reply_tokens"
	}
	if c, ok := optionsOf[contexts.PrefixSummaryConfig](s); ok {
		if c.MaxReplyTokens > 0 && c.MaxReplyTokens < c.ReserveTokens*4/5 {
			return "Raise max_reply_tokens of prefix_summary"
		}
		return "Raise context.reserve_tokens"
	}
	if s.Plan.hasProgram() {
		return "Raise the max_tokens that the program asks for"
	}
	return "Raise the limit of tokens with which the context manager asks for notes, such as max_tokens of c.ask"
}

// keepLessAdvice names the setting that decides how much of the conversation stays after a fold.
func (s *Source) keepLessAdvice() string {
	if c, ok := optionsOf[contexts.SummarizeConfig](s); ok && c.KeepTurns > 0 {
		return "lower context.keep_turns"
	}
	if _, ok := optionsOf[contexts.PrefixSummaryConfig](s); ok {
		return "lower context.keep_recent_tokens"
	}
	if m, ok := optionsOf[contexts.KeepRecent](s); ok && m.Keep > 1 {
		return "lower context.keep"
	}
	return "shorten the results of tools with env.limits.result_bytes"
}

// optionsOf returns the options of the first context manager of a source that has some of the type O.
func optionsOf[O any](s *Source) (options O, ok bool) {
	for _, member := range contexts.Members(s.agent.Context) {
		if own, ok := contexts.AbilitiesOf(member.Manager).Options.(O); ok {
			return own, true
		}
	}
	return options, false
}
