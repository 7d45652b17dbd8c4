# Installs the vLLM and SGLang that verl pins, and starts them on the CPU with the flags by which verl changes their replies.
# Source servers.sh first. Each serve_* takes a port.

install_verl_servers() {
	local site
	venv verl-servers .ci/pins/verl-servers.txt --no-deps && name_vllm verl-servers && site=$(site_packages verl-servers) || return
	# Even on the CPU, this SGLang imports the kernels for offloading, and asks CUDA for pinned memory when it scores a prompt.
	install -D -m 644 cmd/internal/e2e/engines/sgl_kernel.py "$site/sgl_kernel/__init__.py" &&
		echo "from . import __getattr__" >"$site/sgl_kernel/kvcacheio.py" &&
		sed -i 's/pin_memory=True/pin_memory=False/' "$site/sglang/srt/layers/logits_processor.py"
}

serve_verl_vllm() {
	VLLM_NO_USAGE_STATS=1 VLLM_CPU_KVCACHE_SPACE=1 VLLM_CPU_OMP_THREADS_BIND=nobind VLLM_HOST_IP=127.0.0.1 \
		exec "$cache/verl-servers/bin/vllm" serve "$model" --logprobs-mode processed_logprobs \
		--dtype float32 --enforce-eager --max-model-len 2048 --max-num-seqs 16 --max-num-batched-tokens 16384 --host 127.0.0.1 --port "$1"
}

serve_verl_sglang() {
	SGLANG_HOST_IP=127.0.0.1 exec "$cache/verl-servers/bin/python" -m sglang.launch_server --model-path "$model" --skip-tokenizer-init --skip-server-warmup \
		--device cpu --attention-backend torch_native --sampling-backend pytorch --grammar-backend none --dtype float32 \
		--disable-piecewise-cuda-graph --disable-overlap-schedule --sleep-on-idle --max-total-tokens 16384 --host 127.0.0.1 --port "$1" --nccl-port "$(free_port)"
}
