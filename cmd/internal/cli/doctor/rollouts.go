package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/fault/secret"
	"focus/policy"
	"focus/rollout"
)

// Example is the first prompt and reply of one rollout, as the model saw and wrote them, and how the rollout ended.
type Example struct {
	Task       string             `json:"task"`
	Prompt     string             `json:"prompt"`
	Reply      string             `json:"reply"`
	Reward     *float64           `json:"reward"`
	StopReason rollout.StopReason `json:"stop_reason"`
	// Rollout is all of it, as focus inspect prints it.
	Rollout string `json:"rollout"`
}

// shownText is how many characters are shown of a text that the model did not write. A request for notes fits.
const shownText = 2400

// describeRollouts adds what the tasks have shown.
func (r *Rehearsal) describeRollouts(ctx context.Context, sum job.Summary, can policy.Abilities) {
	broken := sum.Failed + sum.RewardBroke
	counts := fmt.Sprintf("%d in %.1f s; %d failed, %d had a reward that failed, %d had a truncated reply",
		sum.Finished, sum.Elapsed, sum.Failed, sum.RewardBroke, sum.Cut)
	// One bad row among the first tasks must not keep a recipe from ever starting.
	if broken*rehearsedTasks > sum.Finished {
		r.fail("rollouts", counts, "fix the first errors, which the warnings show")
	} else {
		r.add("rollouts", counts, "")
	}
	if sum.Scored > 0 {
		r.add("rewards", fmt.Sprintf("mean %.3f of %d rollouts", sum.Reward/float64(sum.Scored), sum.Scored), "")
	} else if !sum.Distills {
		r.fail("rewards", "no rollout has one, so nothing would be trained", cmp.Or(sum.Obstacle(), "let the reward return a number for the rollout above"))
	}
	r.showRollout(ctx, sum.Dir, can)
}

// showRollout takes the example from a run.
func (r *Rehearsal) showRollout(ctx context.Context, dir string, can policy.Abilities) {
	if can.Decode == nil {
		return
	}
	// A secret must be masked before its text is shortened, which could leave half of it.
	decode := func(ids []rollout.TokenID) string {
		text, _ := can.Decode(ids)
		return secret.Of(ctx).Scrub(text)
	}
	rows, err := rowsToShow(dir)
	if len(rows) > 0 {
		r.Example, err = exampleOf(rows, decode)
	}
	if err != nil {
		r.fail("rows", err.Error(), "")
	}
}

// rowsToShow returns the first rollout of a run among those that show the most. It returns nil if none has a reply.
func rowsToShow(dir string) ([]*dataset.Sample, error) {
	run, err := dataset.Read(dir)
	if err != nil {
		return nil, err
	}
	var best rollout.RolloutID
	most := 0
	for s, err := range run.Samples() {
		if err != nil {
			return nil, err
		}
		if n := interestOf(s); n > most {
			best, most = s.RolloutID, n
		}
	}
	if most == 0 {
		return nil, nil
	}
	return run.Rollout(string(best))
}

// interestOf ranks a row: notes come first, then another rewrite, a reward, and any reply.
func interestOf(s *dataset.Sample) int {
	switch {
	case slices.ContainsFunc(s.Info.Turns, func(t dataset.TurnInfo) bool { return t.Fold != nil }):
		return 4
	case s.AfterFold():
		return 3
	case !hasReply(s):
		return 0
	case s.RolloutReward() != nil:
		return 2
	}
	return 1
}

func hasReply(s *dataset.Sample) bool {
	return s.Kind == dataset.KindTask && int(s.PromptLen) < s.Len()
}

func exampleOf(rows []*dataset.Sample, decode func([]rollout.TokenID) string) (*Example, error) {
	var whole strings.Builder
	if err := (dataset.Inspection{Decode: decode, MaxText: shownText}).WriteText(&whole, rows); err != nil {
		return nil, err
	}
	s := rows[max(0, slices.IndexFunc(rows, hasReply))]
	reply := s.TokenIDs[s.PromptLen:]
	if end := slices.Index(s.SampledMask[s.PromptLen:], 0); end >= 0 {
		reply = reply[:end]
	}
	return &Example{
		Task: string(s.TaskID), Prompt: decode(s.TokenIDs[:s.PromptLen]), Reply: decode(reply),
		Reward: s.RolloutReward(), StopReason: s.StopReason, Rollout: whole.String(),
	}, nil
}
