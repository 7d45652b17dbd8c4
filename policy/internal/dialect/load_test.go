package dialect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/internal/pool"
)

func TestEachRankOfVLLMHasItsLoad(t *testing.T) {
	got, err := VLLM().Load(t.Context(), answering(`# HELP vllm:num_requests_running 9
vllm:num_requests_running{engine="10"} 4.0
vllm:num_requests_running{engine="9",model_name="a b"} 3.0
vllm:num_requests_running{model_name="b",engine="11"} 0.0
vllm:num_requests_waiting{engine="9"} 2.0
vllm:num_requests_waiting_by_reason{engine="9"} 2.0
vllm:kv_cache_usage_perc{engine="10"} 0.5
vllm:prefix_cache_queries_total{engine="9"} 1000.0
vllm:prefix_cache_hits_total{engine="9"} 600.0
vllm:external_prefix_cache_queries_total{engine="9"} 0.0
vllm:prefix_cache_queries_total{engine="10"} 1000.0
vllm:prefix_cache_hits_total{engine="10"} 600.0
vllm:external_prefix_cache_queries_total{engine="10"} 400.0
vllm:external_prefix_cache_hits_total{engine="10"} 300.0
vllm:external_prefix_cache_queries_total{engine="11"} 400.0
vllm:external_prefix_cache_hits_total{engine="11"} 300.0`))
	require.NoError(t, err)
	require.Equal(t, []pool.Load{
		{Running: 3, Waiting: 2, Queried: 1000, Hits: 600},
		{Running: 4, Cache: 0.5, Queried: 1000, Hits: 900, Offloads: true},
		{Queried: 400, Hits: 300, Offloads: true},
	}, got)
}

func TestEachRankOfSGLangHasItsLoad(t *testing.T) {
	got, err := SGLang().Load(t.Context(), answering(`{"loads":[{"dp_rank":2,"num_running_reqs":5,"token_usage":0.5},{"dp_rank":0,"num_waiting_reqs":1}]}`))
	require.NoError(t, err)
	require.Equal(t, []pool.Load{{Waiting: 1}, {}, {Running: 5, Cache: 0.5}}, got)
}

// cacheFacts are the fields of an Identity that say how a server keeps prefixes.
type cacheFacts struct {
	ranks, tokens int
	offloads      bool
}

func TestTheCacheOfVLLM(t *testing.T) {
	engine := func(number, labels string) string {
		return `vllm:num_requests_running{engine="` + number + "\"} 0\n# HELP vllm:cache_config_info x\nvllm:cache_config_info{" + labels + "} 1.0\n"
	}
	const blocks = `block_size="128",enable_prefix_caching="True",kv_offloading_size="None",num_gpu_blocks="160"`
	const tokens = blocks + `,kv_cache_size_tokens="9000"`
	for _, tc := range []struct {
		name    string
		metrics string
		want    cacheFacts
	}{
		{"no metric", "", cacheFacts{1, 0, false}},
		{"blocks", engine("0", blocks), cacheFacts{1, 20480, false}},
		{"tokens", engine("0", tokens), cacheFacts{1, 9000, false}},
		{"tokens are None", engine("0", blocks+`,kv_cache_size_tokens="None"`), cacheFacts{1, 20480, false}},
		{"blocks are None", engine("0", `block_size="16",num_gpu_blocks="None"`), cacheFacts{1, 0, false}},
		{"no prefix cache", engine("0", blocks+`,enable_prefix_caching="False"`), cacheFacts{1, 0, false}},
		{"offloading", engine("0", blocks+`,kv_offloading_size="8.0"`), cacheFacts{1, 0, true}},
		{"two engines share the blocks", engine("0", blocks) + engine("1", blocks), cacheFacts{2, 10240, false}},
		{"two engines each have the tokens", engine("0", tokens) + engine("1", tokens), cacheFacts{2, 9000, false}},
		{"one engine of an external balancer", engine("3", blocks), cacheFacts{1, 20480, false}},
		{"two servers behind a proxy", engine("0", blocks) + engine("0", blocks), cacheFacts{1, 0, false}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var id Identity
			id.readVLLMMetrics(tc.metrics)
			require.Equal(t, tc.want, cacheFacts{id.Ranks, id.Cache, id.Offloads}, tc.metrics)
		})
	}
}

func TestTheCacheOfSGLang(t *testing.T) {
	for info, want := range map[string]cacheFacts{
		`"dp_size":1`:                            {1, 9000, false},
		`"dp_size":4,"enable_dp_attention":true`: {4, 9000, false},
		`"dp_size":1,"attn_dp_size":8`:           {8, 9000, false},
		`"disable_radix_cache":true`:             {1, 0, false},
		`"enable_hierarchical_cache":true`:       {1, 0, true},
		`"enable_lmcache":true`:                  {1, 9000, true},
	} {
		var id Identity
		describeSGLang(t.Context(), answering(`{"max_total_num_tokens":9000,`+info+"}"), &id)
		require.Equal(t, want, cacheFacts{id.Ranks, id.Cache, id.Offloads}, info)
	}
}
