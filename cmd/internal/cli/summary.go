package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"focus/cmd/internal/job"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/text/figures"
	"focus/rollout"
)

// counted writes a number with its noun.
func counted[N int | int64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// rewindText says what `search: rewind` did.
func rewindText(r tally.Rewind) string {
	text := counted(r.Rewound, "failed rollout") + " rewound"
	if r.Branches > 0 {
		text += "; " + branchesText(r)
	}
	if r.Judged > 0 {
		text += fmt.Sprintf("; %d went to the judge, %d of them shortened", r.Judged, r.Shortened)
	}
	if r.Unused() > 0 {
		text += "; without a turn to go back to: " + causes(r.NoBranch)
	}
	return text
}

// branchesText says how the branches have ended that are compared only with each other.
func branchesText(r tally.Rewind) string {
	won := r.Successes.OrAboveZero(r.Solved, r.Branches)
	return fmt.Sprintf("above %g in %d of %d branches, which the line `reward` leaves out", won.Above, won.Count, r.Branches)
}

// mistakesText says what `credit: mistake` knew.
func mistakesText(m tally.Mistakes) string {
	text := counted(m.Named, "failed rollout") + " with a named mistake"
	if len(m.Unnamed) > 0 {
		text += "; without: " + causes(m.Unnamed)
	}
	return text
}

// foldsText says what the folds have done to the context.
func foldsText(f tally.Folds) string {
	text := fmt.Sprint(f.Count)
	if f.Measured > 0 {
		text += fmt.Sprintf(", from %.0f to %.0f tokens on average", mean(float64(f.Before), f.Measured), mean(float64(f.After), f.Measured))
	}
	if f.Cut > 0 {
		text += fmt.Sprintf("; %d with truncated notes: see `focus help fold-cut`", f.Cut)
	}
	if f.FreedNothing > 0 {
		text += fmt.Sprintf("; %d freed nothing or stayed above a trigger", f.FreedNothing)
	}
	// A few such folds have only kept a long turn, and the trigger has fired again after it.
	if f.FreedNothing*2 > f.Count {
		text += ": if the manager has one, raise it or keep fewer turns"
	}
	return text
}

// loopsText says how many replies repeat themselves.
func loopsText(l tally.Loops) string {
	text := fmt.Sprintf("%d of the truncated replies, with %d tokens, ended in an exact repetition; agent.max_repeated_tokens", l.Replies, l.Tokens)
	if l.Ended == 0 {
		return text + " can end them earlier"
	}
	return fmt.Sprintf("%s has ended %d of them", text, l.Ended)
}

// truncatedText says how many rollouts are truncated, and how many have a reply that the model did not end itself.
func truncatedText(t tally.Tally) string {
	text := fmt.Sprintf("%d of %d rollouts", t.TruncatedRollouts(), t.Finished)
	if t.Cut == 0 {
		return text + ": a limit ended them"
	}
	text += fmt.Sprintf("; %d of them have a reply that reached a token limit", t.Cut)
	if t.Loops.Ended > 0 {
		text += " or was ended in a loop"
	}
	return text
}

// turnsText gives the generated turns, and the length of a rollout.
func turnsText(t tally.Tally) string {
	text := fmt.Sprintf("%d sampled in all; a rollout has %.2f on average", t.Turns, mean(float64(t.TaskTurns), t.Finished))
	if t.Folds.Count > 0 {
		text += ", not counting its folds"
	}
	return text
}

// warningsText names each kind of warning once. The texts were shown when they came up, with the counts of that time.
func warningsText(all []notice.Warning) string {
	var names []string
	for _, w := range all {
		name := cmp.Or(w.Code.Name, w.Headline()) // earlier releases have stored no codes
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ") + "; `focus view` shows them again"
}

// meanRewardText gives the mean reward, or says why there is none.
func meanRewardText(t tally.Tally) string {
	if t.WithScore() == 0 {
		return "no rollout has one"
	}
	if t.Scored == 0 {
		return "no mean: it leaves out every rollout that has a reward"
	}
	won := t.Successes.OrAboveZero(t.Solved, t.Scored)
	return fmt.Sprintf("mean %s; above %g in %d of %d rollouts (%s)%s", figures.Mean(mean(t.Reward, t.Scored)), won.Above, won.Count, t.Scored, percent(won.Count, t.Scored),
		figures.EstimateRemark(t.Stops[rollout.StopLot]))
}

func tasksText(s job.Summary) string {
	if s.HasEpochs {
		return counted(s.Tasks, "task") + ", counted once in each epoch"
	}
	return counted(s.Tasks, "task")
}

// PrintSummary prints a finished run for a person, with the result first, or as JSON.
func PrintSummary(w io.Writer, s job.Summary, asJSON bool) error {
	if asJSON {
		return printJSON(w, s)
	}
	var b strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-11s %s\n", name, fmt.Sprintf(format, args...))
	}
	v := s.Verified
	line("reward", "%s", meanRewardText(s.Tally))
	for _, name := range slices.Sorted(maps.Keys(s.Rewards)) {
		line("  "+name, "%s", rewardText(s.Rewards[name]))
	}
	if u := s.UnusedEnvReward; u.NotZero > 0 {
		line("  env", "not counted: mean %s of %s", figures.Mean(mean(u.Sum, u.Scored)), counted(u.Scored, "rollout"))
	}
	if text := s.LeftOut().Describe(s.SolvedTasks.Unfinished); text != "" && s.WithScore() > 0 {
		line("left out", "of the mean: %s", text)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Agents)) {
		c := s.Agents[name]
		if c.Scored > 0 {
			line("agent", "%q: mean reward %s in %s", name, figures.Mean(mean(c.Sum, c.Scored)), counted(c.Scored, "rollout"))
		} else {
			line("agent", "%q has scores, but took no turn", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Sources)) {
		line("source", "%s: %s", name, sourceText(s.Sources[name]))
	}
	for _, text := range metricTexts(s.Tally) {
		line("metric", "%s", text)
	}
	line("rollouts", "%d in %s of %s; %d failed, %s dropped", s.Finished, counted(s.Groups, "group"), tasksText(s), s.Failed, counted(s.Dropped, "group"))
	if len(s.Hacks) > 0 {
		line("hacks", "caught: %s; the query is:hack lists these rollouts in `focus view`", causes(s.Hacks))
	}
	if s.Skipped > 0 {
		line("skipped", "%s; skipped.jsonl in the run has the rows and the reasons", counted(s.Skipped, "task"))
	}
	if n := s.WithoutScore(); n > 0 && (!s.Distills || s.Scored+s.RewardBroke > 0) {
		why := ""
		if s.EnvBroke > 0 {
			why = fmt.Sprintf("; for %d of them the environment broke", s.EnvBroke)
		}
		if n := s.RewardBroke - s.EnvBroke; n > 0 {
			why += fmt.Sprintf("; for %d of them the reward broke", n)
		}
		line("unscored", "%d of %d rollouts ended without a reward: %s%s", n, s.WithScore()+n, causes(s.Unscored), why)
	}
	if s.Flat > 0 && !s.Distills {
		line("groups", "%d of %d with zero variance: all their rollouts have the same reward, or none, so they give no gradient", s.Flat, s.Groups)
	}
	if s.Shapes.Trees > 0 {
		line("trees", "%s", s.Shapes.Describe())
	}
	if verdict := s.Twins.Verdict(); verdict != nil {
		line("fork", "%s", verdict.Text)
	}
	if late := s.Starts; late.Groups > 0 {
		root := "no rollout from the root has a reward"
		if n := s.Scored - late.Scored; n > 0 {
			root = fmt.Sprintf("from the root, it is %s in %s", figures.Mean(mean(s.Reward-late.Reward, n)), counted(n, "rollout"))
		}
		line("late starts", "%s began after %.1f given turns on average, with mean reward %s; %s",
			counted(late.Groups, "group"), mean(float64(late.Turns), late.Groups), figures.Mean(mean(late.Reward, late.Scored)), root)
	}
	if n := s.Starts.Skipped; n > 0 {
		line("no start", "%s began at the root; unreproduced.jsonl in the run says where their conversations differ", counted(n, "group"))
	}
	if s.Rested > 0 {
		line("memory", "%d of %d tasks were skipped, because they had zero variance in an earlier epoch", s.Rested, s.Tasks)
	}
	if s.PilotStopped > 0 {
		line("pilot", "%s ended after a pilot with zero variance", counted(s.PilotStopped, "group"))
	}
	if s.Extended > 0 {
		line("hard tasks", "%s got more rollouts, and %d of them then had different rewards", counted(s.Extended, "group"), s.ExtendedToSpread)
	}
	if r := s.Rewind; r.Branches > 0 && r.Rewound == 0 {
		line("apart", "%s", branchesText(r))
	} else if !r.IsZero() {
		line("rewind", "%s", rewindText(s.Rewind))
	}
	if !s.Mistakes.IsZero() {
		line("credit", "%s", mistakesText(s.Mistakes))
	}
	if h := s.Hinted; h.Scored > 0 {
		line("hinted", "above %g in %d of %d rollouts", h.Above, h.Count, h.Scored)
	}
	if s.SolvedTasks.Tasks > 0 {
		line("solved", "%s", s.SolvedTasks.Describe())
	}
	line("turns", "%s; %.0f turns/s", turnsText(s.Tally), rate(s.Turns, s.Elapsed))
	line("tokens", "%d generated, %.0f tokens/s; %d prompt tokens sent", s.Tokens, rate(s.Tokens, s.Elapsed), s.PromptTokens)
	if u := s.UnusedSummaries; u != (tally.UnusedSummaries{}) {
		line("unused", "%s", u.Describe())
	}
	if s.ScoredTokens > 0 {
		line("scores", "%d of the prompt tokens", s.ScoredTokens)
	}
	if s.ReplayedCalls > 0 {
		line("replayed", "%s, to rebuild environments", counted(int(s.ReplayedCalls), "call"))
	}
	if s.Folds.Count > 0 {
		line("folds", "%s", foldsText(s.Folds))
	}
	if n := s.Folds.Shortened; n > 0 {
		line("shortened", "%s for notes lacked a part of the conversation; see `focus help reference/folds`", counted(n, "request"))
	}
	if s.Notes.Bad() > 0 {
		line("notes", "%s", s.Notes.BadText())
	}
	if again := tally.Recomputed(s.Servers); again > 0 {
		line("cache", "%.1f %% of the prompt tokens had been computed before, and were computed again", 100*again)
	}
	for _, l := range timeLines(s.Progress) {
		line(l.name, "%s", l.text)
	}
	if len(s.Workers) > 0 {
		line("workers", "%s", workersText(s.Workers))
	}
	for _, server := range s.Servers {
		line("server", "%s", replicaText(server))
	}
	if len(s.Downloads) > 0 {
		line("downloads", "%s", downloadsText(s.Downloads))
	}
	switch r := s.Replies; {
	case r.Reused > 0:
		line("replies", "%d came from the reused run, %d from the log of this run and %d from the model, since the last start", r.Reused, r.Replayed-r.Reused, r.Asked)
	case r.Replayed > 0:
		line("replies", "%d came from the log of the run and %d from the model, since the last start", r.Replayed, r.Asked)
	}
	if s.Replies.Resent > 0 {
		line("interrupted", "%d replies were not complete when the run was stopped or killed, and were sampled again", s.Replies.Resent)
	}
	if s.Parser != "" {
		line("parser", "%s", s.Parser)
	}
	line("stops", "%s", causes(s.Stops))
	if len(s.SubAgents) > 0 {
		line("sub-agents", "%s", causes(s.SubAgents))
	}
	if s.TruncatedRollouts() > 0 {
		line("truncated", "%s", truncatedText(s.Tally))
	}
	if s.Loops.Replies > 0 {
		line("loops", "%s", loopsText(s.Loops))
	}
	if s.EmptyReplies > 0 {
		line("empty", "%d of the replies had neither a text nor a call", s.EmptyReplies)
	}
	if len(s.Visible) > 0 {
		line("mistakes", "%s", causes(s.Visible))
	}
	if len(s.Accepted) > 0 {
		line("accepted", "%s: calls that only ran because `parser.accept` allows their mistake", causes(s.Accepted))
	}
	if turns, all := s.OfGateway(tally.GroupTurns); all > 0 {
		tokens, _ := s.OfGateway(tally.GroupTokens)
		line("program", "%s; %s; turns: %s", counted(tally.CountRows.In(s.Gateway), "sequence"), counted(tally.CountRetries.In(s.Gateway), "repeated request"), gatewayText(turns))
		line("sampled", "tokens: %s", gatewayText(tokens))
	} else if n := tally.CountAfterStop.In(s.Gateway); n > 0 {
		line("dropped", "%s sampled after a stop string", counted(n, "token"))
	}
	if n := tally.CountRefolds.In(s.Gateway); n > 0 {
		line("refolded", "%s had to be made again, because the program changed messages that were folded already; a program that only appends needs none", counted(n, "fold"))
	}
	if models, all := s.OfGateway(tally.GroupModels); all > 0 {
		line("models", "%d requests for other models, which are not trained: %s", all, causes(models))
	}
	if n := tally.CountSeveralNames.In(s.Gateway); n > 0 {
		line("models", "%d rollouts asked for several model names, and all were trained; player.models says what a name means", n)
	}
	if dropped, n := s.OfGateway(tally.GroupDropped); n > 0 {
		line("branches", "%d reproduced their parent; %d did not, and were dropped: %s", tally.CountReproduced.In(s.Gateway), n, causes(dropped))
	} else if n := tally.CountReproduced.In(s.Gateway); n > 0 {
		line("branches", "%d reproduced their parent", n)
	}
	if n := tally.CountInexact.In(s.Gateway); n > 0 {
		line("inexact", "%d of the branches that were kept saw other numbers, hashes or another order of words than their parent; player.volatile names what may differ", n)
	}
	if n := tally.CountBusy.In(s.Gateway); n > 0 {
		line("busy", "%d turns are no branch points, because a process lived beside the program", n)
	}
	for _, group := range []tally.CountGroup{tally.GroupRefused, tally.GroupIgnored} {
		if counts, all := s.OfGateway(group); all > 0 {
			line(string(group), "%s", causes(counts))
		}
	}
	if n := tally.UncertainMain.In(s.Gateway); n > 0 {
		line("main", "%d rollouts have several conversations that could be the main one, which rewards read. %s", n, tally.MainAdvice)
	}
	if misfit := s.Misfit(); misfit != "" {
		line("misfit", "%s", misfit)
	}
	if s.PoorlyRead() && s.MostlyMalformed() {
		line("unread", "%d of %d replies with a tool call are malformed", s.Malformed, s.Calls)
	} else if s.PoorlyRead() {
		line("unread", "%d of %d replies with a tool call could not be read; does `parser` fit the model?", s.Unread, s.Calls)
	}
	if len(s.Failures) > 0 {
		line("failures", "%s; %d retries", causes(s.Failures), s.Retries)
	}
	if asked := s.Valued + s.Unvalued; asked > 0 {
		line("values", "%d of %d nodes have one", s.Valued, asked)
	}
	if len(s.ValueFailures) > 0 {
		line("no value", "%s", causes(s.ValueFailures))
	}
	if s.Rewrites > 0 && !s.KeepsHistory {
		line("rewrites", "%d prompts where the chat template changed earlier messages", s.Rewrites)
	}
	if s.RowTokens.Costly() {
		line("sequences", "%s", s.RowTokens.Describe())
	}
	if len(s.Notices) > 0 {
		line("warnings", "%s", warningsText(s.Notices))
	}
	line("run", "%s in %.1f s", s.RunID, s.Elapsed)
	if v.RunID != "" {
		line("files", "%s: %s, %d bytes, %d sequences, %d nodes", s.Dir, counted(v.Shards, "shard"), v.Bytes, v.Samples, v.Nodes)
		line("trainable", "%d tokens of %d", s.Trainable, v.Tokens)
	} else {
		line("files", "%s: not verified; focus verify does it", s.Dir)
	}
	if v.RunID != "" && v.OK() {
		line("verified", "digest %s", v.Digest)
	}
	if s.Stopped {
		line("stopped", "%s", stoppedText(s))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// gatewayText lists the turns or the tokens of an agent program. Runs store short names, which it explains.
func gatewayText(counts map[string]int) string {
	words := map[string]string{
		"first":     "at the start of a conversation",
		"same":      "after an unchanged reply",
		"tolerated": "after a reply with other blanks or reasoning",
		"extended":  "after a reply with added text",
		"partial":   "after a reply without its last calls",
		"changed":   "after a changed reply",
		"forked":    "after a reply whose reasoning was dropped",
		"moved":     "after changes to earlier messages",
		"given":     "after a reply that the model did not write",
		"compacted": "in or after a fold",

		"untrained":   "with `train: false`",
		"undelivered": "in replies that the program never got",
		"superseded":  "in replies that the program asked for again",
		"after_call":  "dropped after a tool call",
		"after_stop":  "dropped after a stop string",
	}
	var parts []string
	for _, name := range largestFirst(counts) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[name], cmp.Or(words[name], name)))
	}
	return strings.Join(parts, ", ")
}

// stoppedText says what the files of an unfinished run have. If a resume may not help, the error says what does.
func stoppedText(s job.Summary) string {
	text := "early; the groups that are written are complete"
	resumed := "goes on"
	if s.Dropped > 0 && s.Verified.RunID != "" {
		text = fmt.Sprintf("early; the files have %d of the %d rollouts that are counted above, because they only have complete groups", s.Verified.Rollouts, s.Finished)
		resumed = "finishes the others with the replies that they have"
	}
	if s.ResumeHelps != blame.ResumeHelps {
		return text
	}
	return text + "; the same command with --resume " + resumed
}

func mean(sum float64, n int) float64 {
	if n == 0 {
		return 0
	}
	return sum / float64(n)
}

func rate(n int64, seconds float64) float64 {
	if seconds <= 0 {
		return 0
	}
	return float64(n) / seconds
}
