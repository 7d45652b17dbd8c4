package cmd_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/env"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

const rewardInPython = `
def reward(episode):
    told = sum(len(turn.observation) for turn in episode.turns)
    return len(episode.turns) + len(episode.answer) / 4 + 8 * episode.truth["answer"] + told / 64
`

func rewardInGo(_ context.Context, s reward.Sample) (float64, error) {
	var truth calculator.Truth
	err := json.Unmarshal([]byte(s.Truth()), &truth)
	sum := float64(len([]rune(s.Answer())))/4 + 8*float64(truth.Answer)
	for _, r := range s.Episode().Replies {
		sum++
		for _, m := range r.Observations {
			sum += float64(len([]rune(m.Content))) / 64
		}
	}
	return sum, err
}

func TestARewardInGoGivesTheRowsOfOneInPython(t *testing.T) {
	slowtest.NeedPython(t)
	inPython := sumsJob(t)
	inPython.Search = search.TreeGRPO{Trees: 2, Nodes: 2, Rounds: 1}
	inGo := inPython
	_, plain := ran(t, inPython)
	inPython.Keys += "reward: [env, {kind: python, as: mine, path: " + pythonFile(t, rewardInPython) + "}]"
	_, want := ran(t, inPython)
	require.NotEqual(t, plain, want)

	mine := reward.Func("mine", rewardInGo)
	mine.Close = func() error { return errors.New("the job has closed a reward of its caller") }
	inGo.Rewards = []reward.Reward{reward.Env(), mine}
	_, got := ran(t, inGo)
	require.Equal(t, want, got)

	inGo.Rewards = nil
	inGo.Register = func(r *cmd.Registry) {
		cmd.RegisterReward(r, "mine", "", func(struct{}) (reward.Reward, error) { return reward.Func("mine", rewardInGo), nil })
	}
	inGo.Keys += "reward: [env, mine]"
	_, got = ran(t, inGo)
	require.Equal(t, want, got)
}

const valueInPython = `
def value(nodes):
    return [sum(m["role"] == "assistant" and "Läuft" in (m["content"] or "") for m in n.messages) + n.done / 2 for n in nodes]
`

func valueInGo(_ context.Context, s rollout.State) (v float64, _ error) {
	for _, r := range s.Episode().Replies {
		if len(r.Content) > 0 && r.Content[0] == 'L' {
			v++
		}
	}
	if s.Done() {
		v += 0.5
	}
	return v, nil
}

func beamJob(t *testing.T) cmd.Job {
	j := sumsJob(t)
	j.Search = search.Beam{Keep: 2, Children: 2, Rank: search.ByEstimate, Score: search.MeanSurprise{}}
	return j
}

func TestAValueInGoGivesTheRowsOfOneInPython(t *testing.T) {
	slowtest.NeedPython(t)
	inPython := beamJob(t)
	inPython.Keys += "value: " + pythonFile(t, valueInPython)
	_, want := ran(t, inPython)
	inGo := beamJob(t)
	inGo.Value = valueInGo
	first, got := ran(t, inGo)
	require.Equal(t, want, got)

	// A run that reuses the replies must not reuse the values of another function.
	inGo.Value = func(ctx context.Context, s rollout.State) (float64, error) {
		v, err := valueInGo(ctx, s)
		return -v, err
	}
	_, opposite := ran(t, inGo)
	require.NotEqual(t, want, opposite)
	inGo.Reuse = first
	_, got = ran(t, inGo)
	require.Equal(t, opposite, got)
}

