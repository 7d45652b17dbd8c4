package job

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	single "focus/env/reply"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/batch/facts"
	"focus/internal/config"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// calls records what a reward was asked.
type calls struct {
	mu     sync.Mutex
	groups [][]reward.Sample
}

// length scores a reply by its number of characters and records the call.
func (c *calls) length(_ context.Context, samples []reward.Sample) []reward.Score {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.groups = append(c.groups, samples)
	out := make([]reward.Score, len(samples))
	for i, s := range samples {
		v := float64(len(s.Answer()))
		out[i] = reward.Score{Value: &v, Extra: []byte(fmt.Sprintf(`{"answer":%q}`, s.Answer()))}
	}
	return out
}

type rewardKeys struct {
	Weight  float64 `yaml:"weight"`
	OnError string  `yaml:"on_error"`
}

// withReward returns a registry with the reward "tested" and single replies.
func withReward(script scripted.Script, score func(context.Context, []reward.Sample) []reward.Score) *Registry {
	r := registry(script)
	config.Register(&r.Envs, single.Name, "", func(_ Deps, c single.Config) (env.Env, error) { return single.New(c) })
	config.RegisterDefaults(&r.Rewards, "tested", "", rewardKeys{Weight: 1}, func(_ Deps, c rewardKeys) (Reward, error) {
		return Reward{Name: "tested", Score: score, Weight: c.Weight, OnError: c.OnError}, nil
	})
	config.Register(&r.Strategies, "tried", "", func(Deps, none) (search.Strategy, error) { return strategies()["tried"], nil })
	return r
}

// answering replies with one to five letters.
func answering(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	return reply(strings.Repeat("a", 1+int(c.Sampling.Seed%5))), nil
}

// questions is a job of three questions with four replies each.
func questions(t *testing.T, reward string) string {
	t.Helper()
	rows := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(rows, []byte("{\"id\":\"a\",\"prompt\":\"x\"}\n{\"id\":\"b\",\"prompt\":\"y\"}\n{\"id\":\"c\",\"prompt\":\"z\"}\n"), 0o600))
	return fmt.Sprintf("seed: 5\ntasks: {path: %q}\nreward: %s\npolicy: {kind: scripted}\nsearch: {kind: group, size: 4}\n", rows, reward)
}

func run(t *testing.T, l *Live) (Summary, string, error) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "run")
	sum, err := l.Run(t.Context(), Options{Out: dir})
	return sum, dir, err
}

func TestRewardSeesAllRolloutsOfATaskInOrder(t *testing.T) {
	var asked calls
	sum, dir, err := run(t, opened(t, withReward(answering, asked.length), questions(t, "tested")))
	require.NoError(t, err)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	require.Len(t, asked.groups, 3, "one call for each task")
	for _, g := range asked.groups {
		require.Len(t, g, 4)
		for _, s := range g {
			require.Equal(t, g[0].Task.ID, s.Task.ID)
			require.Equal(t, s.Answer(), s.Text, "special tokens are left out")
			require.Equal(t, []rollout.Message{rollout.User(string(rune('x' + s.Task.Index)))}, s.Prompt)
		}
	}
	for _, s := range samplesOf(t, dir) {
		require.Len(t, s.Info.Rewards, 1)
		require.Equal(t, *s.Info.Rewards[0].Value, *s.Reward)
		require.Contains(t, string(s.Info.Rewards[0].Extra), "answer")
	}
	require.Equal(t, 12, sum.Rewards["tested"].Scored)
	require.Equal(t, 12, sum.Scored)
}

func TestRewardsAreAddedWithTheirWeights(t *testing.T) {
	_, dir, err := run(t, opened(t, withReward(answering, new(calls).length), questions(t, "{kind: tested, weight: -0.5}")))
	require.NoError(t, err)
	for _, s := range samplesOf(t, dir) {
		require.Equal(t, -0.5**s.Info.Rewards[0].Value, *s.Reward)
	}
}

