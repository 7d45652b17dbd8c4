package dialect

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"path"
	"strconv"
	"strings"

	"focus/policy"
	"focus/rollout"
)

// Llama returns the dialect of llama-server's /completion.
func Llama() *Dialect {
	return &Dialect{
		Name: "llama", Engine: "llama-server", Mode: rollout.LogprobsRaw, AlwaysSeeded: true,
		path: "/completion", encode: encodeLlama, field: llamaField, complete: completeLlama, top: llamaTop, describe: describeLlama,
		CheckSetup: checkLlamaSetup, Agrees: detokenizes, Load: loadMetrics{running: "llamacpp:requests_processing", waiting: "llamacpp:requests_deferred"}.read,
	}
}

func encodeLlama(b []byte, o *Request) []byte {
	b = appendPrompt(append(b, `{"prompt":`...), o)
	b = appendSampling(appendInt(b, `,"n_predict":`, o.Max), o)
	b = appendInt(b, `,"top_k":`, o.Sampling.TopK)
	// A seed of llama-server has 32 bits, and the highest value means a random seed.
	b = strconv.AppendUint(append(b, `,"seed":`...), uint64(o.Sampling.Seed)%math.MaxUint32, 10)
	b = appendInt(b, `,"n_probs":`, max(1, o.Top))
	if o.Top > 0 {
		b = append(b, `,"logit_bias":[["a",1e5]]`...) // force a whole character, because only such a token comes with alternatives
	}
	if o.Adapter != "" {
		b = fmt.Appendf(b, `,"lora":[{"id":%s,"scale":1}]`, o.Adapter)
	}
	// List the samplers in the order in which vLLM applies them. Without response_fields, the reply would repeat the
	// text of the prompt.
	return append(b, `,"samplers":["temperature","min_p","top_k","top_p"],"repeat_penalty":1,"mirostat":0,"dynatemp_range":0`+
		`,"stream":false,"cache_prompt":true,"return_tokens":true,"post_sampling_probs":false`+
		`,"response_fields":["tokens","completion_probabilities","stop_type","tokens_evaluated","tokens_predicted","timings/cache_n"]}`...)
}

// llamaWithoutAdapters returns the dialect for the base model of a llama-server that has LoRA adapters. That server
// applies all its adapters unless a request lists at least one, even with --lora-init-without-apply.
func llamaWithoutAdapters() *Dialect {
	d := Llama()
	d.encode = func(b []byte, o *Request) []byte {
		b = encodeLlama(b, o)
		return append(b[:len(b)-1], `,"lora":[{"id":0,"scale":0}]}`...)
	}
	return d
}

// detokenizes reports whether llama-server decodes the ids to the text. It does not compare the encoding, because a
// converted model can split text in another way, which does not matter for prompts of ids.
func detokenizes(ctx context.Context, c *Conn, _, text string, ids []rollout.TokenID) (bool, error) {
	var got struct{ Content string }
	err := c.Call(ctx, "/detokenize", map[string]any{"tokens": ids}, &got)
	if e, ok := errors.AsType[*policy.Error](err); ok && e.Status == http.StatusInternalServerError {
		return false, nil // llama-server fails if an id is outside its vocabulary
	}
	return strings.TrimSpace(got.Content) == text, err
}

func describeLlama(ctx context.Context, c *Conn, id *Identity) {
	var got struct {
		Build string `json:"build_info"`
		Path  string `json:"model_path"`
		Slots int    `json:"total_slots"`
		Slot  struct {
			Window int `json:"n_ctx"`
		} `json:"default_generation_settings"`
	}
	if c.Call(ctx, "/props", nil, &got) == nil {
		id.Version = got.Build
		id.Root = got.Path
		id.Window = got.Slot.Window
		id.Cache = got.Slots * got.Slot.Window
		id.Sources = append(id.Sources, path.Dir(got.Path))
	}
}

var errSpeculates = errors.New("llama-server gives false logprobs with speculative decoding; start it without --spec-type and without a draft model")

// checkLlamaSetup refuses a llama-server with speculative decoding, before the first reply would show it.
func checkLlamaSetup(ctx context.Context, c *Conn) error {
	var slots []struct{ Speculative bool }
	if c.Call(ctx, "/slots", nil, &slots) == nil && len(slots) > 0 && slots[0].Speculative {
		return errSpeculates
	}
	return nil
}

// llamaAdapters returns the LoRA adapters that llama-server has for a model. Each has the name of its file without
// .gguf.
func llamaAdapters(ctx context.Context, c *Conn, parent string) (list []model) {
	var got []struct {
		ID   int
		Path string
	}
	_ = c.Call(ctx, "/lora-adapters", nil, &got) // a server without this route has no adapters
	for _, a := range got {
		list = append(list, model{ID: strings.TrimSuffix(path.Base(a.Path), ".gguf"), Parent: parent, number: strconv.Itoa(a.ID)})
	}
	return list
}
