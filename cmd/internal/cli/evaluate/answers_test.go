package evaluate

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/dataset"
	"focus/rollout"
)

func TestWhatARolloutVotesFor(t *testing.T) {
	const call = `[{"content": "x", "tool_calls": [{"id": "7", "function": {"name": "submit", "arguments": {"b": 1, "a": 2}}}]}]`
	answer := func(stop rollout.StopReason, messages string, extras ...string) string {
		s := &dataset.Sample{StopReason: stop, Messages: []byte(messages)}
		for _, extra := range extras {
			s.Info.Rewards = append(s.Info.Rewards, dataset.RewardInfo{Extra: []byte(extra)})
		}
		return AnswerOf(s)
	}
	assert.Equal(t, "4", answer(rollout.StopAnswered, call, `{"answer": "<think>"}`, `{"answer": "4", "truth": "5"}`))
	assert.Equal(t, "4", answer(rollout.StopAnswered, call, `{"pred": 4}`))
	assert.Equal(t, "4", answer(rollout.StopAnswered, call, `{"answer": 4}`))
	assert.Equal(t, `[{"arguments":{"a":2,"b":1},"name":"submit"}]`, answer(rollout.StopAnswered, call, `{}`))
	assert.Empty(t, answer(rollout.StopAnswered, call, `{"answer": null, "truth": "5"}`))
	assert.Empty(t, answer(rollout.StopMaxSteps, call))
	assert.Empty(t, answer(rollout.StopAnswered, `[{"content": "x"}]`))
}

func TestMissingAnswersAndEstimatesNeverWin(t *testing.T) {
	all := []Candidate{{}, {}, {Answer: "4", Estimate: new(-3.0), Solved: true}}
	assert.Equal(t, []float64{1, 1, 0, 0}, []float64{Majority(all), Chosen(all), Majority(nil), Chosen(nil)})
}

func TestRepeatedProblemsWeighAsInTheSuccess(t *testing.T) {
	r := New("m", []Task{{Problem: "a", Majority: new(1.0)}, {Problem: "a", Majority: new(1.0)}, {Problem: "b", Majority: new(0.0)}, {Problem: "c"}})
	assert.Equal(t, "66.7 % ± 44.4", r.Majority.String())
	assert.Nil(t, r.Chosen)
}
