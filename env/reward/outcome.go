package reward

import "context"

// Env returns the reward that the environment gave at the end of the rollout. It combines
// that with other rewards.
func Env() Reward {
	return Reward{Name: "env", ReadsEnv: true, Score: func(_ context.Context, samples []Sample) []Score {
		out := make([]Score, len(samples))
		for i, s := range samples {
			out[i].Value = s.Outcome
			out[i].Agents = s.AgentOutcomes
		}
		return out
	}}
}
