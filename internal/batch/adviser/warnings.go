package adviser

import (
	"fmt"
	"slices"

	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// WarnOfGroup gives the warnings that can show a finished group to be wrong. A sink calls it before it writes the group,
// because the next report of the run would come too late to stop it.
func WarnOfGroup(to *notice.Channel, task rollout.TaskID, rows []*dataset.Sample, r *Report) {
	if slices.ContainsFunc(rows, lacksFinish) {
		to.Warn(notice.FinishMissing, "the policy has returned a reply without Completion.Finish, so its tool calls cannot run, and focus cannot tell whether it is truncated. "+
			"Set rollout.FinishStop or rollout.FinishLength")
	}
	to.WarnAbout(notice.ProgramAgents, "misnamed", r.Count.MisnamedAgent())
	if r.Count.Notes.LostTask > 0 {
		to.Warn(notice.TaskLost, fmt.Sprintf("task %s: a context manager has removed the task, so the model went on without it. "+
			"Begin the new messages with `c.seed`, or `Compaction.Seed` in Go. If the model needs no task there, write `warnings: {task-lost: ignore}`", task))
	}
}

func lacksFinish(s *dataset.Sample) bool {
	for i := range s.Info.Turns {
		if t := &s.Info.Turns[i]; t.N > 0 && t.Finish == "" {
			return true
		}
	}
	return false
}

// WarnOfSampling gives a warning if sampling leaves out tokens, and the arrays of the job do not say which.
func WarnOfSampling(to *notice.Channel, sp rollout.SamplingParams, arrays []string) {
	if sp.Truncates() && !slices.Contains(arrays, "sampling_mask") {
		to.Warn(notice.SamplingTruncated, fmt.Sprintf("top_p %v, top_k %d, min_p %v leave out tokens. Your trainer computes its logprobs with all tokens, so its importance ratios will be biased. Remove these keys; see `focus help sampling-truncated`", sp.TopP, sp.TopK, sp.MinP))
	}
}

// WarnOfFailures gives a warning for each kind of failure of a rollout or a reward that has an example.
func WarnOfFailures(to *notice.Channel, first *tally.Examples) {
	to.Warn(notice.RolloutFailed, firstError("a rollout failed; see `focus help operation`", first.Failure))
	to.Warn(notice.RequestRefused, firstError("focus refused a request of the program, so its rollout has no reward", first.Refusal))
	to.Warn(notice.RewardBroke, firstError("a reward broke, so a rollout has none; see \"When a reward breaks\" in `focus help tasks`", first.Broken))
	to.WarnAbout(notice.RewardBroke, "weight 0", firstError("a reward of weight 0 broke, which changes no other reward", first.Uncounted))
	to.Warn(notice.EnvBroke, firstError("the environment broke, so a rollout has no reward; see \"Exceptions\" in `focus help environments`", first.EnvBroken))
	to.Warn(notice.ErrorScoredZero, firstError("a reward broke, and the rollout is scored 0 because of `on_error: zero`", first.Zeroed))
}

// WarnOfMistakes gives a warning if the turn of a mistake was named, but could not be used.
func WarnOfMistakes(to *notice.Channel, first *tally.Examples) {
	to.WarnAbout(notice.MistakeUnknown, "no branch", firstError("a failed rollout got no branch, because the turn of its mistake is not known", first.NoBranch))
	to.WarnAbout(notice.MistakeUnknown, "no credit", firstError("a failed rollout has only the advantage of its group, because the turn of its mistake is not known", first.NoMistake))
}

// firstError appends the first error of some kind to the text of a warning. The result is empty if there was no such
// error.
func firstError(warning, first string) string {
	if first == "" {
		return ""
	}
	return warning + ". The first error: " + first
}

// UnreadWarning returns a warning with advice if the parser cannot read many of the model's tool calls. Otherwise the
// result is empty. parser is the name of the job's parser, if it is known.
func UnreadWarning(p *tally.Parsing, parser string) string {
	if !p.PoorlyRead() {
		return ""
	}
	if p.MostlyMalformed() {
		return fmt.Sprintf("the model has written a malformed tool call in %d of %d replies with a call. No other parser reads them either. "+
			"Show a call in the prompt; `focus parse` names the mistake%s", p.Malformed, p.Calls, ExampleSentence("One such reply: ", p.FirstMalformed))
	}
	ours, other := "", "the dialect of the model"
	if parser != "" {
		ours = " by the parser " + parser
	}
	if name := p.Dialect; name != "" {
		other += ", perhaps " + name
	}
	return fmt.Sprintf("%d of %d replies with a tool call could not be read%s. Set `parser` to %s; `focus doctor MODEL` shows which one fits%s",
		p.Unread, p.Calls, ours, other, ExampleSentence("One such reply: ", p.FirstUnread))
}

// ExampleSentence returns a sentence with an example, for the end of a warning. The result is empty if there is no
// example, as in a resumed run, which has the counts of its earlier groups but not their texts.
func ExampleSentence(introduction, text string) string {
	if text == "" {
		return ""
	}
	return ". " + introduction + text
}