func TestABrokenFunctionGivesNoReward(t *testing.T) {
	for name, broken := range map[string]func() (float64, error){
		"error":    func() (float64, error) { return 1, errors.New("odd reply") },
		"panic":    func() (float64, error) { panic("odd reply") },
		"NaN":      func() (float64, error) { return math.NaN(), nil },
		"infinity": func() (float64, error) { return math.Inf(-1), nil },
	} {
		score := func(e rollout.Episode) (float64, error) {
			if len(e.Replies) == 3 {
				return broken()
			}
			return 1, nil
		}
		byReward := sumsJob(t)
		byReward.Rewards = []reward.Reward{reward.Func("mine", func(_ context.Context, s reward.Sample) (float64, error) { return score(s.Episode()) })}
		byReward.Keys += "warnings: {env-reward-unused: ignore}"
		_, err := byReward.Run(t.Context(), t.TempDir())
		require.ErrorContains(t, err, `set Job.OnError = "zero"`, name)
		byReward.OnError = "skip"
		byValue := sumsJob(t)
		byValue.Keys += "run: {retries: 0}"
		byValue.Value = func(_ context.Context, s rollout.State) (float64, error) { return score(s.Episode()) }
		for part, j := range map[string]cmd.Job{"reward": byReward, "value": byValue} {
			t.Run(name+" of a "+part, func(t *testing.T) {
				dir, _ := ran(t, j)
				seen := map[bool]int{}
				for _, row := range rowsIn(t, dir) {
					isBroken := len(row.Info.Turns) == 3 || len(row.Info.Turns) == 0
					seen[isBroken]++
					require.Equal(t, isBroken, row.Reward == nil, "%d turns", len(row.Info.Turns))
				}
				require.Positive(t, seen[false])
				require.Less(t, seen[false], 32)
			})
		}
	}
}

func TestAMistakeInTheFunctionsIsRefused(t *testing.T) {
	mine := reward.Func("mine", rewardInGo)
	for says, change := range map[string]func(*cmd.Job){
		"reward: is set by a field":        func(j *cmd.Job) { j.Keys += "reward: number" },
		"value: is set by a field":         func(j *cmd.Job) { j.Keys += "value: v.py" },
		"Rewards[1]: needs Name and Score": func(j *cmd.Job) { j.Rewards = append(j.Rewards, reward.Reward{Name: "empty"}) },
		"Rewards[1]: an earlier reward":    func(j *cmd.Job) { j.Rewards = append(j.Rewards, mine) },
		"Rewards: each source":             func(j *cmd.Job) { j.Keys += "mix: [{name: a}]" },
	} {
		j := sumsJob(t)
		j.Rewards = []reward.Reward{mine}
		j.Value = valueInGo
		change(&j)
		_, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
		require.ErrorContains(t, err, says)
	}
}

func TestABrokenStepInGoStopsTheJobUntilItHasOnError(t *testing.T) {
	for name, c := range map[string]struct {
		broken  func() error
		onError string
		want    []*float64
	}{
		"a panic":  {func() error { panic("odd reply") }, "zero", []*float64{new(1.0), new(0.0)}},
		"an error": {func() error { return errors.New("odd reply") }, "skip", []*float64{new(1.0)}}, // a failed rollout without a turn has no row
	} {
		t.Run(name, func(t *testing.T) {
			game, err := env.NewToolEnv(env.ToolConfig[string]{
				Name: "game",
				Open: func(_ context.Context, task rollout.Task) (string, []rollout.Message, error) {
					return task.Messages[0].Content, task.Messages, nil
				},
				Reply: func(_ context.Context, call env.Call[string], _ string) (env.Effect[string], error) {
					if call.State == "Run." {
						return env.Effect[string]{}, c.broken()
					}
					return env.Effect[string]{State: call.State, Outcome: new(1.0), Done: true}, nil
				},
			})
			require.NoError(t, err)
			tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
			require.NoError(t, os.WriteFile(tasks, []byte(`{"prompt": "Walk."}`+"\n"+`{"prompt": "Run."}`), 0o600))
			j := cmd.Job{Keys: "{tasks: " + tasks + ", search: {size: 1}, run: {retries: -1}}", Log: io.Discard}
			j.Agent.Policy = scripted.New(scripted.Say("seven"))
			j.Agent.Env = game

			_, err = j.Run(t.Context(), t.TempDir())
			require.ErrorContains(t, err, `The reply was "seven"`)
			require.ErrorContains(t, err, `Job.OnError = "`+c.onError)

			j.OnError = c.onError
			dir, _ := ran(t, j)
			var rewards []*float64
			for _, row := range rowsIn(t, dir) {
				rewards = append(rewards, row.Reward)
			}
			require.ElementsMatch(t, c.want, rewards)
		})
	}
}
