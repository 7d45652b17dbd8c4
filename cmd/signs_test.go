package cmd_test

import (
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// These tests make the mistakes of a Go programmer, and read what the job says of them.

// logOf runs a job, and returns its warnings.
func logOf(t *testing.T, j cmd.Job) string {
	var log strings.Builder
	j.Log = &log
	_, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
	if err != nil {
		log.WriteString(err.Error())
	}
	return log.String()
}

// toolJob is a job whose model calls one tool in each of three steps.
func toolJob[S any](t *testing.T, open func() S, tool func(S) env.Effect[S]) cmd.Job {
	j := withTask(t, talkJob(t), `{"prompt": "Play."}`)
	j.Agent.MaxSteps = 3
	j.Agent.Policy = scripted.New(scripted.Say(`<tool_call>{"name": "play", "arguments": {}}</tool_call>`))
	j.Agent.Env = checked(env.NewToolEnv(env.ToolConfig[S]{
		Open: func(context.Context, rollout.Task) (S, []rollout.Message, error) { return open(), nil, nil },
		Tools: []env.Tool[S]{env.NewTool("play", "", func(_ context.Context, c env.Call[S], _ struct{}) (env.Effect[S], error) {
			return tool(c.State), nil
		})},
		Score: func(S) float64 { return 0 },
	}))
	return j
}

func TestAPanicOfAToolGivesAWarning(t *testing.T) {
	type counts = map[string]int
	log := logOf(t, toolJob(t, func() counts { return nil }, func(s counts) env.Effect[counts] {
		s["calls"]++
		return env.Effect[counts]{State: s}
	}))
	assert.Equal(t, 1, strings.Count(log, "[tool-error]"), log)
	assert.Contains(t, log, "the tool play has panicked")
	assert.Contains(t, log, "assignment to entry in nil map")
	assert.NotContains(t, log, "[env-warning]")
}

func TestAStateThatChangesInPlaceGivesAWarningInATree(t *testing.T) {
	type counts = map[string]int
	inPlace := func(s counts) env.Effect[counts] {
		s["calls"]++
		return env.Effect[counts]{State: s}
	}
	inCopy := func(s counts) env.Effect[counts] { return inPlace(maps.Clone(s)) }
	tree := search.TreeGRPO{Trees: 2, Nodes: 2, Rounds: 1}
	for name, c := range map[string]struct {
		tool   func(counts) env.Effect[counts]
		search strategist
		warns  bool
	}{
		"in place in a tree":  {inPlace, tree, true},
		"a copy in a tree":    {inCopy, tree, false},
		"in place in a group": {inPlace, search.Group{Size: 2}, false},
	} {
		j := toolJob(t, func() counts { return counts{} }, c.tool)
		j.Agent.Env = struct{ env.Env }{j.Agent.Env}
		j.Search = c.search
		j.Keys += "run: {concurrency: 1}" // two branches must not write to one map at once
		log := logOf(t, j)
		assert.Equal(t, c.warns, strings.Contains(log, "a map[string]int, in place"), "%s: %s", name, log)
		assert.Equal(t, c.warns, strings.Contains(log, "[tool-state]"), "%s: %s", name, log)
	}
}

func TestAForgottenStateGivesAWarning(t *testing.T) {
	from := func(n int) func() int { return func() int { return n } }
	word := func() string { return "owl" }
	for name, c := range map[string]struct {
		job   cmd.Job
		warns bool
	}{
		"a number that is never returned": {toolJob(t, from(3), func(int) env.Effect[int] { return env.Effect[int]{Result: "ok"} }), true},
		"a number that comes to zero":     {toolJob(t, from(1), func(n int) env.Effect[int] { return env.Effect[int]{State: n - 1} }), false},
		"a number that stays zero":        {toolJob(t, from(0), func(int) env.Effect[int] { return env.Effect[int]{} }), false},
		"the end of the episode":          {toolJob(t, word, func(string) env.Effect[string] { return env.Effect[string]{Done: true} }), false},
		"a text that one path forgets": {toolJob(t, word, func(s string) env.Effect[string] {
			if s == "owl" {
				return env.Effect[string]{State: "cat"}
			}
			return env.Effect[string]{Result: "no"}
		}), true},
	} {
		c.job.Keys += "run: {concurrency: 1}"
		log := logOf(t, c.job)
		assert.Equal(t, c.warns, strings.Contains(log, "play has returned an Effect without State"), "%s: %s", name, log)
	}
}

func TestAStateThatIsSurelyWrongStopsTheJobBeforeItsRows(t *testing.T) {
	run := func(j cmd.Job) (samples int, err error) {
		sum, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
		return sum.Samples, err
	}
	samples, err := run(toolJob(t, func() string { return "owl" }, func(string) env.Effect[string] { return env.Effect[string]{} }))
	require.ErrorContains(t, err, "[tool-state]")
	assert.Zero(t, samples)

	_, err = run(toolJob(t, func() int { return 1 }, func(int) env.Effect[int] { return env.Effect[int]{State: 0} }))
	require.NoError(t, err, "a counter may have come to zero")
}

// dice is the policy of the guide, with an engine that says "3" or ends its reply, each with probability 1/2.
func dice() ownPolicy {
	return ownPolicy{scripted.NewChat(), func(_ rollout.Tokens, sp rollout.SamplingParams, r *rand.Rand) (rollout.TokenID, float32) {
		if sp.Temperature > 0 && r.IntN(2) == 0 {
			return scripted.IMEnd, -math.Ln2
		}
		return scripted.Encode("3")[0], -math.Ln2
	}}
}

func TestThePolicyOfTheGuide(t *testing.T) {
	policytest.Run(t, func(*testing.T) policy.Policy { return dice() })
	j := talkJob(t)
	j.Agent.Policy = dice()
	dir, _ := ran(t, j)
	rows := rowsIn(t, dir)
	require.Len(t, rows, 2)
	for _, row := range rows {
		assert.True(t, row.Valid)
	}
}

// sloppy is a policy that leaves something out of each reply.
type sloppy struct {
	policy.Policy
	omit func(*rollout.Completion)
}

func (p sloppy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	c, err := p.Policy.Generate(ctx, prompt, sp)
	p.omit(&c)
	return c, err
}

func TestAnIncompleteReplyGivesAWarning(t *testing.T) {
	omissions := map[string]func(*rollout.Completion){
		"":                    func(*rollout.Completion) {},
		"Completion.Exact":    func(c *rollout.Completion) { c.Exact = false },
		"Completion.Logprobs": func(c *rollout.Completion) { c.Logprobs, c.LogprobMode = nil, "" },
	}
	for field, omit := range omissions {
		j := talkJob(t)
		j.Agent.Policy = sloppy{dice(), omit}
		log := logOf(t, j)
		assert.Contains(t, log, field)
		assert.Equal(t, min(len(field), 1), strings.Count(log, "Completion."), "%s: %s", field, log)
	}
}

func TestAReplyWithoutFinishStopsTheJobBeforeItsRows(t *testing.T) {
	j := talkJob(t)
	j.Agent.Policy = sloppy{dice(), func(c *rollout.Completion) { c.Finish = "" }}
	sum, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
	require.ErrorContains(t, err, "Completion.Finish")
	assert.Zero(t, sum.Samples)
}

// fault is what a method of one of the parts below does: it returns an error, or panics.
type fault func() error

type faultyCompact struct {
	contexts.Base
	fault
}

func (m faultyCompact) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{}, m.fault()
}

