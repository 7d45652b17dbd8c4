package tinylm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/client/hub"
	"focus/internal/config/defaults"
	"focus/internal/turn/replytext"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

// PolicyConfig configures the embedded policy. The zero value is the embedded model with all defaults.
type PolicyConfig struct {
	// Model is a checkpoint or LoRA adapter of Llama, Qwen3 or dense Granite: its folder, or its name on
	// Hugging Face, such as Qwen/Qwen3-0.6B or Qwen/Qwen3-0.6B@REVISION. Default: the
	// embedded model.
	Model string `yaml:"model"`
	// Folder is the folder of Model. Default: Model is one itself. A job finds the folder of a name, but [NewPolicy]
	// downloads nothing.
	Folder string `yaml:"-"`
	// Logprobs says which logprobs are recorded. processed: those after temperature and
	// truncation. raw: those before. At temperature 1 without truncation they are the
	// same. Default processed.
	Logprobs rollout.LogprobMode `yaml:"logprobs" default:"processed"`
	// Render says how messages become token ids.
	Render render.Options `yaml:",inline"`
	// Engine sets how the local engine uses cores and memory. It does not change results.
	Engine Options `yaml:"engine"`
	// Window is the context length in tokens, if it should be less than the model's own.
	// Default: the model's own.
	Window int `yaml:"window,omitempty"`
	// FusedArithmetic lets the engine compute a large model with fused multiply-add. That is faster, and changes the
	// last digits of logprobs. A job sets it, unless it resumes a run that began without it.
	FusedArithmetic bool `yaml:"-"`
}

func (c PolicyConfig) loader() loader {
	return loader{window: c.Window, mayFuse: c.FusedArithmetic}
}

// Validate reports every problem at once.
func (c PolicyConfig) Validate() error {
	var mode error
	if c.Logprobs != "" && c.Logprobs != rollout.LogprobsRaw && c.Logprobs != rollout.LogprobsProcessed {
		mode = fmt.Errorf("logprobs: %q is not known; use raw or processed", c.Logprobs)
	}
	var window error
	if c.Window < 0 || c.Window == 1 {
		window = fmt.Errorf("window: %d has no room for a prompt and a reply; leave it out to use the model's context length", c.Window)
	}
	return errors.Join(mode, window, c.Render.Validate())
}

// Policy runs a model inside focus. It has every ability of package policy except Probe. Close it when done.
type Policy struct {
	*render.Chat
	name   string
	mode   rollout.LogprobMode
	loader loader
	// configHash is not part of the version, because each row has that, and so its digest would change.
	configHash string
	// sampled is not in the engine, because new weights replace that.
	sampled atomic.Int64

	mu      sync.Mutex
	weights *weights
	closed  bool
}

// NewPolicy loads a checkpoint and starts its engine.
func NewPolicy(c PolicyConfig) (*Policy, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("tinylm: %w", err)
	}
	dir, name := Bundled(), "bundled"
	if c.Model != "" {
		folder := cmp.Or(c.Folder, c.Model)
		if _, err := os.Stat(folder); err != nil {
			return nil, fmt.Errorf("checkpoint %s: %w; give its folder, or name it under `policy` in a job's keys, which downloads it", c.Model, err)
		}
		folders, err := hub.Folders(folder)
		if err != nil {
			return nil, err
		}
		dir, name = folders, c.Model
	}
	p, err := newPolicy(dir, c)
	if err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", name, err)
	}
	p.name = name
	return p, nil
}

func newPolicy(dir fs.FS, c PolicyConfig) (*Policy, error) {
	chat, err := render.LoadFS(dir, c.Render)
	if err != nil {
		return nil, err
	}
	p := &Policy{Chat: chat, mode: defaults.Fill(c).Logprobs, loader: c.loader(), weights: &weights{requests: new(sync.WaitGroup)}}
	m, err := c.firstModel(dir)
	if err != nil {
		return nil, err
	}
	p.weights.version = m.version
	p.configHash = m.hashWith(chat.StopIDs())
	p.weights.engine, err = NewEngine(m.Model, c.Engine)
	return p, err
}

// versionedModel is a model with the version that the hash of its weights gives it.
type versionedModel struct {
	*Model
	version rollout.PolicyVersion
}

// bundledModel serves all policies of the process. It has too few weights for fused arithmetic.
var bundledModel = sync.OnceValues(func() (versionedModel, error) { return loader{}.loadVersioned(Bundled()) })

// firstModel returns the model that a policy begins with.
func (c PolicyConfig) firstModel(dir fs.FS) (versionedModel, error) {
	if c.Model != "" || c.Window != 0 {
		return c.loader().loadVersioned(dir)
	}
	shared, err := bundledModel()
	if err != nil {
		return versionedModel{}, err
	}
	// Only the weights are shared, because a caller can change the configuration through [Engine.Model].
	own := *shared.Model
	own.EOS = slices.Clone(own.EOS)
	return versionedModel{&own, shared.version}, nil
}

func (l loader) loadVersioned(dir fs.FS) (versionedModel, error) {
	sum := sha256.New()
	m, err := l.load(dir, sum)
	return versionedModel{m, rollout.PolicyVersion("tinylm-" + hex.EncodeToString(sum.Sum(nil)[:6]))}, err
}

// Close stops the engine.
func (p *Policy) Close() error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	return p.Engine().Close()
}

