package tally

import (
	"github.com/tidwall/gjson"

	"focus/internal/client/chatapi"
	"focus/rollout"
)

// Scores has the rewards of the rollouts. The mean reward and the warnings about missing rewards come from it.
type Scores struct {
	// Scored counts the rollouts with a reward, and Solved those with a reward above 0.
	Scored int     `json:"scored"`
	Solved int     `json:"solved"`
	Reward float64 `json:"reward_sum"`
	// Negative is what the rewards below 0 have taken from Reward. So it never falls, and nor does the sum of the two.
	Negative float64 `json:"negative_reward_sum,omitempty"`
	// Successes is what people are shown. Solved remains for the readers of JSON.
	Successes Successes `json:"successes,omitzero"`
	// Hinted and Probes count the hinted rollouts and the probes with a reward. Scored leaves them out.
	Hinted Successes `json:"hinted,omitzero"`
	Probes Successes `json:"probes,omitzero"`
	// Unscored counts the rollouts without a reward by stop reason. Infrastructure failures
	// are not counted.
	Unscored map[rollout.StopReason]int `json:"unscored,omitempty"`
	// RewardBroke counts the rollouts without a reward whose reward raised an error or could not be reached.
	RewardBroke int `json:"rollouts_with_broken_reward,omitempty"`
	// EnvBroke counts the part of RewardBroke in which the error came from the environment.
	EnvBroke int `json:"rollouts_with_broken_env,omitempty"`
	// Rewards has the rewards of the job by their names.
	Rewards map[string]RewardCount `json:"rewards,omitempty"`
	// UnusedEnvReward has the rewards of the environment that do not count.
	UnusedEnvReward UnusedReward `json:"unused_env_reward,omitzero"`
	// Hacks counts the rollouts with a caught reward hack, by its name.
	Hacks map[string]int `json:"hacks,omitempty"`
	// Agents has the rewards of the agents of a program by their names.
	Agents map[string]AgentCount `json:"agents,omitempty"`
}

func (s *Scores) add(o *Scores) {
	s.Scored += o.Scored
	s.Solved += o.Solved
	s.Reward += o.Reward
	s.Negative += o.Negative
	s.RewardBroke += o.RewardBroke
	s.EnvBroke += o.EnvBroke
	s.Successes.add(o.Successes)
	s.Hinted.add(o.Hinted)
	s.Probes.add(o.Probes)
	s.UnusedEnvReward.add(o.UnusedEnvReward)
	sum(&s.Unscored, o.Unscored)
	sum(&s.Hacks, o.Hacks)
	for name, r := range o.Rewards {
		s.reward(name, r)
	}
	for name, c := range o.Agents {
		s.agent(name, c)
	}
}

func (s *Scores) addReward(reward float64) {
	s.Reward += reward
	s.Negative += max(0, -reward)
}

// WithoutScore returns the number of rollouts without a reward. Infrastructure failures are not
// counted.
func (s Scores) WithoutScore() int {
	n := 0
	for _, count := range s.Unscored {
		n += count
	}
	return n
}

func (s *Scores) reward(name string, r RewardCount) {
	if s.Rewards == nil {
		s.Rewards = map[string]RewardCount{}
	}
	o := s.Rewards[name]
	s.Rewards[name] = RewardCount{
		Weight: r.Weight, Scored: r.Scored + o.Scored, Sum: r.Sum + o.Sum,
		Skipped: r.Skipped + o.Skipped, Failed: r.Failed + o.Failed, AsZero: r.AsZero + o.AsZero,
		Shortened: r.Shortened + o.Shortened,
	}
}

// RewardCount counts the results of one reward of the job.
type RewardCount struct {
	Weight float64 `json:"weight"`
	// Scored counts the rollouts with a value, and Sum adds the values up, without the weight.
	Scored int     `json:"scored"`
	Sum    float64 `json:"sum"`
	// Skipped counts the rollouts to which the reward does not apply.
	Skipped int `json:"not_applicable"`
	// Failed counts the rollouts for which the reward broke. AsZero counts the rollouts among them that got the value
	// 0, because the job has `on_error: zero`.
	Failed int `json:"failed"`
	AsZero int `json:"failed_scored_zero"`
	// Shortened counts the rollouts that a judge has read with gaps.
	Shortened int `json:"shortened,omitempty"`
}

// countOf counts one result.
func countOf(p rollout.Part) RewardCount {
	r := RewardCount{Weight: p.Weight}
	if p.Value != nil {
		r.Scored, r.Sum = 1, *p.Value
	}
	if gjson.GetBytes(p.Extra, chatapi.ShortenedKey).Bool() {
		r.Shortened = 1
	}
	switch {
	case p.Failure != nil && p.Value != nil:
		r.Failed, r.AsZero = 1, 1
	case p.Failure != nil:
		r.Failed = 1
	case p.Value == nil:
		r.Skipped = 1
	}
	return r
}