func TestStrategyThatReadsRewardsGetsThemEarly(t *testing.T) {
	var asked calls
	sum, dir, err := run(t, opened(t, withReward(answering, asked.length), questions(t, "tested"), "search=tried"))
	require.NoError(t, err)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	require.Len(t, asked.groups, sum.Finished)
	for _, g := range asked.groups {
		require.Len(t, g, 1)
	}
	for _, s := range samplesOf(t, dir) {
		require.NotNil(t, s.Reward)
	}
}

func TestWhatBreaksIsNeverAScore(t *testing.T) {
	const skips = "{kind: tested, on_error: skip}"
	one := 1.0
	broken := &rollout.Failure{Class: rollout.FailureTask, Cause: reward.CauseRaised, Detail: "score.py:3: KeyError"}
	down := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: reward.CauseUnreachable, Detail: "connection refused"}
	for _, tc := range []struct {
		name, reward string
		bad          func() []reward.Score
		cause        string
		want         *float64
	}{
		{"raised", skips, func() []reward.Score { return []reward.Score{{Failure: broken}} }, reward.CauseRaised, nil},
		{"raised, scored 0", "{kind: tested, on_error: zero}", func() []reward.Score { return []reward.Score{{Failure: broken}} }, reward.CauseRaised, new(float64)},
		{"unreachable", skips, func() []reward.Score { return []reward.Score{{Failure: down}} }, reward.CauseUnreachable, nil},
		{"no number", skips, func() []reward.Score { nan := math.NaN(); return []reward.Score{{Value: &nan}} }, reward.CauseNotANumber, nil},
		{"does not apply", "tested", func() []reward.Score { return []reward.Score{{}} }, "", nil},
		{"a panic", skips, func() []reward.Score { panic("oh") }, "reward_panic", nil},
		{"too few scores", skips, func() []reward.Score { return nil }, reward.CauseWrongLength, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			// The first task is scored, so that the job does not give up.
			score := func(_ context.Context, samples []reward.Sample) []reward.Score {
				if samples[0].Task.ID == "a" {
					return []reward.Score{{Value: &one}, {Value: &one}, {Value: &one}, {Value: &one}}
				}
				var out []reward.Score
				for range samples {
					out = append(out, tc.bad()...)
				}
				return out
			}
			sum, dir, err := run(t, opened(t, withReward(answering, score), questions(t, tc.reward)))
			require.NoError(t, err)
			require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
			if tc.cause != "" {
				require.Equal(t, 8, sum.Failures[tc.cause])
			}
			for _, s := range samplesOf(t, dir) {
				if s.TaskID == "a" {
					require.Equal(t, 1.0, *s.Reward)
					continue
				}
				require.Equal(t, tc.want, s.Reward)
				require.Equal(t, rollout.StopAnswered, s.StopReason)
			}
		})
	}
}

func TestJobWithOnlyBrokenRewardsFails(t *testing.T) {
	score := func(_ context.Context, samples []reward.Sample) []reward.Score {
		out := make([]reward.Score, len(samples))
		for i := range out {
			out[i].Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: reward.CauseRaised, Detail: "score.py:3: KeyError: 'solution'"}
		}
		return out
	}
	_, _, err := run(t, opened(t, withReward(answering, score), questions(t, "{kind: tested, on_error: skip}")))
	gaveUp, ok := errors.AsType[*engine.GaveUpError](err)
	require.True(t, ok, "%v", err)
	require.ErrorContains(t, gaveUp, "score.py:3: KeyError: 'solution'")
}

func TestJobWithoutARewardIsRefused(t *testing.T) {
	p, err := Parse(withReward(answering, nil), "job.yaml", []byte(strings.Replace(questions(t, "tested"), "reward: tested", "env: reply", 1)), nil)
	require.NoError(t, err)
	_, err = p.Open(t.Context())
	require.ErrorContains(t, err, "reward: is missing: the environment reply gives no rewards")
}