// Engine returns the engine, for callers that only need token ids. [Policy.LoadWeights] closes it and starts another.
func (p *Policy) Engine() *Engine { return p.present().engine }

// Version is a hash of the weights, or the name that [Policy.LoadWeights] gave them.
func (p *Policy) Version() rollout.PolicyVersion { return p.present().version }

// Abilities implements [policy.Policy].
func (p *Policy) Abilities() policy.Abilities {
	a := p.Chat.Abilities()
	a.ExactTokens, a.Reproducible, a.Window = true, true, p.Engine().model.Window
	a.Score = p.Score
	a.Backend = backend{p: p}
	a.Close = p.Close
	a.CheckArrays = p.checkArrays
	a.ScoreTop = p.scoreTop
	a.Sampled = p.sampled.Load
	a.Description.Kind, a.Description.Model = "tinylm", p.name
	a.Description.LogprobMode, a.Description.Window = string(p.mode), a.Window
	a.Description.Weights.ConfigHash = p.configHash
	a.Description.Capabilities = map[string]any{"ids": true, "logprobs": true, "score": true, "stop_ids": true, "version": string(p.Version())}
	return a
}

// Generate samples one reply.
func (p *Policy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	if err := p.checkTop(sp); err != nil {
		return rollout.Completion{}, p.policyError(fmt.Errorf("%w: %w", errRequest, err))
	}
	return p.Stream(ctx, prompt, sp, nil)
}

// Stream is like Generate, and also calls onToken with each id when it is sampled. onToken may be nil, and must not
// block. If ctx ends, it can still be called after Stream has returned. As with vLLM, the top logprobs are raw if
// the other logprobs are.
func (p *Policy) Stream(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams, onToken func(id rollout.TokenID, logprob float32, topIDs []rollout.TokenID, topLogprobs []float32)) (rollout.Completion, error) {
	began := time.Now()
	masks := slices.Contains(sp.Arrays, rollout.ArraySamplingMask)
	mode, named := processedLogprobs, p.modeFor(sp)
	if named == rollout.LogprobsRaw {
		mode = rawLogprobs
	}
	if sp.MaxTokens < 1 || !(sp.TopP > 0) || sp.TopK < 0 { // these are missing fields; the engine would take them as defaults
		return rollout.Completion{}, p.policyError(fmt.Errorf("%w: max tokens %d, top_p %g, top_k %d", errRequest, sp.MaxTokens, sp.TopP, sp.TopK))
	}
	w := p.use()
	defer w.requests.Done()
	res, err := w.engine.do(ctx, request{
		IDs: prompt.Tokens.Slice(), MaxTokens: sp.MaxTokens, Stop: sp.StopIDs, Mode: mode, Masks: masks, Top: sp.TopLogprobs, ends: p.endsAt(sp.StopStrings), maxRepeated: sp.MaxRepeated,
		Sampling: sampling{Temperature: sp.Temperature, TopK: sp.TopK, TopP: sp.TopP, MinP: sp.MinP, Seed: uint64(sp.Seed)},
		sampled:  &p.sampled, onToken: onToken,
	})
	if err != nil {
		return rollout.Completion{}, p.policyError(err)
	}
	var arrays rollout.Arrays
	if masks {
		arrays = append(arrays, rollout.SetArray(rollout.ArraySamplingMask, prompt.Tokens.Len(), res.Masks))
	}
	if sp.TopLogprobs > 0 {
		arrays = append(arrays, res.Top.Arrays(prompt.Tokens.Len())...)
	}
	return rollout.Completion{
		Tokens: res.IDs, Logprobs: res.Logprobs, Arrays: arrays, LogprobMode: named, Finish: rollout.Finish(res.Finish), Matched: res.Matched,
		Versions: []rollout.VersionSpan{{Version: w.version, Start: 0, End: len(res.IDs)}},
		Exact:    true, CachedTokens: res.Cached, Server: "tinylm", Latency: time.Since(began),
	}, nil
}

// endsAt returns a function that reports whether the last ids of a reply have a stop string. It is nil without any.
func (p *Policy) endsAt(stops []string) func([]int32) bool {
	if len(stops) == 0 {
		return nil
	}
	longest := replytext.LongestStop(stops)
	return func(sampled []int32) bool {
		text, _ := p.Decode(sampled[max(0, len(sampled)-longest):])
		return replytext.HasStop(text, stops)
	}
}

// Score returns the raw logprob of each of ids, given prefix and the ids before it; NaN for the first id of a
// sequence.
func (p *Policy) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	w := p.use()
	defer w.requests.Done()
	scores, err := w.engine.Score(ctx, append(prefix.Slice(), ids...))
	if err != nil {
		return nil, p.policyError(err)
	}
	return scores[prefix.Len():], nil
}

// policyError turns an error of the engine into a policy.Error. It returns errors of the context unchanged.
func (p *Policy) policyError(err error) error {
	var window *windowError
	switch {
	case errors.As(err, &window):
		return &policy.Error{Kind: policy.KindRefused, Server: "tinylm", Err: fmt.Errorf("%w: %w", policy.ErrContextFull, err)}
	case errors.Is(err, errRequest):
		return &policy.Error{Kind: policy.KindRefused, Server: "tinylm", Err: err}
	case errors.Is(err, ErrClosed):
		return &policy.Error{Kind: policy.KindUnreachable, Server: "tinylm", Err: err}
	}
	return err
}
