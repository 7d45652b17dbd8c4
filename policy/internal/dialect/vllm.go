package dialect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"focus/rollout"
)

// vllmMaxStops is the most stop strings that vLLM accepts by default (VLLM_MAX_STOP_STRINGS in envs.py of vLLM 0.32.0).
const vllmMaxStops = 4

// VLLM returns the dialect of vLLM's /v1/completions.
func VLLM() *Dialect {
	d := &Dialect{
		Name: "vllm", Engine: "vLLM", Scores: true, Continues: true, MaxStops: vllmMaxStops,
		path: "/v1/completions", encode: encodeCompletion, field: vllmField, top: vllmTop, scoredTop: vllmScoredTop, describe: describeVLLM,
		Accepts: vllmAccepts, Agrees: tokenizes, Weights: weightsAt("/weight_info"), Relabel: vllmRelabel, Paused: vllmPaused,
		sampledTop: vllmSampledTop, ProcessedAdvice: "start vLLM with --logprobs-mode processed_logprobs",
		Load:       vllmMetrics().read,
		arrays:     map[string]readArray{rollout.ArrayRoutedExperts: readExperts},
		experts:    vllmExperts,
		AbortPaths: []string{"/inference/v1/abort_requests", "/abort_requests"},
	}
	d.setVLLMAborts("cmpl-%s-0")
	return d
}

// VLLMGenerate returns the dialect of vLLM's /inference/v1/generate, whose replies name their weights.
func VLLMGenerate() *Dialect {
	d := VLLM()
	d.Name = "vllm-generate"
	d.path = "/inference/v1/generate"
	d.encode = encodeGenerate
	d.pictures = vllmPictures
	d.complete = completeGenerate
	d.scoredTop = generateScoredTop
	d.sampledTop = generateSampledTop
	d.helper = VLLM()
	d.setVLLMAborts("generate-tokens-%s")
	d.arrays[rollout.ArraySamplingMask] = vllmMask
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
	if o.Score {
		// Unlike /v1/completions, this route cannot score a prompt without sampling a token after it.
		one := *o
		one.Max = 1
		o = &one
		b = append(appendInt(b, `"prompt_logprobs":`, o.Top), ',')
	}
	b = appendVLLMSampling(b, o)
	if len(o.Sampling.StopStrings) == 0 {
		return closeVLLM(append(b, `,"detokenize":false}`...), o)
	}
	// The server needs the text to find stop strings, and some of those are special tokens.
	return closeVLLM(append(b, `,"detokenize":true,"skip_special_tokens":false,"spaces_between_special_tokens":false}`...), o)
}

func appendVLLMSampling(b []byte, o *Request) []byte {
	o = withTopK(o)
	b = appendStops(appendSampling(appendInt(b, `"max_tokens":`, o.Max), o), o)
	b = appendInt(b, `,"repetition_penalty":1,"top_k":`, o.Sampling.TopK)
	if o.Wants(rollout.ArrayRoutedExperts) {
		b = appendInt(b, `,"routed_experts_prompt_start":`, o.Sampling.ArraysFrom)
	}
	b = appendSeed(b, `,"seed":`, o)
	return appendInt(b, `,"logprobs":`, o.alternatives())
}

func closeVLLM(b []byte, o *Request) []byte {
	b = appendJSON(append(appendScheduling(b, o), `,"model":`...), o.Model)
	b = strconv.AppendBool(append(b, `,"stream":false,"return_token_ids":`...), o.Echo)
	return append(appendJSON(append(b, `,"request_id":`...), o.ID), '}')
}

// setVLLMAborts sets the functions that write the body of an abort. form is the pattern by which the route derives the
// engine's id from a request's id. See vLLM 0.32.0, entrypoints/openai/completion/serving.py and
// entrypoints/scale_out/token_in_token_out/serving.py.
func (d *Dialect) setVLLMAborts(form string) {
	list := func(ids []string) any {
		var named []string
		for _, id := range ids {
			named = append(named, fmt.Sprintf(form, headerText(id)))
		}
		return map[string][]string{"request_ids": named}
	}
	d.AbortListBody = list
	d.AbortBody = func(id string) any { return list([]string{id}) }
}

// vllmAccepts refuses a temperature that vLLM would change or refuse. The limits are from sampling_params.py in vLLM
// 0.32.0.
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
	top := map[string]float64{}
	for name, lp := range got.Choices[0].Logprobs.Top[0] {
		top[strings.TrimPrefix(name, namePrefix)] = lp
	}
	return top, nil
}

func vllmRelabel(ctx context.Context, c *Conn, name string) error {
	return c.Call(ctx, "/update_weight_version", map[string]any{"new_version": name}, nil)
}

func vllmPaused(ctx context.Context, c *Conn) bool {
	var got struct {
		Paused bool `json:"is_paused"`
	}
	return c.Call(ctx, "/is_paused", nil, &got) == nil && got.Paused
}

// vllmMetrics returns the names of vLLM's metrics of its load, from v1/metrics/loggers.py of vLLM 0.32.0.
func vllmMetrics() loadMetrics {
	return loadMetrics{
		running: "vllm:num_requests_running", waiting: "vllm:num_requests_waiting",
		cache: []string{"vllm:kv_cache_usage_perc", "vllm:gpu_cache_usage_perc"}, rank: "engine",
	}
}

func describeVLLM(ctx context.Context, c *Conn, id *Identity) {
	var got struct{ Version string }
	if c.Call(ctx, "/version", nil, &got) == nil {
		id.Version = got.Version
	}
	var metrics []byte
	if c.Call(ctx, "/metrics", nil, &metrics) == nil {
		id.readVLLMMetrics(string(metrics))
	}
}

var (
	cacheInfo = regexp.MustCompile(`(?m)^vllm:cache_config_info\{.*`)
	label     = regexp.MustCompile(`(\w+)="([^"]*)"`)
)

// readVLLMMetrics sets the number of ranks and the fields about the KV cache from vLLM's Prometheus metrics.
func (id *Identity) readVLLMMetrics(metrics string) {
	id.Ranks = max(1, len(vllmMetrics().parse(metrics)))
	engines := cacheInfo.FindAllString(metrics, -1)
	if len(engines) != id.Ranks {
		return // the cache size is unknown: a proxy has joined the metrics of several servers, or left some out
	}
	labels := map[string]string{}
	for _, m := range label.FindAllStringSubmatch(engines[0], -1) {
		labels[m[1]] = m[2]
	}
	id.Offloads = gauge(labels["kv_offloading_size"]) > 0
	id.ExternalCache = id.Offloads && labels["kv_offloading_backend"] != "native"
	id.NoPrefixCache = labels["enable_prefix_caching"] == "False"
	if id.NoPrefixCache || id.Offloads {
		return
	}
	// kv_cache_size_tokens is the size of one engine's cache, but num_gpu_blocks is the sum over all engines (vLLM
	// 0.32.0, _apply_ready_response in v1/engine/core_client.py).
	blocks := int(gauge(labels["num_gpu_blocks"])) / id.Ranks
	id.Cache = cmp.Or(int(gauge(labels["kv_cache_size_tokens"])), blocks*int(gauge(labels["block_size"])))
}
