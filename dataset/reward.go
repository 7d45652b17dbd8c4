package dataset

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"focus/rollout"
)

// RewardInfo is one reward of the job. Their sum, with the weights, is the column
// `reward_outcome`.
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
	if len(s.Info.Rewards) == 0 {
		return
	}
	parts := make([]rollout.Part, len(s.Info.Rewards))
	for i, r := range s.Info.Rewards {
		parts[i] = rollout.Part{Weight: r.Weight, Value: r.Value}
		if r.Failure != nil {
			parts[i].Failure = &rollout.Failure{}
		}
	}
	want, got := rollout.WeightedSum(parts), s.RewardOutcome
	if (want == nil) != (got == nil) || want != nil && math.Abs(*want-*got) > 1e-9*max(1, math.Abs(*want)) {
		say(ErrReward, NoTurn, "reward_outcome is %s, the rewards in info sum to %s", number(got), number(want))
	}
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
