package dataset

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"focus/rollout"
)

// RewardInfo is one reward of the job. Their sum, with the weights, is the column
// `reward_outcome`, unless all weights are 0.
type RewardInfo struct {
	Name   string  `json:"name"`
	Weight float64 `json:"weight"`
	// Value is null if the reward does not apply to the rollout, or if it broke.
	Value *float64 `json:"value"`
	// Extra explains the value, for example with the answer that was found.
	Extra json.RawMessage `json:"extra,omitempty"`
	// MistakeTurn is the turn that the reward blames, if it gives a number.
	MistakeTurn *int `json:"mistake_turn,omitempty"`
	// Failure is set if the reward broke.
	Failure *FailureInfo `json:"failure,omitempty"`
}

// rewards describes the rewards of a rollout. The details of their failures can differ
// between equal runs.
func rewards(parts []rollout.Part) (out []RewardInfo, details map[string]string, err error) {
	for _, p := range parts {
		r := RewardInfo{Name: p.Name, Weight: p.Weight, Value: p.Value, Extra: shallow(p.Extra)}
		if t := p.MistakeTurn; t != nil && *t >= 0 && *t != rollout.ThisTurn {
			r.MistakeTurn = t
		}
		if len(p.Extra) > 0 && !json.Valid(r.Extra) {
			return nil, nil, fmt.Errorf("reward %s: its extra is not JSON", p.Name)
		}
		if f := p.Failure; f != nil {
			r.Failure = &FailureInfo{f.Class, f.Cause}
			if details == nil {
				details = map[string]string{}
			}
			details[p.Name] = strings.ToValidUTF8(f.Detail, "\uFFFD")
		}
		out = append(out, r)
	}
	return out, details, nil
}

// checkParts compares the outcome of a row with its rewards.
func checkParts(s *Sample, say say) {
	counted := slices.DeleteFunc(slices.Clone(s.Info.Rewards), func(r RewardInfo) bool { return r.Weight == 0 })
	if len(counted) == 0 {
		return // the outcome comes from the environment
	}
	want, got := sumOf(counted), s.RewardOutcome
	// Up to release 0.6.0, a reward of weight 0 also decided whether a rollout has a reward.
	if !isSameSum(want, got) && !isSameSum(sumOf(s.Info.Rewards), got) {
		say(ErrReward, NoTurn, "reward_outcome is %s, the rewards in info sum to %s", number(got), number(want))
	}
}

func sumOf(rewards []RewardInfo) *float64 {
	parts := make([]rollout.Part, len(rewards))
	for i, r := range rewards {
		parts[i] = rollout.Part{Weight: r.Weight, Value: r.Value}
		if r.Failure != nil {
			parts[i].Failure = &rollout.Failure{}
		}
	}
	return rollout.WeightedSum(parts)
}

func isSameSum(want, got *float64) bool {
	if want == nil || got == nil {
		return want == got
	}
	return math.Abs(*want-*got) <= 1e-9*max(1, math.Abs(*want))
}

// text describes a reward for a person.
func (r RewardInfo) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "reward %s: %s, weight %g", r.Name, number(r.Value), r.Weight)
	if r.Failure != nil {
		fmt.Fprintf(&b, ", failure: %s", r.Failure.Cause)
	}
	if len(r.Extra) > 0 {
		fmt.Fprintf(&b, ", %s", oneLine(string(r.Extra)))
	}
	return b.String()
}
