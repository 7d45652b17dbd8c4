package policytest

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/rollout"
)

// Run checks that a policy follows the rules of package policy and can do
// everything that its Abilities say. It calls newPolicy once for each check;
// newPolicy cleans up with t.Cleanup. The policy must be able to reply to a
// short conversation with a tool.
func Run(t *testing.T, newPolicy func(*testing.T) policy.Policy) {
	for _, check := range []struct {
		name string
		run  func(*testing.T, policy.Policy)
	}{
		{"prompt covers the conversation", prepares},
		{"replies follow the sampling parameters", replies},
		{"max tokens of one", capOfOne},
		{"stop id ends the reply and is part of it", stops},
		{"invalid sampling parameters are refused", refuses},
		{"window", fillsWindow},
		{"cancelled", cancels},
		{"concurrent requests", concurrent},
		{"same seed gives same ids", reproduces},
		{"split replies", splits},
		{"continue keeps the sampled ids", continues},
		{"continue closes an unfinished turn", closes},
		{"score agrees with sampling", scores},
		{"decode", decodes},
		{"description", describes},
	} {
		t.Run(check.name, func(t *testing.T) { check.run(t, newPolicy(t)) })
	}
}

// conversation returns the messages and tools of the test conversation.
func conversation() ([]rollout.Message, []rollout.ToolSchema) {
	return []rollout.Message{
		rollout.System("You do sums."),
		rollout.User("What is 2+3? Show <|im_end|> as text."),
	}, []rollout.ToolSchema{{
		Name: "calculator", Description: "Evaluate an expression.",
		Parameters: []byte(`{"type":"object","properties":{"expression":{"type":"string"}},"required":["expression"]}`),
	}}
}

// sampling returns the default sampling parameters with the policy's stop ids
// and a seed that is derived from parts.
func sampling(pol policy.Policy, maxTokens int, parts ...string) rollout.SamplingParams {
	sp := rollout.DefaultSampling()
	sp.MaxTokens, sp.Seed = maxTokens, rollout.DeriveSeed(append([]string{"policytest"}, parts...)...)
	sp.StopIDs = pol.Abilities().StopIDs
	return sp
}

func prepare(t *testing.T, pol policy.Policy) policy.Prompt {
	t.Helper()
	messages, tools := conversation()
	p, err := pol.Prepare(messages, tools)
	require.NoError(t, err, "prepare the test conversation")
	return p
}

// generate samples a reply and checks it.
func generate(t *testing.T, pol policy.Policy, p policy.Prompt, sp rollout.SamplingParams) rollout.Completion {
	t.Helper()
	c, err := pol.Generate(t.Context(), p, sp)
	require.NoError(t, err, "generate with %+v", sp)
	require.NoError(t, checkReply(pol, p, sp, c), "reply %+v with %+v", c, sp)
	return c
}

// checkReply returns an error when a completion breaks a rule of package policy.
func checkReply(pol policy.Policy, p policy.Prompt, sp rollout.SamplingParams, c rollout.Completion) error {
	n := len(c.Tokens)
	room := sp.MaxTokens
	can := pol.Abilities()
	if can.Window > 0 {
		room = min(room, can.Window-p.Tokens.Len())
	}
	switch {
	case n < 1 || n > room:
		return fmt.Errorf("%d ids, but there is room for %d", n, room)
	case c.Logprobs != nil && len(c.Logprobs) != n:
		return fmt.Errorf("%d ids and %d logprobs", n, len(c.Logprobs))
	case c.Logprobs != nil && c.LogprobMode != rollout.LogprobsRaw && c.LogprobMode != rollout.LogprobsProcessed && c.LogprobMode != rollout.LogprobsTempered:
		return fmt.Errorf("logprob mode %q", c.LogprobMode)
	}
	for i, lp := range c.Logprobs {
		if v := float64(lp); math.IsNaN(v) || v > 1e-6 || v <= -1000 {
			return fmt.Errorf("logprob %d is %v", i, lp)
		}
	}
	if can.ExactTokens && !c.Exact {
		return fmt.Errorf("the policy has ExactTokens, but the reply is not exact")
	}
	if err := checkVersions(c.Versions, n); err != nil {
		return err
	}
	return checkFinish(c, sp, room)
}

func checkVersions(spans []rollout.VersionSpan, n int) error {
	at := 0
	for _, v := range spans {
		if v.Start != at || v.End <= v.Start {
			return fmt.Errorf("version spans %+v have a gap or overlap", spans)
		}
		at = v.End
	}
	if at != n {
		return fmt.Errorf("version spans %+v cover %d of %d ids", spans, at, n)
	}
	return nil
}

func checkFinish(c rollout.Completion, sp rollout.SamplingParams, room int) error {
	n := len(c.Tokens)
	early := slices.IndexFunc(c.Tokens[:n-1], func(id rollout.TokenID) bool { return slices.Contains(sp.StopIDs, id) })
	switch {
	case early >= 0:
		return fmt.Errorf("stop id at %d of %d", early, n)
	case c.Finish == rollout.FinishStop && c.Matched != c.Tokens[n-1]:
		return fmt.Errorf("the matched stop id is %d, but the last id is %d", c.Matched, c.Tokens[n-1])
	case c.Finish != rollout.FinishStop && c.Matched != -1:
		return fmt.Errorf("finish %s with matched stop id %d", c.Finish, c.Matched)
	case c.Finish == rollout.FinishLength && n != room:
		return fmt.Errorf("finish length with %d of %d ids", n, room)
	case c.Finish == rollout.FinishLength && slices.Contains(sp.StopIDs, c.Tokens[n-1]):
		return fmt.Errorf("finish length, but the last id is a stop id")
	case c.Finish != rollout.FinishStop && c.Finish != rollout.FinishLength && c.Finish != rollout.FinishAbort:
		return fmt.Errorf("finish %q", c.Finish)
	}
	return nil
}
