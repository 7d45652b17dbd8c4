package rollout

import (
	"encoding/json"
	"slices"
)

// Part is one reward of an ended rollout. A job can have several, each with a weight.
type Part struct {
	Name   string
	Weight float64
	// Uncounted says that the reward is only recorded, so the rollout is scored as if the job did not have it.
	Uncounted bool `json:",omitempty"`
	// Value is nil if the reward does not apply to the rollout, or if it broke.
	Value *float64
	// Agents is nil unless the reward gives agents their own values.
	Agents AgentScores `json:",omitempty"`
	// Extra is a JSON object that explains the value.
	Extra json.RawMessage
	// Report is the output of the tests that the reward has run, if it has one.
	Report string `json:",omitempty"`
	// MistakeTurn is as in [Transition].
	MistakeTurn *int
	// Hack is set if the reward has caught one.
	Hack *Hack `json:",omitempty"`
	// Failure is set if the reward broke. If it has a Value too, the job asked for that
	// value in this case.
	Failure *Failure
}

// BreaksSum reports whether the rollout has no reward because this one broke.
func (p Part) BreaksSum() bool { return p.Value == nil && p.Failure != nil && !p.Uncounted }

// Judged reports whether the rewards of a job replace those of the environment.
func (s State) Judged() bool {
	return slices.ContainsFunc(s.Parts, func(p Part) bool { return !p.Uncounted })
}

// WeightedSum returns the sum of weight times value. Parts that do not apply or count are left out.
// It is nil if no part applies or if one has no value because it broke: a sum without it
// would be another reward.
func WeightedSum(parts []Part) *float64 {
	var sum *float64
	for _, p := range parts {
		if p.BreaksSum() {
			return nil
		}
		if p.Value != nil && !p.Uncounted {
			v := p.Weight * *p.Value
			sum = addPart(sum, &v)
		}
	}
	return sum
}

// MaxReward is the largest reward that can be used. Advantages are float32, and the mean
// and spread of much larger rewards overflow.
const MaxReward = 1e30
