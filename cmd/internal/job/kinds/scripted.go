package kinds

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// scriptedConfig configures a policy whose replies the user has written. It lets a user try tasks, tests, a sandbox, a
// context manager or a search without a model.
type scriptedConfig struct {
	// Path is a list, or a YAML file with a list. The list has one of two forms. In the simple form, it has replies. They
	// answer the requests of each rollout in order, also the requests for notes, and the last reply repeats. A reply is a
	// text, or a tool call with `name` and `arguments`. It can also be a list of such replies, of which each branch takes
	// the next one. In the other form, the list has entries with `prompt`, `contains` and `turns`. A request uses the first
	// entry that fits it: the text of `prompt` must occur before the first reply, and that of `contains` anywhere in what
	// the model sees. `turns` has a list of replies for each turn, from which the seed picks one. If the rollout has more
	// turns, they use the last list.
	Path config.FileOrList `yaml:"path"`
}

// Validate reports a missing path, and a bad list in the job.
func (c scriptedConfig) Validate() error {
	if c.Path.List != nil {
		_, err := c.read()
		return err
	}
	if c.Path.Path == "" {
		return errors.New(`path: missing; write the replies, such as path: ["4"], or name a file with them`)
	}
	return nil
}

// writtenScript is a script with its text, and with the warnings about its file.
type writtenScript struct {
	script
	text    []byte
	misread []notice.Warning
}

func (c scriptedConfig) read() (s writtenScript, err error) {
	if c.Path.List != nil {
		s.script, err = scriptOf(c.Path.List)
		if err != nil {
			return s, fmt.Errorf("path: %w", err)
		}
		s.text, err = json.Marshal(s.script)
		return s, err
	}
	s.text, err = os.ReadFile(c.Path.Path)
	if err != nil {
		return s, fmt.Errorf("path: %w", err)
	}
	s.script, s.misread, err = readScript(c.Path.Path, s.text)
	if err != nil {
		return s, fmt.Errorf("path: %s: %w", c.Path.Path, err)
	}
	return s, nil
}

// scriptedPolicy marks every reply as inexact and without logprobs, so that no trainer can take a scripted
// reply for a sample of a model.
type scriptedPolicy struct {
	policy.Policy
	// source names the script in messages.
	source string
	// misread are the warnings about its file.
	misread []notice.Warning
}

func openScripted(c scriptedConfig) (policy.Policy, error) {
	replies, err := c.read()
	if err != nil {
		return nil, err
	}
	source := cmp.Or(c.Path.Path, "the list in policy.path")
	inner := scripted.New(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		reply, ok := replies.reply(scriptRequest{call.Text(), uint64(call.Sampling.Seed), policy.OriginOf(ctx)})
		if !ok {
			return nil, blame.Mark(blame.Job, fmt.Errorf("%s has no reply for this task: no entry has a `prompt` and `contains` that occur in its prompt. Add an entry, or put a model under `policy` (focus help models)", source))
		}
		return append(scripted.Encode(reply), scripted.IMEnd), nil
	})
	// The version names the script's content, so that the rows of two scripts can be told apart.
	sum := sha256.Sum256(replies.text)
	inner.SetVersion(rollout.PolicyVersion(fmt.Sprintf("scripted-%x", sum[:4])))
	return scriptedPolicy{inner, source, replies.misread}, nil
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
	text := "the replies come from " + p.source + ", not from a model, so the rollouts are not trainable. For a model, change `policy` (focus help models)"
	a.Warnings = append(a.Warnings, text)
	a.Notices = append(a.Notices, notice.Warning{Code: notice.NotTrainable, Text: text})
	a.Notices = append(a.Notices, p.misread...)
	return a
}
