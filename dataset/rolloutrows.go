package dataset

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// builtRow is a row with its turns.
type builtRow struct {
	*Sample
	turns []*rollout.Turn
}

// rolloutRows builds the rows of one rollout.
type rolloutRows struct {
	Tree
	task  TaskInfo
	tools *toolColumn
	// branch has the nodes from the root to end, where the rollout ended.
	branch []int32
	end    Checkpoint
	places map[*rollout.Turn]place
	// start and kept are those of [Tree.rewoundTo].
	start int32
	kept  *int
	// severalNames says that the tree has agents with different names.
	severalNames bool
	memory       *columns
	files        pictureFiles
	// described has the messages of describedRow, the last row of the state's own conversation so far.
	described    []rollout.Message
	describedRow int32
	// messages has those of each row.
	messages [][]rollout.Message
	// prefixes gets the fingerprints of the rows.
	prefixes map[*Sample]fingerprint
}

func (r *rolloutRows) build() ([]builtRow, error) {
	regions := untrainedFirst(rollout.Regions(r.end.State.Turns()))
	r.messages = make([][]rollout.Message, len(regions))
	var out []builtRow
	for i, region := range regions {
		s, err := r.blank(i, i == len(regions)-1, region)
		if err != nil {
			return nil, err
		}
		r.nameAgent(s, region)
		if err := r.fill(s, region, r.credited(region.Turns[0])); err != nil {
			return nil, fmt.Errorf("row %d: %w", i, err)
		}
		s.noteEarned(region.Turns, r.end.Earned)
		s.Info.Invalid = r.invalid(region)
		s.Valid = s.Info.Invalid == ""
		if err := r.describe(s, region.Turns); err != nil {
			return nil, fmt.Errorf("row %d: messages: %w", i, err)
		}
		out = append(out, builtRow{s, region.Turns})
	}
	noteSplitReplies(out)
	return out, noteEpisode(out, &r.end.State)
}

// untrainedFirst moves the regions of untrained model names, of side questions and of unread notes to the front. Some trainers read the
// reward from the last row of a rollout, so that row must be a valid one of the task.
func untrainedFirst(regions []rollout.Region) []rollout.Region {
	var untrained, others []rollout.Region
	for _, region := range regions {
		first := region.Turns[0]
		if rollout.UnusedReason(first.Unused()) == rollout.UnusedUntrained || first.IsSideQuestion() || first.Fold != nil && first.Unused() != "" {
			untrained = append(untrained, region)
		} else {
			others = append(others, region)
		}
	}
	// A program's reply that follows a branch point stands last in the log, even if the program has not used it.
	for i, region := range slices.Backward(others) {
		if region.Turns[0].Unused() == "" {
			return slices.Concat(untrained, others[:i], others[i+1:], others[i:i+1])
		}
	}
	return append(untrained, others...)
}

// describe writes the messages and tools of a row with these turns.
func (r *rolloutRows) describe(s *Sample, turns []*rollout.Turn) (err error) {
	last := turns[len(turns)-1]
	if f := s.Info.Turns[len(turns)-1].Fold; last.Kind().Separate() && f != nil && !f.Accepted && f.Issue == "" {
		s.volatile().SubAgent = true
	}
	if c := last.Conversation; c != nil && !last.IsSideQuestion() && (last.Fold == nil || c.Messages.Len() > 0) {
		s.Info.Unfinished = c.Unfinished
		list := shownIn(c).AppendTo(nil)
		s.noteReplies(turns, list)
		if last.Fold == nil {
			r.described, r.describedRow = list, s.Row
		}
		if err := r.fillMessages(s, list); err != nil {
			return err
		}
		s.Tools, err = r.tools.of(c.Tools)
		return err
	}
	if err := r.describeTask(s, turns[:len(s.turnsOfMessages())]); err != nil {
		return err
	}
	if last.Fold != nil && last.Accepted || last.Kind().Separate() {
		return r.describeFold(s, turns)
	}
	return nil
}

