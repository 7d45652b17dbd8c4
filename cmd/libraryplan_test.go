package cmd

import (
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/internal/batch/wiring"
	"focus/parser"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// A new field of agent.Config without the tag `key` fails here, until Job passes it on or refuses it.
func TestGoJobLosesNoSettingOfTheAgent(t *testing.T) {
	sums, err := calculator.New(calculator.Config{})
	require.NoError(t, err)
	want := agent.Config{
		Policy: scripted.New(nil), Env: sums, Parser: parser.Hermes(), Context: contexts.KeepRecent{Keep: 3},
		Sampling: rollout.SamplingParams{Temperature: 0.7, TopP: 0.9, TopK: 5, MinP: 1e-7}, Arrays: []string{rollout.ArraySamplingMask},
		MaxSteps: 2, MaxTokens: 3, MaxRolloutTokens: 4, MaxResponseTokens: 5, MaxReplyTokens: 6, MaxRepeatedTokens: 70, MaxParseFailures: -1, MaxFoldFailures: 8, Stop: []string{"</a>", "\n\n", "null"},
		FinalAnswer: new(false), FinalInstruction: "a=b: # \u0085 😀", GenerateTimeout: 90 * time.Second, Seed: math.MaxInt64,
		UniqueCallIDs: true, // as in each new run
	}
	var unset []string
	for field, value := range reflect.ValueOf(want).Fields() {
		if field.IsExported() && value.IsZero() && field.Tag.Get("key") == "" {
			unset = append(unset, field.Name)
		}
	}
	require.ElementsMatch(t, []string{"Replies", "RowTools", "BranchPoints", "IgnoreInGiven", "ForceFolds", "EnvIgnoresSegments"}, unset, "these are refused")

	j := Job{Agent: want, Keys: "tasks: {count: 6}"}
	plan, err := j.plan()
	require.NoError(t, err)
	require.Equal(t, job.Agent{
		MaxSteps: 2, MaxTokens: 3, MaxRolloutTokens: 4, MaxResponseTokens: 5, MaxReplyTokens: 6, MaxRepeatedTokens: 70, MaxParseFailures: -1, MaxFoldFailures: 8, Stop: want.Stop,
		FinalAnswer: new(false), FinalInstruction: want.FinalInstruction, GenerateTimeout: 90 * time.Second,
	}, plan.Config.Agent)
	require.Equal(t, job.Sampling{Temperature: new(0.7), TopP: new(0.9), TopK: 5, MinP: 1e-7}, plan.Config.Sampling)
	require.Equal(t, want.Arrays, plan.Config.Arrays)
	require.Equal(t, want.Seed, plan.Config.Seed)

	for _, s := range []rollout.SamplingParams{{Temperature: 0.5}, {TopP: 1}, {TopK: 2}, {MinP: 0.1}} {
		j.Agent.Sampling = s
		alone, err := agent.New(j.Agent)
		require.NoError(t, err)
		plan, err := j.plan()
		require.NoError(t, err)
		require.Equal(t, alone.Sampling().Temperature, plan.Sampling().Temperature, "%+v", s)
	}
}

// Without its rules, FoldShape would be plain GRPO.
func TestAWrappedMethodGetsTheRulesForFolds(t *testing.T) {
	fold := credit.DefaultFoldShape()
	for _, m := range []credit.Method{&fold, struct{ credit.Method }{fold}, &credit.Combine{Terms: []credit.Term{{Weight: 1, Method: &fold}}}} {
		_, rules := wiring.Complete(credit.Estimator{Method: m})
		require.NotNil(t, rules, "%T", m)
	}
}

// The readers of a run, and --reuse, see this text.
func TestARunDescribesItsGoValues(t *testing.T) {
	a := agent.Config{Policy: scripted.New(nil), Seed: math.MaxInt64, GenerateTimeout: time.Minute, Sampling: rollout.SamplingParams{TopK: 2}}
	j := Job{Agent: a, Search: search.Group{Size: 2}, Rewards: []reward.Reward{reward.Env()}, OnError: "zero", Keys: "agent: {max_steps: 2}"}
	plan, err := j.plan()
	require.NoError(t, err)
	require.Equal(t, `{"agent":{"generate_timeout":"1m0s","max_steps":2},"policy":{"kind":"go","name":"*scripted.Policy"},`+
		`"reward":[{"kind":"go","name":"env","on_error":"zero"}],"sampling":{"temperature":0,"top_k":2},`+
		`"search":{"kind":"go","name":"group","solved_above":0.5},"seed":9223372036854775807}`, string(plan.JSON))

	_, err = Job{Keys: "{policy: go, env: calculator}"}.plan()
	require.ErrorContains(t, err, "it stands for a value in a Go program")
}
