// Package mathverify has the reward math. The Python package math-verify decides whether the last
// reply, without its reasoning, gives the truth: a number, a formula, an interval, a set or a matrix.
package mathverify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"focus/env/internal/answers"
	"focus/env/python"
	"focus/env/reward"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// New loads the reward `math` in the Python workers of host. It returns an error if their Python does not have
// math-verify.
func New(ctx context.Context, host *python.Host) (reward.Reward, error) {
	loaded, err := host.Reward(ctx, python.RewardConfig{Path: "focus_worker.math_reward", Name: "compute_score", Convention: "plain"})
	if err != nil {
		return reward.Reward{}, err
	}
	return reward.Reward{Name: "math", Score: scorer{loaded}.score, Check: check, Input: reward.Sample.Answer, NoMistakeTurn: true}, nil
}

func check(tasks []rollout.Task) error {
	for _, t := range tasks {
		if _, err := withAnswers(t); err != nil {
			return err
		}
	}
	return nil
}

// withAnswers returns a task whose truth is the list of correct answers. The task has no row, so that no column can
// take the place of an argument of the Python reward.
func withAnswers(t rollout.Task) (rollout.Task, error) {
	list, err := answers.Of(t.Truth)
	if err != nil {
		return t, fmt.Errorf("%s: %w", cmp.Or(t.Origin, "task "+string(t.ID)), err)
	}
	truth, err := json.Marshal(list)
	return rollout.Task{ID: t.ID, Origin: t.Origin, Index: t.Index, Truth: truth}, err
}

type scorer struct{ loaded reward.Reward }

func (s scorer) score(ctx context.Context, samples []reward.Sample) []reward.Score {
	out := make([]reward.Score, len(samples))
	var asked []reward.Sample
	var places []int
	for i, sample := range samples {
		var err error
		sample.Task, err = withAnswers(sample.Task)
		if err != nil {
			// A row without an answer is no fault of the policy, so the rollout gets no reward instead of 0.
			out[i].Failure = &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: reward.CauseNoTruth, Detail: err.Error()}
			continue
		}
		asked = append(asked, sample)
		places = append(places, i)
	}
	for i, score := range s.loaded.Score(ctx, asked) {
		if score.Failure != nil {
			score = s.afterFailure(ctx, asked[i], score.Failure)
		}
		out[places[i]] = score
	}
	return out
}

// afterFailure gives 0 to a reply that math-verify cannot cope with, such as 9^{9^{9^9}}. Without a reward, that reply
// would escape its loss. If a plain number fails too, the truth or the package is at fault, and there is no score.
func (s scorer) afterFailure(ctx context.Context, sample reward.Sample, f *rollout.Failure) reward.Score {
	if f.Class != rollout.FailureTask {
		return reward.Score{Failure: scoring.OfBuiltIn(f)}
	}
	sample.Chosen = new("0")
	if plain := s.loaded.Score(ctx, []reward.Sample{sample})[0]; plain.Failure != nil {
		return reward.Score{Failure: scoring.OfBuiltIn(plain.Failure)}
	}
	extra, _ := json.Marshal(map[string]any{"answer": nil, "error": f.Cause}) // texts can always be written
	return reward.Score{Value: new(0.0), Extra: extra}
}