// describeTask writes the state's own conversation up to the last of the turns. It writes nothing for those of a fold.
func (r *rolloutRows) describeTask(s *Sample, turns []*rollout.Turn) (err error) {
	last := turns[len(turns)-1]
	if last.Agent != "" && last.Conversation == nil {
		return nil // the state has only the conversation of the main agent
	}
	list := conversation(r.end.State, last)
	if list == nil {
		return nil
	}
	s.Tools, err = r.tools.of(last.ToolsOr(r.Tools))
	if err != nil {
		return fmt.Errorf("tools: %w", err)
	}
	s.noteReplies(turns, list)
	r.described, r.describedRow = list, s.Row
	return r.fillMessages(s, list)
}

// credited reports whether the row of a turn has advantages and weights. This needs an
// edge with credit, and the rollout itself must not be left out. A shared edge
// can have credit although the last edge has none.
func (r *rolloutRows) credited(t *rollout.Turn) bool {
	return r.end.LeftOut == "" && r.end.creditOf(t).LeftOut == "" && r.end.State.Reason().Scored() &&
		slices.ContainsFunc(r.branch, func(n int32) bool { return n >= r.start && r.Nodes[n].creditOf(t).Advantages != nil })
}

// blank returns a row with the columns that do not come from its turns.
func (r *rolloutRows) blank(i int, last bool, region rollout.Region) (*Sample, error) {
	st := r.scoredState(region)
	sc := scored(st)
	s := &Sample{
		SampleID: sampleID(r.end.Rollout, i), RolloutID: r.end.Rollout, GroupID: r.Group, TaskID: r.Task.ID, TreeID: r.ID,
		Attempt: int32(max(1, r.end.Attempt)), Row: int32(i), IsLastRow: last,
		Kind: KindTask, Branch: r.branch,
		Reward: sc.reward, RewardOutcome: sc.outcome, RewardStep: sc.step, Return: sc.ret,
		StopReason: st.Reason(), Truncated: st.Truncated || st.Reason().Truncated(),
		OutcomeAdaptive: r.OutcomeAdaptive, GivenTurns: int32(r.GivenTurns),
		Agent: strings.ToValidUTF8(region.Turns[0].Agent, "\uFFFD"), Arrays: arraysOf(region),
	}
	if region.Tag == rollout.TagFold {
		s.Kind = KindFold
	}
	s.Info.Task, s.Info.Branch, s.Info.ZeroSpread, s.Info.RewoundTo = r.task, st.Branch, r.ZeroSpread, r.kept
	s.Info.Hinted = r.end.State.Hint != nil
	s.Info.Estimate = r.end.Estimate
	s.Info.EstimatedReward = r.end.EstimatedReward
	s.Info.Lots = r.end.Lots
	if r.end.Probe {
		s.Kind = KindProbe
	}
	var v VolatileInfo
	if f := st.Failure; f != nil {
		s.Info.Failure, v.FailureDetail = &FailureInfo{f.Class, f.Cause}, strings.ToValidUTF8(f.Detail, "\uFFFD")
	}
	if end := st.BrokenEnd(); last && end != nil && end.Failure != nil {
		v.EnvFailure = &FailureInfo{end.Failure.Class, end.Failure.Cause}
		v.FailureDetail = strings.ToValidUTF8(end.Failure.Detail, "\uFFFD")
	}
	var err error
	if st.Reason().Scored() {
		s.Info.Rewards, v.RewardFailures, err = rewards(st.Parts)
		s.Info.Hack = st.Hack()
	}
	for i, t := range region.Turns {
		v.Diffs = appendDiffs(v.Diffs, t.Transition, i)
	}
	if last {
		v.Report = report(st)
		v.Metrics = lastMetrics(st)
		v.Diffs = appendDiffs(v.Diffs, st.Settled, NoTurn)
	}
	if last && st.Output != nil {
		v.Output = strings.ToValidUTF8(*st.Output, "\uFFFD")
	}
	if v.FailureDetail != "" || v.EnvFailure != nil || v.RewardFailures != nil || v.Report != "" || v.Output != "" || v.Diffs != nil || v.Metrics != nil {
		s.Info.Volatile = &v
	}
	if n := region.Turns[len(region.Turns)-1].ToolChanges; n > 0 {
		s.volatile().ToolChanges = n
	}
	if last && r.kept != nil {
		s.volatile().ApartAt = r.start
	}
	if last && s.Info.Hinted {
		first := slices.IndexFunc(r.branch, func(n int32) bool { return r.Nodes[n].State.Hint != nil })
		s.volatile().HintedAt = r.branch[first] // at the latest, that is the end
	}
	return s, err
}

