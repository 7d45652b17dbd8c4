package contexts_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// byHand plays a rollout step by step, and keeps the prompts that the model gets.
type byHand struct {
	t       *testing.T
	agent   *agent.Agent
	state   rollout.State
	next    string
	prompts []string
}

func playByHand(t *testing.T, c envConfig, m contexts.Manager) *byHand {
	t.Helper()
	h := &byHand{t: t}
	script := func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		h.prompts = append(h.prompts, call.Text())
		call.N = 0
		return scripted.Say(h.next)(ctx, call)
	}
	var err error
	h.agent, err = agent.New(agent.Config{Policy: scripted.NewWindow(script, 100_000), Env: environment(t, c), Context: m, MaxSteps: 100})
	require.NoError(t, err)
	h.state, err = h.agent.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	return h
}

func (h *byHand) step(reply string) {
	h.t.Helper()
	h.next = reply
	var err error
	h.state, err = h.agent.Step(h.t.Context(), h.state)
	require.NoError(h.t, err)
}

// compact returns the request for the notes.
func (h *byHand) compact(instructions, notes string) string {
	h.t.Helper()
	h.next = notes
	asked := len(h.prompts)
	var err error
	h.state, err = h.agent.Compact(h.t.Context(), h.state, instructions)
	require.NoError(h.t, err)
	require.Len(h.t, h.prompts, asked+1)
	return h.prompts[asked]
}

func chatPrompt(system, user string) string {
	return "<|im_start|>system\n" + system + "<|im_end|>\n<|im_start|>user\n" + user + "<|im_end|>\n<|im_start|>assistant\n"
}

// The expected requests come from pi's own functions.
func TestWithTheTextsOfPiTheRequestsAreThoseOfPi(t *testing.T) {
	python := os.Getenv("FOCUS_PI_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_PI_PYTHON to a Python with .ci/pins/pi.txt")
	}
	script := exec.CommandContext(t.Context(), python, "testdata/pi_requests.py")
	script.Stderr = os.Stderr
	b, err := script.Output()
	require.NoError(t, err)
	var pi struct {
		Instruction, TranscriptTemplate, SummaryTemplate, CutTemplate string
		Manual, Task, Summary, Shown                                  string
		Pages                                                         map[string]string
		Order, Requests                                               []string
	}
	require.NoError(t, json.Unmarshal(b, &pi))
	h := playByHand(t, envConfig{Task: pi.Task, Pages: pi.Pages}, prefix(t, contexts.PrefixSummaryConfig{
		KeepRecentTokens: 1, Instruction: pi.Instruction, TranscriptTemplate: pi.TranscriptTemplate,
		SummaryTemplate: pi.SummaryTemplate, CutTemplate: pi.CutTemplate,
	}))
	read := func(page int) string {
		return call("look", fmt.Sprintf(`{"page": %q, "all": [1, {"b": null, "a": 1.5}]}`, pi.Order[page]))
	}
	h.step("I look.\n" + read(0))
	h.step(read(1))
	h.step(read(2))
	require.Equal(t, chatPrompt(pi.Instruction, pi.Requests[0]), h.compact("", pi.Summary))
	h.step(read(3))
	require.Contains(t, h.prompts[len(h.prompts)-1], "<|im_start|>user\n"+pi.Shown+"<|im_end|>")
	require.Equal(t, chatPrompt(pi.Instruction, pi.Requests[1]), h.compact(pi.Manual, pi.Summary))
}

func TestOwnTextsOfASummary(t *testing.T) {
	long := map[string]string{"a": strings.Repeat("é", 1000) + "12345" + strings.Repeat("ö", 1000)}
	h := playByHand(t, envConfig{Task: "Task.", Pages: long}, prefix(t, contexts.PrefixSummaryConfig{
		KeepRecentTokens: 1, KeepResultEnd: true, Instructions: "Always.",
		Instruction: "Sum up.", TranscriptTemplate: "({transcript})", CutTemplate: "-{characters}-", SummaryTemplate: "So far: {summary}!",
	}))
	h.step(look("a"))
	h.step(look("b"))
	result := strings.Repeat("é", 1000) + "\n\n-5-\n\n" + strings.Repeat("ö", 1000)
	want := "([User]: Task.\n\n[Assistant tool calls]: look(page=\"a\")\n\n[Tool result]: " + result + ")\n\nAlways.\n\nNow."
	require.Equal(t, chatPrompt("Sum up.", want), h.compact("Now.", "one"))
	h.step(look("c"))
	want = "([User]: So far: one!\n\n[Assistant tool calls]: look(page=\"b\")\n\n[Tool result]: page b: nothing here)\n\nAlways."
	require.Equal(t, chatPrompt("Sum up.", want), h.compact("", "two"))
}

func TestOwnTextsThatCannotWorkAreRefused(t *testing.T) {
	for want, c := range map[string]contexts.PrefixSummaryConfig{
		"transcript_template: must contain {transcript}": {TranscriptTemplate: "{conversation}"},
		"summary_template: must contain {summary}":       {SummaryTemplate: "{notes}"},
		"use `instructions`":                             {Instruction: "Keep the figures."},
		"Remove this key or in_place":                    {TranscriptTemplate: "{transcript}", InPlace: true},
	} {
		_, err := contexts.NewPrefixSummary(c)
		require.ErrorContains(t, err, want)
	}
}

func TestAManualCompactionHasItsOwnInstructions(t *testing.T) {
	notes := func(c contexts.SummarizeConfig) contexts.Manager {
		m, err := contexts.NewSummarize(c)
		require.NoError(t, err)
		return m
	}
	for name, m := range map[string]contexts.Manager{
		"summarize":               notes(contexts.SummarizeConfig{}),
		"summarize in place":      notes(contexts.SummarizeConfig{InPlace: true}),
		"guided":                  notes(contexts.SummarizeConfig{Guided: true}),
		"prefix_summary":          prefix(t, contexts.PrefixSummaryConfig{KeepRecentTokens: 1}),
		"prefix_summary in place": prefix(t, contexts.PrefixSummaryConfig{KeepRecentTokens: 1, InPlace: true}),
	} {
		t.Run(name, func(t *testing.T) {
			h := playByHand(t, envConfig{}, m)
			h.step(look("a"))
			h.step(look("b"))
			require.Contains(t, h.compact("Mind the {limit}.", " notes"), "Mind the {limit}.")
			h.step(look("c"))
			require.NotContains(t, h.compact("", " notes"), "Mind the")
		})
	}
}
