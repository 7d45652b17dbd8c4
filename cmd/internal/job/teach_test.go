package job

import (
	"context"
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAJobThatCannotTeachWarns(t *testing.T) {
	for name, c := range map[string]struct {
		set  []string
		says string
	}{
		"a group":                  {},
		"greedy rollouts":          {[]string{"sampling.temperature=0"}, "sampling.temperature is 0, so all rollouts"},
		"top_k 1":                  {[]string{"sampling.top_k=1"}, "sampling.top_k is 1, so all rollouts"},
		"a group of one":           {[]string{"search.size=1"}, "each task has one rollout"},
		"a group of one, greedily": {[]string{"search.size=1", "sampling.temperature=0"}, "each task has one rollout"},
	} {
		t.Run(name, func(t *testing.T) {
			l := open(t, guess, job, c.set...)
			l.warnOfJob()
			warnings := l.Plan.Warnings.Texts()
			if c.says == "" {
				require.Empty(t, warnings)
				return
			}
			require.NotEmpty(t, warnings)
			require.Contains(t, warnings[len(warnings)-1], c.says)
		})
	}
}

// The summary counts as trainable what the function trainable of focus_rollouts returns.
func TestRolloutsWithoutARewardAreNotTrainable(t *testing.T) {
	e, err := env.NewToolEnv(env.ToolConfig[int]{
		Name: "unscored",
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 0, nil, nil },
	})
	require.NoError(t, err)
	l := opened(t, withEnv(guess, e), treeJob(t), "search={kind: group, size: 4}")
	sum, err := l.Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.Equal(t, 12, sum.WithoutScore())
	require.Positive(t, sum.Verified.LossTokens)
	require.Zero(t, sum.Trainable)
	require.Equal(t, 3, sum.Flat)

	sum, err = open(t, guess, job).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.Equal(t, sum.Verified.LossTokens, sum.Trainable, "all rollouts have a reward")
	require.Equal(t, sum.Verified.NoSpread, sum.Flat)
}

// If an environment only scores answers, a rollout that never answers has no reward.
func TestRolloutsWithoutARewardGiveAWarning(t *testing.T) {
	look := env.ReadTool(rollout.ToolSchema{Name: "look", Description: "Look.", Parameters: json.RawMessage(`{"type":"object"}`)},
		func(context.Context, env.Call[int], struct{}) (string, error) { return "", nil })
	e, err := env.NewToolEnv(env.ToolConfig[int]{
		Name: "answers", Tools: []env.Tool[int]{look}, AnswerEnds: true, Answer: func(int, string) float64 { return 1 },
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.User("x")}, nil
		},
	})
	require.NoError(t, err)
	for name, c := range map[string]struct {
		broken int64 // one reply in so many is malformed
		want   bool
	}{"each second one": {2, true}, "none": {1 << 62, false}} {
		t.Run(name, func(t *testing.T) {
			script := func(_ context.Context, call scripted.Call) ([]rollout.TokenID, error) {
				if call.Sampling.Seed%c.broken == 0 {
					return reply("<tool_call>\n{]\n</tool_call>"), nil
				}
				return reply("yes"), nil
			}
			l := opened(t, withEnv(script, e), treeJob(t), "search={kind: group, size: 16}", "agent={max_parse_failures: 1, final_answer: false}")
			sum, err := l.Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
			warnings := sum.Warnings
			require.NoError(t, err)
			require.Equal(t, sum.Finished, sum.Scored+sum.WithoutScore())
			require.Equal(t, sum.Verified.Unscored, sum.WithoutScore())
			if !c.want {
				require.Empty(t, warnings)
				require.Zero(t, sum.WithoutScore())
				require.Equal(t, 3, sum.Verified.NoSpread, "every answer is worth 1")
				return
			}
			require.Positive(t, sum.Unscored[rollout.StopParseFailures])
			require.Contains(t, warnings[len(warnings)-1], "rollouts ended without a reward (parse_failures")
		})
	}
}
