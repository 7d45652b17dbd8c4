package dialect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"

	"focus/policy/internal/pool"
	"focus/rollout"
)

// sglangMaxStops is the most stop strings that SGLang accepts (MAX_STOP_COUNT in srt/sampling/sampling_params.py of
// SGLang 1.0.1).
const sglangMaxStops = 32

// SGLang returns the dialect of SGLang's /generate.
func SGLang() *Dialect {
	return &Dialect{
		Name: "sglang", Engine: "SGLang", Scores: true, Continues: true, MaxStops: sglangMaxStops,
		path: "/generate", encode: encodeSGLang, pictures: sglangPictures, field: sglangField, complete: completeSGLang, top: sglangTop, scoredTop: sglangScoredTop, describe: describeSGLang,
		Agrees: tokenizes, Weights: weightsAt("/model_info"), Relabel: sglangRelabel, Load: sglangLoad, Tempers: true, Renames: true, DropPictures: sglangDropPictures,
		arrays:     map[string]readArray{rollout.ArraySamplingMask: sglangMask, rollout.ArrayRoutedExperts: readExperts},
		experts:    sglangExperts,
		sampledTop: sglangSampledTop, ProcessedAdvice: "start SGLang without SGLANG_RETURN_ORIGINAL_LOGPROB",
		AbortPaths: []string{"/abort_request"}, AbortBody: func(id string) any { return map[string]string{"rid": rid(id)} },
	}
}

// rid appends a dot to the id of a request, because SGLang aborts all requests whose id begins with the given one
// (SGLang 1.0.1, srt/managers/io_struct.py). Without the dot, an abort of "a-1" would also stop "a-10".
func rid(id string) string { return id + "." }

func encodeSGLang(b []byte, o *Request) []byte {
	b = appendPrompt(append(b, `{"input_ids":`...), o)
	b = appendStops(appendSampling(appendInt(b, `,"sampling_params":{"max_new_tokens":`, o.Max), o), o)
	b = appendInt(b, `,"repetition_penalty":1,"top_k":`, cmp.Or(o.Sampling.TopK, -1))
	b = appendSeed(b, `,"sampling_seed":`, o)
	b = append(b, `},"stream":false,"return_logprob":true`...)
	if o.needsMaskLogprobs() {
		b = append(b, `,"sampling_logprobs_mode":"support"`...)
	} else {
		b = appendInt(b, `,"top_logprobs_num":`, o.alternatives())
	}
	if o.Score {
		b = appendInt(b, `,"logprob_start_len":`, o.ScoreFrom)
	}
	if o.Wants(rollout.ArraySamplingMask) || o.needsMaskLogprobs() {
		b = append(b, `,"return_sampling_mask":true`...)
	}
	if o.Wants(rollout.ArrayRoutedExperts) {
		b = appendInt(b, `,"return_routed_experts":true,"routed_experts_start_len":`, o.Sampling.ArraysFrom)
	}
	if o.Echo {
		b = append(b, `,"return_prompt_token_ids":true`...)
	}
	if o.Adapter != "" {
		b = appendJSON(append(b, `,"lora_path":`...), o.Adapter)
	}
	if o.NamesRank {
		for _, field := range SGLangRankFields() {
			b = appendInt(b, `,"`+field+`":`, o.Rank)
		}
	}
	return append(appendJSON(append(appendScheduling(b, o), `,"rid":`...), rid(o.ID)), '}')
}

// sglangRouter returns the dialect of SGLang's router. Its newest release, 0.3.2, has the routes for information only
// under the names that SGLang itself will remove.
func sglangRouter() *Dialect {
	d := SGLang()
	d.Weights = weightsAt("/get_model_info")
	d.describe = func(ctx context.Context, c *Conn, id *Identity) {
		describeSGLangBy(ctx, c, id, "/get_model_info", "/get_server_info")
	}
	return d
}

func sglangRelabel(ctx context.Context, c *Conn, name string) error {
	return c.Call(ctx, "/update_weight_version", map[string]any{"new_version": name, "abort_all_requests": false}, nil)
}

