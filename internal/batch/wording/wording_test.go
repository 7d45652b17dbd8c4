package wording

import (
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAdviceInPython(t *testing.T) {
	for advice, want := range map[string]string{
		"Raise agent.max_tokens (now 8). Or not.":    `Raise agent={"max_tokens": …} (now 8). Or not.`,
		"raise env.limits.call_time":                 `raise env={"limits": {"call_time": …}}`,
		"use `credit.overlong: score`":               `use credit={"overlong": "score"}`,
		"Set `sampling.temperature: 1`":              `Set sampling={"temperature": 1}`,
		"write `reward: [env, …]`":                   `write reward=["env", …]`,
		"add tasks.epochs":                           `add set={"tasks.epochs": …}`,
		"use `credit: rloo`":                         `use credit="rloo"`,
		"`context: {kind: segments, tokens: 128}`":   `context={"kind": "segments", "tokens": 128}`,
		"`context: {kind: summarize, guided: true}`": "Summarize(guided=True)",
	} {
		require.Equal(t, want, Python.Say(advice))
		require.Equal(t, advice, JobFile.Say(advice))
	}
}

func TestAdviceInGo(t *testing.T) {
	for advice, want := range map[string]string{
		"Raise agent.max_tokens (now 8), or agent.max_rollout_tokens": "Raise Agent.MaxTokens (now 8), or Agent.MaxRolloutTokens",
		"sampling.top_k is 1":                     "Agent.Sampling.TopK is 1",
		"write `warnings: {task-lost: ignore}`":   `write Job.IgnoreWarnings = []string{"task-lost"}`,
		"Set `parser: qwen3_xml`":                 `Make Agent.Parser with parser.Named("qwen3_xml")`,
		"search: a\ncredit: b, and its credit: c": "Job.Search: a\nJob.Credit: b, and its credit: c",
		"Use search: {kind: group}, or not":       "Use search.Group, or not",
		"within 1s (run.outage_wait)":             "within 1s (run.outage_wait in cmd.Job.Keys)",
		"with run.outage_wait: -1s they":          "with run.outage_wait: -1s in cmd.Job.Keys they",
	} {
		assert.Equal(t, want, Go.Say(advice))
	}
}

func TestGoLeavesQuotesAndOtherNamesAlone(t *testing.T) {
	for _, text := range []string{
		`The reply was "raise \"it\" by agent.max_steps"`,
		"The reply was \"`warnings: {task-lost: ignore}`\"",
		"reuse runs/top_p-0.9, top_k-5 and /data/policy.model: the server refuses min_p=2",
		"focus/agent/agent.go:12, run.json, myagent.max_steps, env.texture",
	} {
		assert.Equal(t, text, Go.Say(text))
	}
}

func TestTheErrorOfAPartNamesItsFields(t *testing.T) {
	type part struct {
		When        string `yaml:"when"`
		UntilSolved bool   `yaml:"until_solved,omitempty"`
	}
	assert.Equal(t, "search: When is \"until_solved\", when UntilSolved is set\nWhen is not top_k",
		WithFieldsOf("search: when is \"until_solved\", when until_solved is set\nwhen is not top_k", nil, &part{}))
}

// If a message is reworded and its entry is not, Go programs read the keys of a job file again.
func TestEachPhraseIsInAMessage(t *testing.T) {
	unseen := slices.Concat(slices.Collect(maps.Keys(phrases)), withoutField)
	root := os.DirFS("../../..")
	for _, folder := range []string{"internal/batch", "internal/turn", "internal/fault/blame", "agent", "env", "parser", "policy"} {
		require.NoError(t, fs.WalkDir(root, folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/wording/") {
				return err
			}
			source, err := fs.ReadFile(root, name)
			text := string(source)
			unseen = slices.DeleteFunc(unseen, func(phrase string) bool { return strings.Contains(text, phrase) })
			return err
		}))
	}
	assert.Empty(t, unseen)
}
