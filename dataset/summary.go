package dataset

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"focus/internal/text/figures"
	"focus/rollout"
)

// Summary has the main numbers of a run.
type Summary struct {
	RunID rollout.RunID `json:"run_id"`
	Model string        `json:"model"`
	State State         `json:"state"`
	// Finished says that the run was closed, complete or stopped early.
	Finished bool `json:"finished"`
	// Running says that a process still writes the run. The caller sets it.
	Running bool `json:"running"`
	// Tasks counts the tasks in the files, and Planned all tasks of the job.
	// Planned is 0 if the caller does not set it.
	Tasks   int `json:"tasks"`
	Planned int `json:"tasks_planned,omitempty"`
	// Repeats counts those of Tasks that the files have once more, for example from an earlier epoch.
	Repeats int `json:"tasks_repeated,omitempty"`
	// Sources is empty if the run is no mixture.
	Sources []SourceLine `json:"sources,omitempty"`
	// NoSpread counts the tasks whose scored rollouts all have the same return.
	NoSpread int `json:"tasks_without_spread"`
	// Rollouts counts all rollouts, also failed ones, but no value probes.
	Rollouts int `json:"rollouts"`
	// Truncated counts the rollouts that a limit ended, or that have a cut reply.
	Truncated int `json:"truncated"`
	// Probes counts the rollouts that only estimate a value.
	Probes int `json:"value_probes"`
	// Scored counts the rollouts with a reward, and Positive those with a reward
	// above 0. Both leave out those that are in LeftOut.
	Scored     int     `json:"scored"`
	Positive   int     `json:"positive"`
	MeanReward float64 `json:"mean_reward"`
	// Successes counts those of Scored with a reward above SolvedAbove; see [Metadata.SolvedAbove]. If lots have
	// stopped paths, it is an estimate in which each survivor counts for them too.
	Successes   int     `json:"successes"`
	SolvedAbove float64 `json:"solved_above"`
	// LeftOut counts the rollouts that are not in Scored: without_reward, hinted, probes and apart.
	// HintedSuccesses counts the successes among the hinted ones.
	LeftOut         map[string]int `json:"left_out,omitempty"`
	HintedSuccesses int            `json:"hinted_successes,omitempty"`
	// Unfinished counts the tasks whose search has finished no rollout but probes and hinted ones.
	Unfinished int `json:"tasks_unfinished,omitempty"`
	// Solved counts the tasks with a success that had no hint, and Tried adds the unsolved and unfinished ones.
	// Both leave out a task that began after given turns, or has lost all its rewards to failures.
	Solved int `json:"tasks_solved"`
	Tried  int `json:"tasks_tried"`
	// MeanTurns is over the rollouts with rows, without fold turns.
	MeanTurns float64 `json:"mean_turns"`
	// Folds, ToolCalls and SampledTokens include the value probes. They count a
	// shared turn once.
	Folds         int `json:"folds"`
	ToolCalls     int `json:"tool_calls"`
	SampledTokens int `json:"sampled_tokens"`
	// UnusedSummaryTokens counts the tokens of background summaries that no rollout has used. SampledTokens lacks them.
	UnusedSummaryTokens int `json:"unused_summary_tokens,omitempty"`
	// Stops counts rollouts by stop reason.
	Stops map[rollout.StopReason]int `json:"stops"`
	// Failures counts each [RolloutError] by its cause, and FirstErrors describes the first one of each cause.
	// [Run.Summary] also counts the errors of tries that were repeated, as the job does. Retries counts those tries.
	Failures    map[string]int    `json:"failures"`
	FirstErrors map[string]string `json:"first_errors,omitempty"`
	Retries     int               `json:"retries,omitempty"`
	// Mistakes counts the mistakes that the model was told about, such as tool_raised, by their cause.
	Mistakes map[string]int `json:"mistakes,omitempty"`
	// SampledTurns counts the turns in which these mistakes could be made, also those of value probes and folds. It
	// counts a shared turn once. [Summary.WithJobCounts] adds the turns that no row has to both.
	SampledTurns int `json:"sampled_turns"`
	// First has the first rollouts, and Matching counts all that could be in it.
	First    []RolloutLine `json:"first"`
	Matching int           `json:"matching"`
}

// RolloutLine is one rollout in one line.
type RolloutLine struct {
	ID        rollout.RolloutID  `json:"rollout_id"`
	Task      rollout.TaskID     `json:"task_id"`
	Turns     int                `json:"turns"`
	Reward    *float64           `json:"reward"`
	Stop      rollout.StopReason `json:"stop_reason"`
	Source    string             `json:"source,omitempty"`
	Truncated bool               `json:"truncated,omitempty"`
	// Failure says why the rollout failed, or gives its first other error. ID is empty if it failed before its first turn.
	Failure string `json:"failure,omitempty"`
}

