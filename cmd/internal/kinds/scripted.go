package kinds

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/blame"
	"focus/internal/notice"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// scriptedConfig configures a policy that takes its replies from a file. It lets a user try tasks, tests and
// a sandbox before there is a model.
type scriptedConfig struct {
	// Path is a YAML list whose entries have `prompt` and `turns`. A request uses the first entry whose `prompt`
	// occurs in the conversation before the first reply. `turns` has a list of replies for each turn, and the seed picks
	// one reply. Later turns use the last list. An entry with `contains` is used only while that text occurs anywhere
	// in what the model sees, which tells the turns apart after a context compaction.
	Path string `yaml:"path"`
}

// Validate reports a missing path.
func (c scriptedConfig) Validate() error {
	if c.Path == "" {
		return errors.New("path: missing; name the file with the replies. `focus new code` writes an example")
	}
	return nil
}

// scriptEntry has the replies to one task.
type scriptEntry struct {
	Prompt   string     `yaml:"prompt"`
	Contains string     `yaml:"contains"`
	Turns    [][]string `yaml:"turns"`
}

// scriptedPolicy marks every reply as inexact and without logprobs, so that no trainer can take a scripted
// reply for a sample of a model.
type scriptedPolicy struct {
	policy.Policy
	path string
}

func openScripted(c scriptedConfig) (policy.Policy, error) {
	text, err := os.ReadFile(c.Path)
	if err != nil {
		return nil, fmt.Errorf("path: %w", err)
	}
	entries, err := parseScript(text)
	if err != nil {
		return nil, fmt.Errorf("path: %s: %w", c.Path, err)
	}
	inner := scripted.New(func(_ context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		reply, ok := scriptedReply(entries, call.Text(), uint64(call.Sampling.Seed))
		if !ok {
			return nil, blame.Mark(blame.Job, fmt.Errorf("%s has no reply for this task: no entry has a `prompt` and `contains` that occur in its prompt. Add an entry, or put a model under `policy` (focus help models)", c.Path))
		}
		return append(scripted.Encode(reply), scripted.IMEnd), nil
	})
	// The version names the file's content, so that the rows of two scripts can be told apart.
	sum := sha256.Sum256(text)
	inner.SetVersion(rollout.PolicyVersion(fmt.Sprintf("scripted-%x", sum[:4])))
	return scriptedPolicy{inner, c.Path}, nil
}

func parseScript(text []byte) ([]scriptEntry, error) {
	const form = `write a list of entries such as {prompt: "2 + 2", turns: [["4", "5"]]}`
	var entries []scriptEntry
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&entries); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: %w", form, err)
	}
	if len(entries) == 0 {
		return nil, errors.New("no entries; " + form)
	}
	for i, e := range entries {
		if len(e.Turns) == 0 || slices.ContainsFunc(e.Turns, func(replies []string) bool { return len(replies) == 0 }) {
			return nil, fmt.Errorf("entry %d: `turns` needs at least one turn, and each turn at least one reply; %s", i+1, form)
		}
	}
	return entries, nil
}

// scriptedReply picks the next reply to a conversation in ChatML.
func scriptedReply(entries []scriptEntry, conversation string, seed uint64) (string, bool) {
	const replyStart = "<|im_start|>assistant\n"
	task, later, _ := strings.Cut(conversation, replyStart)
	i := slices.IndexFunc(entries, func(e scriptEntry) bool {
		return strings.Contains(task, e.Prompt) && strings.Contains(conversation, e.Contains)
	})
	if i < 0 {
		return "", false
	}
	turns := entries[i].Turns
	replies := turns[min(strings.Count(later, replyStart), len(turns)-1)]
	return replies[seed%uint64(len(replies))], true
}

// Generate implements [policy.Policy].
func (p scriptedPolicy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	c, err := p.Policy.Generate(ctx, prompt, sp)
	c.Exact = false
	c.Logprobs = nil
	c.LogprobMode = ""
	return c, err
}

// Abilities implements [policy.Policy].
func (p scriptedPolicy) Abilities() policy.Abilities {
	a := p.Policy.Abilities()
	a.ExactTokens = false
	a.Score = nil
	a.Description.LogprobMode = ""
	text := "the replies come from " + p.path + ", not from a model, so the rollouts are not trainable. For a model, change `policy` (focus help models)"
	a.Warnings = append(a.Warnings, text)
	a.Notices = append(a.Notices, notice.Warning{Code: notice.NotTrainable, Text: text})
	return a
}
