package dialect

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"focus/rollout"
)

// VLLM returns the dialect of vLLM's /v1/completions.
func VLLM() *Dialect {
	return &Dialect{
		Name: "vllm", Engine: "vLLM", Scores: true,
		path: "/v1/completions", encode: encodeCompletion, field: vllmField, top: vllmTop, describe: describeVLLM,
		Accepts: vllmAccepts, Agrees: tokenizes, Weights: weightsAt("/weight_info"), Paused: vllmPaused,
		Load:       gauges("vllm:num_requests_running", "vllm:num_requests_waiting", "vllm:kv_cache_usage_perc", "vllm:gpu_cache_usage_perc"),
		AbortPaths: []string{"/inference/v1/abort_requests", "/abort_requests"}, AbortBody: vllmAbort("cmpl-%s-0"),
	}
}

// VLLMGenerate returns the dialect of vLLM's /inference/v1/generate, whose replies name their weights.
func VLLMGenerate() *Dialect {
	d := VLLM()
	d.Name, d.path, d.encode, d.helper = "vllm-generate", "/inference/v1/generate", encodeGenerate, VLLM()
	d.AbortBody = vllmAbort("generate-tokens-%s")
	return d
}

func encodeCompletion(b []byte, o *Request) []byte {
	b = append(appendPrompt(append(b, `{"prompt":`...), o), ',')
	b = append(appendVLLMSampling(b, o), `,"return_tokens_as_token_ids":true,"skip_special_tokens":false`+
		`,"spaces_between_special_tokens":false,"add_special_tokens":false`...)
	if o.Score {
		b = append(b, `,"echo":true`...)
	}
	return closeVLLM(b, o)
}

func encodeGenerate(b []byte, o *Request) []byte {
	b = append(appendPrompt(append(b, `{"token_ids":`...), o), `,"sampling_params":{`...)
	return closeVLLM(append(appendVLLMSampling(b, o), `,"detokenize":false}`...), o)
}

func appendVLLMSampling(b []byte, o *Request) []byte {
	b = appendStops(appendSampling(appendInt(b, `"max_tokens":`, o.Max), o), o)
	b = appendInt(b, `,"repetition_penalty":1,"top_k":`, o.Sampling.TopK)
	b = strconv.AppendInt(append(b, `,"seed":`...), o.Sampling.Seed, 10)
	return appendInt(b, `,"logprobs":`, o.Top)
}

func closeVLLM(b []byte, o *Request) []byte {
	b = appendJSON(append(appendScheduling(b, o), `,"model":`...), o.Model)
	b = strconv.AppendBool(append(b, `,"stream":false,"return_token_ids":`...), o.Echo)
	return append(appendJSON(append(b, `,"request_id":`...), o.ID), '}')
}

// vllmAbort names a request in the form that its route gives to the engine.
func vllmAbort(form string) func(string) any {
	return func(id string) any { return map[string][]string{"request_ids": {fmt.Sprintf(form, headerText(id))}} }
}

func vllmAccepts(sp rollout.SamplingParams) error {
	if sp.Temperature > 0 && sp.Temperature < 0.01 {
		return fmt.Errorf("temperature %v: vLLM samples at 0.01 instead; use 0 (greedy) or at least 0.01", sp.Temperature)
	}
	if sp.Temperature > 2 {
		return fmt.Errorf("temperature %v: vLLM takes at most 2", sp.Temperature)
	}
	return nil
}

func vllmTop(body []byte) (map[string]float64, error) {
	var got struct {
		Choices []struct {
			Logprobs struct {
				Top []map[string]float64 `json:"top_logprobs"`
			}
		}
	}
	if err := json.Unmarshal(body, &got); err != nil || len(got.Choices) != 1 || len(got.Choices[0].Logprobs.Top) != 1 {
		return nil, err
	}
	return got.Choices[0].Logprobs.Top[0], nil
}

func vllmPaused(ctx context.Context, c *Conn) bool {
	var got struct {
		Paused bool `json:"is_paused"`
	}
	return c.Call(ctx, "/is_paused", nil, &got) == nil && got.Paused
}

func describeVLLM(ctx context.Context, c *Conn, id *Identity) {
	var got struct{ Version string }
	if c.Call(ctx, "/version", nil, &got) == nil {
		id.Version = got.Version
	}
}