// A second stop interrupts the rewards. What they return then says nothing about the rollouts.
func TestInterruptedRewardsAreNotWritten(t *testing.T) {
	for _, search := range []string{"{kind: group, size: 4}", "tried"} {
		t.Run(search, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			score := func(ctx context.Context, samples []reward.Sample) []reward.Score {
				cancel()
				down := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: reward.CauseUnreachable, Detail: ctx.Err().Error()}
				return slices.Repeat([]reward.Score{{Failure: down}}, len(samples))
			}
			sum, err := opened(t, withReward(answering, score), questions(t, "tested"), "search="+search).Run(ctx, Options{Out: filepath.Join(t.TempDir(), "run")})
			require.NoError(t, err)
			require.Zero(t, sum.Groups)
			require.Positive(t, sum.Dropped)
			require.Empty(t, sum.Rewards)
		})
	}
}

// Rollouts that wait for their rewards stand between those that fail.
func TestJobWithSomeFailedRolloutsGoesOn(t *testing.T) {
	var times atomic.Int64
	half := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if times.Add(1)%2 == 0 {
			return nil, &policy.Error{Kind: policy.KindRefused, Server: "fake"}
		}
		return answering(ctx, c)
	}
	sum, _, err := run(t, opened(t, withReward(half, new(calls).length), questions(t, "tested"), "run.concurrency=1", "run.give_up_after=2"))
	require.NoError(t, err)
	require.Equal(t, 6, sum.Failed)
	require.Equal(t, 6, sum.Scored)
}

// An environment without a score that ends a rollout at a time limit has not broken.
func TestTimeLimitIsNoBrokenReward(t *testing.T) {
	s := rollout.NewState(rollout.Task{}, nil, nil, nil).WithTurn(&rollout.Turn{Transition: &rollout.Transition{
		Done: true, Stop: rollout.StopTimeLimit, Failure: &rollout.Failure{Class: rollout.FailureTask, Cause: env.CauseTimeLimit},
	}})
	require.Nil(t, facts.RewardFailure(s))
}

// silent is a policy that was written before there were rewards.
type silent struct{ policy.Policy }

func (s silent) Abilities() policy.Abilities {
	a := s.Policy.Abilities()
	a.Text = nil
	return a
}

func TestPolicyWithoutTextIsRefused(t *testing.T) {
	r := withReward(answering, nil)
	config.Register(&r.Policies, "scripted", "", func(Deps, none) (policy.Policy, error) { return silent{scripted.New(answering)}, nil })
	p, err := Parse(r, "job.yaml", []byte(questions(t, "tested")), nil)
	require.NoError(t, err)
	_, err = p.Open(t.Context())
	require.ErrorContains(t, err, "policy: this policy cannot be used with rewards")
}

// The rewards of the job replace all rewards of the environment, also those of its steps.
func TestRewardReplacesStepRewards(t *testing.T) {
	two, half := 2.0, 0.5
	e := stepping{reward: &half}
	zero := func(_ context.Context, samples []reward.Sample) []reward.Score {
		out := make([]reward.Score, len(samples))
		for i, s := range samples {
			if s.Outcome == nil || *s.Outcome != 1 {
				t.Errorf("the environment gave %v, want the sum of its steps", s.Outcome)
			}
			out[i].Value = &two
		}
		return out
	}
	r := withReward(answering, zero)
	config.Register(&r.Envs, "stepping", "", func(Deps, none) (env.Env, error) { return e, nil })
	sum, dir, err := run(t, opened(t, r, questions(t, "tested"), "env=stepping", "warnings.env-reward-unused=ignore"))
	require.NoError(t, err)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	for _, s := range samplesOf(t, dir) {
		require.Equal(t, 2.0, *s.Reward)
		require.Nil(t, s.RewardStep)
	}
}

// stepping gives a reward for each of two replies.
type stepping struct{ reward *float64 }

func (stepping) Reset(_ context.Context, t rollout.Task) (env.Start, error) {
	return env.Start{Session: env.Session{State: 0}, Messages: t.Messages}, nil
}

func (e stepping) Step(_ context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	n := s.State.(int) + 1
	tr := &rollout.Transition{Action: a, Reward: e.reward, Done: n == 2}
	if !tr.Done {
		tr.Observations = []rollout.Message{rollout.User("again")}
	}
	return env.Session{State: n}, tr, nil
}

func (e stepping) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return e.Step(ctx, s, a)
}

func (stepping) Abilities() env.Abilities { return env.Abilities{Immutable: true} }