// report returns what the tests printed that scored a rollout.
func report(s rollout.State) string {
	end := s.Settled
	if last := s.Last(); end == nil && last != nil {
		end = last.Transition
	}
	var reports []string
	if end != nil && end.Report != "" {
		reports = append(reports, end.Report)
	}
	for _, p := range s.Parts {
		if p.Report != "" {
			reports = append(reports, p.Report)
		}
	}
	return strings.ToValidUTF8(strings.Join(reports, "\n\n"), "\uFFFD")
}

// lastMetrics returns the last value of each metric of the environment, or nil.
func lastMetrics(s rollout.State) (last rollout.Metrics) {
	for name, value := range s.Metrics() {
		if last == nil {
			last = rollout.Metrics{}
		}
		if _, seen := last[name]; !seen {
			last[name] = value
		}
	}
	return last
}

// appendDiffs appends the diffs of a transition, which may be nil.
func appendDiffs(all []DiffInfo, tr *rollout.Transition, turn int) []DiffInfo {
	if tr == nil {
		return all
	}
	for _, d := range tr.Diffs {
		all = append(all, DiffInfo{turn, d})
	}
	return all
}

// invalid returns why a row must not be trained on, or an empty string.
func (r *rolloutRows) invalid(region rollout.Region) string {
	if !r.end.State.Reason().Scored() {
		return InvalidFailed
	}
	if r.end.Probe {
		return InvalidProbe
	}
	if why := cmp.Or(region.Turns[0].Unused(), r.end.LeftOut, r.end.creditOf(region.Turns[0]).LeftOut); why != "" {
		return why
	}
	for _, t := range region.Turns {
		if !t.Exact {
			return InvalidInexact
		}
	}
	for _, t := range region.Turns {
		if t.Logprobs == nil && t.Context.Len() > t.PrefixLen {
			return InvalidUnscored
		}
	}
	return ""
}

// scores has the reward columns of a rollout.
type scores struct{ reward, outcome, step, ret *float64 }

// scored returns no rewards for a rollout that failed or was cancelled.
func scored(s rollout.State) scores {
	if !s.Reason().Scored() {
		return scores{}
	}
	parts := s.Scores()
	out := scores{outcome: parts.Outcome, step: parts.Step}
	if r, ok := s.Reward(); ok {
		out.reward = &r
	}
	if r, ok := s.Return(); ok {
		out.ret = &r
	}
	return out
}

func taskInfo(t rollout.Task) (TaskInfo, error) {
	t.Truth, t.Meta = shallow(t.Truth), shallow(t.Meta)
	for name, raw := range map[string]json.RawMessage{"truth": t.Truth, "meta": t.Meta} {
		if len(raw) > 0 && !json.Valid(raw) {
			return TaskInfo{}, fmt.Errorf("task %s: its %s is not JSON", t.ID, name)
		}
	}
	info := TaskInfo{Family: t.Family, Index: t.Index, Seed: t.Seed, Truth: t.Truth, Meta: t.Meta, Source: t.Source, Draw: t.Draw}
	if t.TemplateKwargs != "" {
		info.TemplateKwargs = shallow(json.RawMessage(t.TemplateKwargs))
	}
	return info, nil
}