func sglangLoad(ctx context.Context, c *Conn) (loads []pool.Load, err error) {
	var got struct {
		Loads []struct {
			Rank    uint    `json:"dp_rank"`
			Running int     `json:"num_running_reqs"`
			Waiting int     `json:"num_waiting_reqs"`
			Cache   float64 `json:"token_usage"`
		}
	}
	if c.Call(ctx, "/v1/loads?include=core", nil, &got) != nil || len(got.Loads) == 0 {
		metrics := loadMetrics{running: "sglang:num_running_reqs", waiting: "sglang:num_queue_reqs", cache: []string{"sglang:token_usage"}, rank: "dp_rank"}
		return metrics.read(ctx, c)
	}
	for _, rank := range got.Loads {
		// A rank that has not reported yet is missing from SGLang's list, so the result may need gaps.
		i := int(min(rank.Rank, maxRanks))
		loads = append(loads, make([]pool.Load, max(0, i+1-len(loads)))...)
		loads[i] = Sum([]pool.Load{loads[i], {Running: rank.Running, Waiting: rank.Waiting, Cache: rank.Cache}})
	}
	return loads, nil
}

// sglangReserve is how many ids at the end of the context length SGLang does not accept in a prompt (SGLang 1.0.1,
// max_req_input_len in srt/managers/utils.py).
const sglangReserve = 6

var contextLength = regexp.MustCompile(`context length (?:of|is) (\d+)`)

func describeSGLang(ctx context.Context, c *Conn, id *Identity) {
	describeSGLangBy(ctx, c, id, "/model_info", "/server_info")
}

func describeSGLangBy(ctx context.Context, c *Conn, id *Identity, modelRoute, serverRoute string) {
	var got struct {
		sglangRanks
		Version   string
		Model     string `json:"model_path"`
		Tokenizer string `json:"tokenizer_path"`
		Input     int    `json:"max_req_input_len"`
		Weights   string `json:"weight_version"`
		Cache     int    `json:"max_total_num_tokens"`
		Uncached  bool   `json:"disable_radix_cache"`
		OnlyIDs   bool   `json:"skip_tokenizer_init"`
		Spills    bool   `json:"enable_hierarchical_cache"`
		LMCache   bool   `json:"enable_lmcache"`
		FlexKV    bool   `json:"enable_flexkv"`
		Linked    bool   `json:"enable_unified_cache_external_linker"`
		Storage   string `json:"hicache_storage_backend"`
	}
	for _, path := range []string{modelRoute, serverRoute} {
		got.Weights = ""                 // only the last route has the version that the server was started with
		_ = c.Call(ctx, path, nil, &got) // ignore an error, because each field is optional
		id.ModelPath = cmp.Or(id.ModelPath, got.Model)
	}
	id.FirstWeights = weightsName(got.Weights)
	id.Version = got.Version
	id.Sources = append([]string{got.Tokenizer, got.Model}, id.Sources...)
	id.Ranks = got.count()
	id.ExternalCache = got.Spills && got.Storage != "" || got.LMCache || got.FlexKV || got.Linked
	id.Offloads = got.Spills || id.ExternalCache
	id.NoPrefixCache = got.Uncached
	id.NoTokenizer = got.OnlyIDs
	if !got.Uncached && !got.Spills {
		id.Cache = got.Cache // SGLang reports the cache size of one rank
	}
	if id.Window == 0 {
		// The router does not report the context length, but it passes on a worker's refusal of a huge request, which
		// names it.
		err := c.Call(ctx, "/generate", json.RawMessage(`{"input_ids":[0],"sampling_params":{"max_new_tokens":1000000000}}`), nil)
		if m := contextLength.FindStringSubmatch(fmt.Sprint(err)); m != nil {
			id.Window, _ = strconv.Atoi(m[1])
		}
	}
	id.Window = cmp.Or(got.Input, max(0, id.Window-sglangReserve))
}
