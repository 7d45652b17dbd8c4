package mathverify

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

func TestARowWithoutAnAnswerGetsNoRewardAndShiftsNoOther(t *testing.T) {
	tasks := []rollout.Task{
		{Index: 0, Truth: json.RawMessage(`"1/2"`)},
		{Index: 1, Origin: "tasks.jsonl:2"},
		{Index: 2, Truth: json.RawMessage(`["3", "4"]`)},
	}
	var truths []string
	byIndex := reward.Reward{Score: func(_ context.Context, samples []reward.Sample) (scores []reward.Score) {
		for _, s := range samples {
			truths = append(truths, string(s.Task.Truth))
			scores = append(scores, reward.Score{Value: new(float64(s.Task.Index))})
		}
		return scores
	}}

	scores := scorer{byIndex}.score(t.Context(), []reward.Sample{{Task: tasks[0]}, {Task: tasks[1]}, {Task: tasks[2]}})

	require.Equal(t, []string{`["1/2"]`, `["3","4"]`}, truths)
	require.Equal(t, []*float64{new(0.0), nil, new(2.0)}, []*float64{scores[0].Value, scores[1].Value, scores[2].Value})
	require.Equal(t, rollout.FailureInfrastructure, scores[1].Failure.Class)
	require.NoError(t, check(tasks[:1]))
	require.ErrorContains(t, check(tasks), "tasks.jsonl:2")
}

func TestAReplyThatUsesUpTheTimeGetsZeroUnlessEachReplyWould(t *testing.T) {
	const tower = "9^{9^{9^9}}"
	late := reward.Score{Failure: &rollout.Failure{Class: rollout.FailureTask, Cause: reward.CauseTimeLimit}}
	slow := scorer{reward.Reward{Score: func(_ context.Context, samples []reward.Sample) []reward.Score {
		if s := samples[0]; s.Answer() == tower || s.Task.ID == "slow truth" {
			return []reward.Score{late}
		}
		return []reward.Score{{Value: new(1.0)}}
	}}}
	scoreOf := func(id rollout.TaskID) reward.Score {
		sample := reward.Sample{Task: rollout.Task{ID: id, Truth: json.RawMessage(`"0"`)}, Completion: []rollout.Message{rollout.Assistant(tower)}}
		return slow.score(t.Context(), []reward.Sample{sample})[0]
	}

	require.Equal(t, new(0.0), scoreOf("plain").Value)
	require.Nil(t, scoreOf("plain").Failure)
	require.Nil(t, scoreOf("slow truth").Value)
	require.True(t, scoring.IsOfBuiltIn(scoreOf("slow truth").Failure), "it must not stop the job")
}
