package doctor

import (
	"cmp"
	"fmt"
	"strings"

	"focus/policy/server"
	"focus/rollout"
)

// flags says, by engine and finding, what gives a server an ability that it lacks.
var flags = map[string]map[string]string{
	"vLLM": {
		"logprobs":    "start it with --logprobs-mode processed_logprobs if your trainer expects logprobs after temperature",
		"versions":    "start it with --enable-scale-out",
		"new weights": "start it with VLLM_SERVER_DEV_MODE=1",
		"load":        "start it without --disable-log-stats",
		"KV cache":    "start it with --enable-prefix-caching",
		"cache hits":  "start it with --enable-prompt-tokens-details",
		"offload":     "for agents, start it with --kv-offloading-size GIB. Begin with twice the \"Available KV cache memory\" in its log, for each of its GPUs",
		"chat tools":  "start it with --enable-auto-tool-choice --tool-call-parser NAME",
	},
	"SGLang": {
		"load":       "start it with --enable-metrics",
		"KV cache":   "start it without --disable-radix-cache",
		"offload":    "for agents, start it with --enable-hierarchical-cache --hicache-ratio 2",
		"chat route": "if a default of the model's generation_config.json is the reason, start it with --sampling-defaults openai",
		"chat tools": "start it with --tool-call-parser NAME",
	},
	"llama-server": {
		"versions":    "name the weights in policy.version",
		"new weights": "start it again with the new file",
		"load":        "start it with --metrics",
		"chat tools":  "start it with --jinja",
	},
	"focus serve": {
		"logprobs":    "start it with --logprobs-mode processed if your trainer expects logprobs after temperature",
		"new weights": "start it with --allow-weights",
	},
}

// describe adds what the probe has found.
func (r *ServerReport) describe(can server.Capabilities) {
	if version, ok := strings.CutPrefix(can.Server, "focus-"); ok {
		can.Engine = "focus serve"
		can.Server = version
	}
	r.describeModel(can)
	r.describeExactness(can)
	r.describeWeights(can)
	switch {
	case can.Router:
		r.add("load", "is hidden by the router", "list its workers in policy.urls")
	case can.Load:
		r.add("load", "is reported, so focus sends only as many requests as the server can take", "")
	default:
		r.addLack(can.Engine, "load", "is not reported")
	}
	r.describeCache(can)
}

// describeCache gives advice on speed. It is only for the servers whose flags are known.
func (r *ServerReport) describeCache(can server.Capabilities) {
	if flags[can.Engine]["KV cache"] == "" {
		return
	}
	if can.NoPrefixCache && !can.Offloads {
		r.addLack(can.Engine, "KV cache", "keeps no prefixes, so each turn computes its whole conversation again")
		return
	}
	if can.CacheTokens > 0 {
		r.add("KV cache", fmt.Sprint(can.CacheTokens, " tokens"), "")
	}
	if !can.CountsCached {
		r.addLack(can.Engine, "cache hits", "were not counted in the replies")
	}
	switch {
	case can.ExternalCache:
		r.add("offload", "through a connector or a store, which may keep the cache of older weights", "before you train, make sure that it follows cache_salt")
	case can.Offloads:
		r.add("offload", "yes", "")
	case can.CacheTokens > 0: // a server that hides its cache, as behind a router, may offload already
		r.addLack(can.Engine, "offload", "no, so a conversation takes room on the GPU while its tool runs")
	}
}

// addLack adds a finding about something that the server cannot do, with the advice for its engine.
func (r *ServerReport) addLack(engine, name, value string) {
	r.add(name, value, flags[engine][name])
}

func (r *ServerReport) describeModel(can server.Capabilities) {
	program := strings.TrimSpace(can.Engine + " " + can.Server)
	if can.Router {
		program += ", behind a router"
	}
	r.add("server", program, "")
	model := can.Model
	if can.Adapter != "" {
		model += ", a LoRA adapter"
	}
	r.add("model", model, "")
	r.add("window", fmt.Sprint(can.Window, " tokens"), "")
}

func (r *ServerReport) describeExactness(can server.Capabilities) {
	r.add("token ids", "yes, in the dialect "+can.Dialect, "")
	if can.TokenizerChecked {
		r.add("tokenizer", "agrees with the server's", "")
	} else {
		r.addLack(can.Engine, "tokenizer", "could not be compared with the server's")
	}
	if can.Echo {
		r.add("prompts", "are returned, and compared id for id", "")
	} else {
		r.addLack(can.Engine, "prompts", "are not returned, so only their length is compared")
	}
	if can.Mode == rollout.LogprobsProcessed {
		r.add("logprobs", string(can.Mode), "")
	} else {
		r.addLack(can.Engine, "logprobs", cmp.Or(string(can.Mode), "could not be measured; set policy.logprob_mode"))
	}
	if can.Score {
		r.add("scoring", "yes", "")
	} else {
		r.addLack(can.Engine, "scoring", "no, so a search cannot use another temperature than the job")
	}
}

func (r *ServerReport) describeWeights(can server.Capabilities) {
	r.add("weights", cmp.Or(can.Weights, "have no name"), "")
	switch {
	case can.Spans:
		r.add("versions", "in each reply", "")
	case can.NamesWeights:
		r.addLack(can.Engine, "versions", "are asked for before each request, so a reply that runs across an update counts for the older weights")
	default:
		r.addLack(can.Engine, "versions", "no, so an update is not noticed")
	}
	switch {
	case can.Engine == "SGLang":
		r.add("new weights", "with focus weights, if it has an admin key", "start it with --admin-api-key, and set policy.admin_key_env")
	case can.NamesWeights:
		r.add("new weights", "with focus weights", "")
	default:
		r.addLack(can.Engine, "new weights", "no")
	}
}
