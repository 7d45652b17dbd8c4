package doctor

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/server"
	"focus/rollout"
)

// ServerReport says what a server can do.
type ServerReport struct {
	// Kind is the kind of policy that works with it: server, openai, none, or unknown.
	Kind     string    `json:"kind"`
	Model    string    `json:"model"`
	Findings []Finding `json:"findings"`
	// Untried says that token ids could not be tried, for want of the model's tokenizer.
	Untried bool `json:"untried,omitempty"`
	// Samplers has one entry if token ids work.
	Samplers []SamplerReport `json:"samplers,omitempty"`
}

// Finding is one thing about a server, with what to start it with if it could do more.
type Finding struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Advice string `json:"advice,omitempty"`
	// Failed says that the advice must be followed before a training.
	Failed bool `json:"failed,omitempty"`
	// Unproven says that a check has neither passed nor failed.
	Unproven bool `json:"unproven,omitempty"`
}

func (r *ServerReport) add(name, value, advice string) {
	r.Findings = append(r.Findings, Finding{Name: name, Value: value, Advice: advice})
}

// ExamineServer probes a server as a job does, tests its sampler, and tries its chat route. It changes nothing there.
// The error is about a server that does not answer, is not ready or rejects the key.
func ExamineServer(ctx context.Context, c server.Config) (r ServerReport, err error) {
	if err := c.Validate(); err != nil {
		return r, err
	}
	chat, err := chatapi.New(chatapi.Config{URL: c.URL, Model: c.Model, APIKeyEnv: c.APIKeyEnv, Timeout: time.Minute, Retries: -1})
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, chat.Close()) }()
	// Of a server with adapters, the base model is examined.
	if models, _ := chat.BaseModels(ctx); c.Model == "" && len(models) == 1 {
		c.Model, chat.Model = models[0], models[0]
	}
	r.Kind, r.Model = "none", c.Model
	can, refusal := r.probe(ctx, c)
	if v := blame.Of(refusal); v == blame.Gone || v == blame.Job {
		return r, refusal
	}
	if refusal != nil {
		r.addRefusal(refusal.Error())
	}
	r.tryChat(ctx, chat, can.Engine)
	if anyFailed(r.Findings) {
		r.Kind = "none" // the chat route has the same sampler
	}
	return r, ctx.Err()
}

// addRefusal adds why the probe with token ids has failed.
func (r *ServerReport) addRefusal(why string) {
	lacksTokenizer := strings.HasPrefix(why, "tokenizer:") || strings.Contains(why, "set tokenizer to")
	if !lacksTokenizer {
		r.add("token ids", "no: "+why, "")
		return
	}
	r.Kind = "unknown"
	r.Untried = true
	r.add("token ids", "not tried: "+why, "if this is vLLM, SGLang, llama-server or focus serve, run doctor again with --tokenizer MODEL")
}

func (r *ServerReport) probe(ctx context.Context, c server.Config) (can server.Capabilities, err error) {
	p, err := server.Open(ctx, c)
	if err != nil {
		return can, err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	if err := p.Probe(ctx); err != nil {
		return can, err
	}
	can = p.Capabilities()
	r.Kind, r.Model = "server", can.Model
	r.describe(can)
	r.trySampler(ctx, p)
	r.tryPictures(ctx, p.Abilities())
	for _, w := range p.Abilities().Warnings {
		r.add("warning", w, "")
	}
	return can, nil
}

// trySampler takes a high temperature for its second test. That shows a server which ignores the temperature, and
// it makes the tokens likely that a hidden top-k would remove.
func (r *ServerReport) trySampler(ctx context.Context, p policy.Policy) {
	sp := rollout.DefaultSampling()
	sp.Temperature = 1.5
	r.Samplers = examineSamplers(ctx, samplersOf(ctx, p), sp)
	r.Findings = append(r.Findings, samplerFindings(r.Samplers)...)
}

// tryPictures adds a finding if the model's chat template writes pictures.
func (r *ServerReport) tryPictures(ctx context.Context, can policy.Abilities) {
	if len(can.PictureIDs) == 0 {
		return
	}
	if err := can.CheckPictures(ctx); err != nil {
		r.add("pictures", "no: "+strings.TrimPrefix(err.Error(), policy.ErrNoPictures.Error()+": "), "")
		return
	}
	r.add("pictures", "yes, and each prompt with one is compared id for id", "")
}

func (r *ServerReport) tryChat(ctx context.Context, chat *chatapi.Client, engine string) {
	sp := rollout.DefaultSampling()
	if err := chat.Probe(ctx, sp); err != nil {
		r.addLack(engine, "chat route", "no: "+cmp.Or(errors.Unwrap(err), err).Error())
		return
	}
	if r.Kind != "server" {
		r.Kind, r.Model = "openai", chat.Model
	}
	sp.MaxTokens = 16
	_, err := chat.Ask(ctx, chatapi.Request{Messages: []rollout.Message{rollout.User("Look up: gazelle")}, Tools: []rollout.ToolSchema{policy.LookUp}, Sampling: sp})
	if err != nil {
		r.add("chat route", "only without tools: "+err.Error(), flags[engine]["chat tools"])
		return
	}
	r.add("chat route", "yes, and it accepts tools", "")
}