type faultyTrigger struct{ fault }

func (t faultyTrigger) Fires(contexts.TriggerInput) bool { return t.fault() != nil }

func (faultyTrigger) Abilities() contexts.TriggerAbilities { return contexts.TriggerAbilities{} }

type faultyGenerate struct {
	policy.Policy
	fault
}

func (p faultyGenerate) Generate(context.Context, policy.Prompt, rollout.SamplingParams) (rollout.Completion, error) {
	return rollout.Completion{}, p.fault()
}

type faultyContinue struct {
	policy.Policy
	fault
}

func (p faultyContinue) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Continue = func(*rollout.Turn, []rollout.Message, []rollout.ToolSchema) (policy.Prompt, error) {
		return policy.Prompt{}, p.fault()
	}
	return can
}

type faultyStep struct {
	env.Env
	fault
}

func (e faultyStep) Step(_ context.Context, s env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return s, nil, e.fault()
}

type faultyScore struct {
	env.Env
	fault
}

func (e faultyScore) Abilities() env.Abilities {
	can := e.Env.Abilities()
	can.Score = func(context.Context, env.Session) (*float64, error) { return nil, e.fault() }
	return can
}

func TestAFailureNamesThePartThatHasFailed(t *testing.T) {
	fails := func() error { return errors.New("odd") }
	panics := func() error { panic("odd") }
	for name, c := range map[string]struct {
		put    func(*cmd.Job, fault)
		faults []fault
		cause  string
	}{
		"Compact": {func(j *cmd.Job, f fault) {
			j.Agent.Context = faultyCompact{contexts.Base{Trigger: contexts.Turns{Every: 2}}, f}
		}, []fault{fails, panics}, "context"},
		"a trigger": {func(j *cmd.Job, f fault) {
			j.Agent.Context = checked(contexts.NewKeepRecent(2, faultyTrigger{f}))
		}, []fault{panics}, "context"},
		"Generate": {func(j *cmd.Job, f fault) { j.Agent.Policy = faultyGenerate{j.Agent.Policy, f} }, []fault{fails, panics}, "policy"},
		"Continue": {func(j *cmd.Job, f fault) { j.Agent.Policy = faultyContinue{j.Agent.Policy, f} }, []fault{fails, panics}, "policy"},
		"Step":     {func(j *cmd.Job, f fault) { j.Agent.Env = faultyStep{j.Agent.Env, f} }, []fault{fails, panics}, "environment"},
		"Score": {func(j *cmd.Job, f fault) {
			j.Agent.Env = faultyScore{j.Agent.Env, f}
			j.Agent.FinalAnswer = new(false)
		}, []fault{fails, panics}, "environment"},
	} {
		for _, f := range c.faults {
			j := talkJob(t)
			j.Keys += "\nrun: {retries: -1}"
			c.put(&j, f)
			assert.Regexp(t, `The first error: \S+ task \w+: `+c.cause+": .*odd", logOf(t, j), name)
		}
	}
}
