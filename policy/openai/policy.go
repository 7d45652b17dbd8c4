package openai

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"focus/internal/client/chatapi"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/rollout"
)

// API has the address of a chat API and the limits on requests to it.
type API = chatapi.Config

// Config configures the policy.
type Config struct {
	API `yaml:",inline"`
	// Window is the most tokens of prompt and reply together, as tiktoken counts them. Default:
	// what the API lists for the model; else a conversation goes on until the API refuses it.
	Window int `yaml:"window"`
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	if c.Window < 0 {
		return errors.Join(c.API.Validate(), errors.New("window: must not be negative"))
	}
	return c.API.Validate()
}

// Policy is a model behind a chat API.
type Policy struct {
	config Config
	client *chatapi.Client
	words  vocabulary
}

// Open returns a policy. It sends nothing before [policy.Abilities.Probe].
func Open(c Config) (*Policy, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	client, err := chatapi.New(c.API)
	if err != nil {
		return nil, err
	}
	words, err := loadVocabulary()
	if err != nil {
		return nil, err
	}
	return &Policy{c, client, words}, nil
}

// Version is the name of the model.
func (p *Policy) Version() rollout.PolicyVersion { return rollout.PolicyVersion(p.client.Model) }

func (p *Policy) window() int { return cmp.Or(p.config.Window, p.client.Window) }

const notTrainable = "a chat API does not show its token ids, so the training sequences are not exact and not trainable. To train, use `kind: server`"

// Abilities implements [policy.Policy].
func (p *Policy) Abilities() policy.Abilities {
	return policy.Abilities{
		Window: p.window(), StopIDs: []rollout.TokenID{markEnd}, Template: native{p.words},
		Variables: []string{"parallel_tool_calls", "tool_choice"}, WithVariables: p.withFields,
		Continue: p.next, Decode: p.words.decode, Text: p.words.text, Probe: p.probe, Close: p.client.Close, Backend: backend{p: p},
		CheckPictures: p.client.CheckPictures,
		Warnings:      []string{notTrainable},
		Notices:       []notice.Warning{{Code: notice.NotTrainable, Text: notTrainable}},
		Description: policy.Description{
			Kind: "openai", Model: p.client.Model, Window: p.window(),
			Capabilities: map[string]any{"ids": false, "logprobs": false, "counted_with": encoding},
		},
	}
}

// backend is the part of [policy.Backend] that a chat API has.
type backend struct {
	policy.UnimplementedBackend
	p *Policy
}

// Share limits this process to its part of the connections to the API, if the job sets their number. The default number
// applies to each process.
func (b backend) Share(part float64, _ map[string]float64) {
	if b.p.config.Connections > 0 {
		b.p.client.Share(part)
	}
}

func (p *Policy) probe(ctx context.Context) error {
	err := p.client.Probe(ctx, rollout.DefaultSampling())
	if e, ok := errors.AsType[*chatapi.Error](err); ok && e.Status == 0 {
		return fmt.Errorf("%w (%w)", err, policy.ErrNoServer)
	}
	return err
}

// Prepare implements [policy.Policy].
func (p *Policy) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	all := messages
	if len(tools) > 0 {
		text, err := json.Marshal(tools)
		if err != nil {
			return policy.Prompt{}, fmt.Errorf("write the tools: %w", err)
		}
		all = append([]rollout.Message{{Role: roleTools, Content: string(text)}}, messages...)
	}
	return policy.Prompt{Tokens: p.words.appendPrompt(rollout.Tokens{}, all), Covers: len(messages)}, nil
}

func (p *Policy) next(prev *rollout.Turn, all []rollout.Message, _ []rollout.ToolSchema) (policy.Prompt, error) {
	if prev.Covers < 1 || prev.Covers > len(all) {
		return policy.Prompt{}, fmt.Errorf("continue a turn that covers %d of %d messages", prev.Covers, len(all))
	}
	before := prev.Context
	// Look at the ids to see whether the reply has its end mark, because the gateway passes no Finish. A second end
	// mark would send a message without a role.
	if ids := prev.Sampled(); len(ids) == 0 || ids[len(ids)-1] != markEnd {
		before = before.Append(markEnd)
	}
	return policy.Prompt{Tokens: p.words.appendPrompt(before, all[prev.Covers:]), Covers: len(all)}, nil
}
