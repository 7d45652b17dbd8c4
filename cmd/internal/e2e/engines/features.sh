# The further checks of the stage `engines`. They need its servers with their first weights, and start the routers.

sglang_router=$(address) && start sglang-router serve_router "${sglang_router##*:}" sglang "$sglang"
vllm_router=$(address) && start vllm-router serve_router "${vllm_router##*:}" vllm "$vllm"
ready sglang-router "$sglang_router/v1/models" 120
ready vllm-router "$vllm_router/v1/models" 120

passed='sampler +passed at temperature 1:'
check "doctor: llama-server" says "$passed" "$focus" doctor "$llama" --tokenizer "$model"
check "doctor: knows llama-server" said 'server +llama-server'
rehearse=("$focus" doctor $job --set tasks.count=1 --set search.size=2)
check "doctor: a job on SGLang, without seeds" says "$passed" "${rehearse[@]}" --set "policy={kind: server, url: '$sglang', connections: 16, omit_seeds: true}"
check "doctor: knows SGLang" said 'logprobs +processed' 'start it with --enable-hierarchical-cache' 'tokens/s with seeds'
check "doctor: a job on vLLM" says "$passed" "${rehearse[@]}" --set "policy={kind: server, url: '$vllm', connections: 16}"
check "doctor: knows vLLM" said 'logprobs +raw' 'start it with --kv-offloading-size' 'start it with --enable-prompt-tokens-details' 'tokens/s with seeds'

check "sglang: tells the size of its cache" says '"cache_size": *16384\b' "$focus" run $job --out "$work/sglang-cache" --json --quiet \
	--set tasks.count=1 --set search.size=2 --set agent.max_steps=1 --set "policy={kind: server, url: '$sglang'}"
check "sglang-router: groups" groups sglang-router "url: '$sglang_router'"
check "vllm-router: groups" groups vllm-router "url: '$vllm_router'"
check "vllm: the chat route" chat vllm "$vllm"
check "vllm: stop strings, a prefill and a forced call" shaped vllm-shaped "$vllm" "dialect: vllm"
check "vllm-generate: stop strings, a prefill and a forced call" shaped vllm-generate-shaped "$vllm" "dialect: vllm-generate"
check "sglang: stop strings, a prefill and a forced call" shaped sglang-shaped "$sglang"
check "llama: agent.stop" stopped llama-stopped "url: '$llama', tokenizer: '$model'"
check "sglang: the chat route" chat sglang "$sglang"

masked() { # masked NAME POLICY
	"$focus" run examples/quickstart.yaml --out "$work/$1" --quiet --set tasks.count=2 --set search.size=2 --set "policy=$2" \
		--set 'sampling={temperature: 1.8, top_k: 8, top_p: 0.95, top_logprobs: 8}' --set 'arrays=[sampling_mask]'
}
check "sglang: sampling masks" masked masks-sglang "{kind: server, url: '$sglang'}"
check "the embedded engine: sampling masks" masked masks-embedded "{kind: tinylm}"

top() { # top NAME TEMPERATURE POLICY
	"$focus" run examples/quickstart.yaml --out "$work/$1" --quiet --set tasks.count=2 --set search.size=2 --set "policy=$3" \
		--set "sampling={temperature: $2, top_logprobs: 8}"
}
check "sglang: top logprobs" top top-sglang 1.8 "{kind: server, url: '$sglang'}"
check "vllm: top logprobs" top top-vllm 1 "{kind: server, url: '$vllm', dialect: vllm}"
# The route generate of the pinned vLLM 0.32 cuts the list, which focus refuses. vLLM 0.33 has no build for the CPU.

# On the CPU, vLLM with --enable-lora dies if it scores a prompt beside another request.
teaches vllm "kind: server, url: '$vllm', connections: 1"
teaches sglang "kind: server, url: '$sglang'"
teaches embedded "kind: tinylm"
check "the masks are those of the logits" env PYTHONPATH=python "$python" cmd/internal/e2e/engines/masks.py "$model" "$work"/masks-{sglang,embedded}
check "the top logprobs are those of the logits" env PYTHONPATH=python "$python" cmd/internal/e2e/engines/top.py "$model" \
	"$work"/masks-{sglang,embedded} "$work"/top-{sglang,vllm}
check "transformers confirms the teachers" env PYTHONPATH=python "$python" cmd/internal/e2e/engines/teacher.py <"$work/taught"

adapted=$(address) && start adapted serve_llama "${adapted##*:}" --lora "$work/mine.gguf"
ready adapted "$adapted/health"
check "llama: an adapter by name" segments llama-lora "url: '$adapted', tokenizer: '$model', model: mine" "$work/merged"
check "llama: the base model beside it" segments llama-base "url: '$adapted', tokenizer: '$model', model: model.gguf"
check "vllm: an adapter is loaded" weights "url: '$vllm', model: mine, tokenizer: '$model'" "$work/adapter"
check "vllm: the adapter by name" groups vllm-lora "url: '$vllm', model: mine" "$work/merged"

check "vllm: a wrong path is refused" says 'no such folder' fails weights "url: '$vllm', model: tinylm" "$work/nowhere"
check "sglang: a missing key is called that" says 'key rejected' fails weights "url: '$sglang'" "$work/v2"
