package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"focus/internal/pyjson"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// expertShape returns the layers and the experts for a token from config.json in a model's folder, or nil.
func expertShape(dir fs.FS) []int {
	type shape struct {
		Layers  int `json:"num_hidden_layers"`
		Experts int `json:"num_experts_per_tok"`
	}
	var config struct {
		shape
		Text shape `json:"text_config"`
	}
	if data, err := pyjson.ReadFile(dir, "config.json"); err == nil {
		_ = json.Unmarshal(data, &config) // only a job that asks for experts needs it
	}
	for _, s := range []shape{config.shape, config.Text} {
		if s.Layers > 0 && s.Experts > 0 {
			return []int{s.Layers, s.Experts}
		}
	}
	return nil
}

// checkArrays asks each server that works for a short reply with the arrays.
func (p *Policy) checkArrays(ctx context.Context, sp rollout.SamplingParams) error {
	for _, r := range p.all() {
		b := p.newProbe(r)
		if b.Engine == "" || !p.works(r) {
			continue
		}
		err := cmp.Or(b.checkGivesArrays(sp), b.checkTopK(sp))
		if err == nil && len(sp.Arrays) > 0 {
			b.prompt = rollout.NewTokens(p.Encode("Count: 1 2 3")...)
			o := b.greedy(2)
			o.Sampling = sp
			err = b.step(ctx, func(ctx context.Context) error {
				_, err := b.ask(ctx, o)
				return err
			})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", r.conn.Name, err)
		}
	}
	return nil
}

// checkGivesArrays says why the server cannot give the arrays of sp, as far as that is known without a request.
func (s *probeResult) checkGivesArrays(sp rollout.SamplingParams) error {
	for _, name := range sp.Arrays {
		switch mask := name == rollout.ArraySamplingMask; {
		case mask && s.Engine == "vLLM" && !s.masks:
			return fmt.Errorf("it returns no sampling mask: start vLLM with %s", dialect.MaskFlags)
		case mask && s.masks && !s.id.Dialect.Gives(name):
			return errors.New("vLLM returns a sampling mask only on its other route: remove policy.dialect")
		case !s.id.Dialect.Gives(name):
			return fmt.Errorf("focus cannot get %s from %s: vLLM and SGLang give sampling_mask and routed_experts", name, s.Engine)
		case name == rollout.ArrayRoutedExperts && s.Engine == "SGLang" && s.Offloads:
			// SGLang stores the experts under a token's slot in the GPU's cache, and a token that comes back from
			// the CPU gets another slot (SGLang 1.0.1, get_topk in srt/state_capturer/base.py).
			return errors.New("SGLang returns wrong routed experts for tokens that it has offloaded: start it without --enable-hierarchical-cache or other offload")
		case mask && sp.TopK == 0:
			return fmt.Errorf("%s returns a sampling mask only with top-k: set sampling.top_k, for example to 1024", s.Engine)
		}
	}
	return nil
}

// checkTopK refuses sampling parameters that the server would answer with status 500, which looks like an outage.
func (s *probeResult) checkTopK(sp rollout.SamplingParams) error {
	if s.masks && sp.Temperature > 0 && sp.TopK == 0 {
		return errors.New("vLLM was started with --return-sampling-mask, so it needs top-k in every request: set sampling.top_k, or remove that flag")
	}
	return nil
}

// routeWithMasks chooses the route. A vLLM that returns masks fails on a greedy request without saying
// why, so after such a failure it is asked for a mask.
func (b *probe) routeWithMasks(ctx context.Context) error {
	original := b.id.Dialect
	routeErr := b.chooseRoute(ctx)
	if kind := kindOf(routeErr); original.Engine != "vLLM" || kind != policy.KindServer && kind != policy.KindRefused {
		return routeErr
	}
	try := func(d *dialect.Dialect, arrays ...string) error {
		o := b.greedy(1)
		b.id.Dialect = d
		o.Sampling.Arrays = arrays
		o.Echo = false
		_, err := b.p.send(ctx, b.r, &b.probeResult, o, b.p.timeLimit(o))
		return err
	}
	b.masks = true
	err := try(dialect.VLLMGenerate(), rollout.ArraySamplingMask)
	if err == nil {
		b.id.Dialect = original
		b.Echo = false
		return b.chooseRoute(ctx)
	}
	if e, ok := errors.AsType[*policy.Error](err); ok && e.Status == http.StatusNotFound && try(dialect.VLLM()) == nil {
		return fmt.Errorf("%w; if it was started with --return-sampling-mask, add --enable-scale-out", explain(routeErr))
	}
	return routeErr
}