// Summary counts the rollouts of the run. Its First has the first limit rollouts that q selects;
// 0 is no limit. The zero Query leaves out rollouts without a row.
func (r *Run) Summary(q Query, limit int) (Summary, error) {
	md, err := r.Metadata()
	if err != nil {
		return Summary{}, fmt.Errorf("summarise run: %w", err)
	}
	out, err := SummarizeParts(r.Parts(), q, limit)
	if err != nil {
		return Summary{}, fmt.Errorf("summarise run: %w", err)
	}
	out.RunID, out.Model, out.State = r.Manifest.RunID, md.Model, r.Manifest.State
	out.Finished = r.Manifest.Finished
	return out.WithJobCounts(r.Manifest), nil
}

// Positive reports whether the reward is above 0.
func (e *Entry) Positive() bool { return e.Scored && e.Reward > 0 }

// measures reports whether the rollout has a reward that belongs into the mean of the model.
func (e *Entry) measures() bool { return e.role() == figures.Counted }

func (e *Entry) line(p *Part) RolloutLine {
	t := p.Trees[e.Tree]
	l := RolloutLine{ID: e.ID, Task: t.Task, Source: t.Source, Turns: int(e.Turns), Stop: e.Stop, Truncated: e.Truncated, Failure: e.Failure}
	if e.ID == "" {
		l.Failure = cmp.Or(t.Error, e.Failure)
	}
	if l.Failure == "" && e.Errors != "" {
		l.Failure = e.ErrorExcerpts()[0].Headline()
	}
	if e.Scored {
		l.Reward = new(e.Reward) // a pointer into the part would keep all of it in memory
	}
	return l
}

// WriteText prints the summary for a person.
func (s Summary) WriteText(w io.Writer) error {
	var b strings.Builder
	state := s.State.words()
	if s.Running {
		state = "still running"
	}
	fmt.Fprintf(&b, "run        %s, %s", s.RunID, state)
	if s.State != StateComplete && s.Planned > 0 {
		fmt.Fprintf(&b, " at %d of %d tasks", s.Tasks, s.Planned)
	}
	if s.Model != "" {
		fmt.Fprintf(&b, ", model %s", s.Model)
	}
	tasks := counted(s.Tasks, "task")
	if s.Repeats > 0 {
		tasks = counted(s.Tasks-s.Repeats, "task") + " in " + counted(s.Tasks, "group")
	}
	fmt.Fprintf(&b, "\nrollouts   %d of %s; %.2f turns each", s.Rollouts, tasks, s.MeanTurns)
	if s.Probes > 0 {
		fmt.Fprintf(&b, "\nprobes     %d rollouts that only estimate a value\ntogether   ", s.Probes)
	} else {
		b.WriteString(", ")
	}
	fmt.Fprintf(&b, "%s, %s, %s\n", counted(s.ToolCalls, "tool call"), counted(s.Folds, "fold"), counted(s.SampledTokens, "sampled token"))
	if s.UnusedSummaryTokens > 0 {
		fmt.Fprintf(&b, "unused     %d more tokens in background summaries\n", s.UnusedSummaryTokens)
	}
	if s.Scored > 0 {
		fmt.Fprintf(&b, "reward     mean %s; above %g: %d of %d scored (%.1f %%)%s\n",
			figures.Mean(s.MeanReward), s.SolvedAbove, s.Successes, s.Scored, 100*float64(s.Successes)/float64(s.Scored), figures.EstimateRemark(s.Stops[rollout.StopLot]))
		fmt.Fprintf(&b, "groups     %d of %d with zero variance: all their rollouts have the same reward, so they give no gradient\n", s.NoSpread, s.Tasks)
	}
	s.writeLeftOut(&b)
	for _, l := range s.Sources {
		fmt.Fprintf(&b, "source     %s\n", l.text())
	}
	if s.Truncated > 0 {
		fmt.Fprintf(&b, "truncated  %d of %d rollouts: a limit ended them or one of their replies\n", s.Truncated, s.Rollouts)
	}
	if n := s.Stops[rollout.StopProgramFailed]; n > 0 {
		fmt.Fprintf(&b, "crashed    %d of %d rollouts: their program ended with an error; --stop program_failed lists them\n", n, s.Rollouts)
	}
	for _, stop := range slices.Sorted(maps.Keys(s.Stops)) {
		fmt.Fprintf(&b, "  %6d   %s: %s\n", s.Stops[stop], stop, stop.Sentence())
	}
	s.writeErrors(&b)
	if len(s.First) < s.Matching {
		fmt.Fprintf(&b, "the first %d of %d rollouts:\n", len(s.First), s.Matching)
	}
	for _, l := range s.First {
		fmt.Fprintln(&b, l.text())
	}
	_, err := io.WriteString(w, shown(b.String()))
	return err
}

func (l RolloutLine) text() string {
	text := fmt.Sprintf("%s  task %s, %s, reward %s, %s", cmp.Or(l.ID, "(no sequence)"), taskName(l.Source, l.Task), counted(l.Turns, "turn"), number(l.Reward), l.Stop)
	switch {
	case l.Failure != "":
		return text + ": " + oneLine(l.Failure)
	case l.Truncated && !l.Stop.Truncated():
		return text + ", a reply was truncated"
	}
	return text
}

// number prints a value, or "none".
func number(v *float64) string {
	if v == nil {
		return "none"
	}
	return figures.Exact(*v)
}
