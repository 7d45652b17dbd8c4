package reward

import (
	"context"
)

// Env returns the reward that the environment gave at the end of the rollout. It combines
// that with other rewards.
func Env() Reward {
	r := Reward{Name: "env", Score: func(_ context.Context, samples []Sample) []Score {
		out := make([]Score, len(samples))
		for i, s := range samples {
			out[i].Value = s.Outcome
			out[i].Agents = s.AgentOutcomes
		}
		return out
	}}
	r.ReadsEnv = true
	r.IsOutcome = true
	r.NoMistakeTurn = true
	return r
}
