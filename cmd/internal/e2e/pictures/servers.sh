# Starts vLLM and SGLang on the CPU for vision-language models. It needs cmd/internal/e2e/engines/servers.sh.

# serve_vllm_pictures PORT MODEL [FLAG...]. As in serve_vllm, a step must hold whole prompts.
serve_vllm_pictures() {
	VLLM_SERVER_DEV_MODE=1 VLLM_NO_USAGE_STATS=1 VLLM_CPU_KVCACHE_SPACE=1 VLLM_CPU_OMP_THREADS_BIND=nobind VLLM_HOST_IP=127.0.0.1 \
		exec "$cache/engines/bin/vllm" serve "$2" --generation-config vllm --enable-scale-out --skip-mm-profiling \
		--dtype float32 --enforce-eager --max-model-len 2048 --max-num-seqs 16 --max-num-batched-tokens 16384 --host 127.0.0.1 --port "$1" "${@:3}"
}

# serve_sglang_pictures PORT MODEL
serve_sglang_pictures() { model=$2 serve_sglang "$1" --mm-attention-backend sdpa --skip-server-warmup; }

# download_smolvlm sets $smolvlm to the folder of the model.
download_smolvlm() {
	smolvlm=$(HF_HUB_OFFLINE=0 "$cache/engines/bin/python" -c 'from huggingface_hub import snapshot_download
print(snapshot_download("HuggingFaceTB/SmolVLM-256M-Instruct", allow_patterns=["*.json", "*.txt", "*.safetensors"]))')
}

# serve_smolvlm PORT. With splitting, each picture would have about a thousand ids.
serve_smolvlm() { serve_vllm_pictures "$1" "$smolvlm" --mm-processor-kwargs '{"do_image_splitting": false}'; }
