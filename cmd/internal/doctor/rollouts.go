package doctor

import (
	"fmt"
	"slices"

	"focus/cmd/internal/run/job"
	"focus/dataset"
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
}

// describeRollouts adds what the tasks have shown. ended is the error of their run.
func (r *Rehearsal) describeRollouts(sum job.Summary, ended error, can policy.Abilities) {
	if ended != nil {
		r.fail("rollouts", ended.Error(), "")
		return
	}
	broken := sum.Failed + sum.RewardBroke
	counts := fmt.Sprintf("%d in %.1f s; %d failed, %d had a reward that failed, %d had a truncated reply",
		sum.Finished, sum.Elapsed, sum.Failed, sum.RewardBroke, sum.Cut)
	// One bad row among the first tasks must not keep a recipe from ever starting.
	if broken*rehearsedTasks > sum.Finished {
		r.fail("rollouts", counts, "mend the first errors, which the warnings show")
	} else {
		r.add("rollouts", counts, "")
	}
	if sum.Scored > 0 {
		r.add("rewards", fmt.Sprintf("mean %.3f of %d rollouts", sum.Reward/float64(sum.Scored), sum.Scored), "")
	} else if !sum.Distills {
		r.fail("rewards", "no rollout has one, so nothing would be trained", "let the reward return a number for the reply above")
	}
	if can.Decode == nil {
		return
	}
	var err error
	r.Example, err = exampleOf(sum.Dir, can)
	if err != nil {
		r.fail("rows", err.Error(), "")
	}
}

// exampleOf returns the first rollout of a run that has a reward. If none has, it returns any with a reply, or nil.
func exampleOf(dir string, can policy.Abilities) (*Example, error) {
	run, err := dataset.Read(dir)
	if err != nil {
		return nil, err
	}
	var e *Example
	var shown rollout.RolloutID
	for s, err := range run.Samples() {
		if err != nil {
			return nil, err
		}
		start := int(s.PromptLen)
		if s.RolloutID == shown || s.Kind != dataset.KindTask || start == s.Len() {
			continue
		}
		shown = s.RolloutID
		reply := s.TokenIDs[start:]
		if end := slices.Index(s.SampledMask[start:], 0); end >= 0 {
			reply = reply[:end]
		}
		e = &Example{Task: string(s.TaskID), Reward: s.RolloutReward(), StopReason: s.StopReason}
		e.Prompt, _ = can.Decode(s.TokenIDs[:start])
		e.Reply, _ = can.Decode(reply)
		if e.Reward != nil {
			break
		}
	}
	return e, nil
}
