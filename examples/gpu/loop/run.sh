#!/usr/bin/env bash
# Starts the inference server, trains, and stops the server. Arguments go to train.py; README.md lists the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
DEVICE=${DEVICE:-cuda}
OUT=${OUT:-runs/loop}

if [ -e "$OUT" ]; then
	echo "$OUT exists: remove it, or name another folder in OUT" >&2
	exit 2
fi

# When this script ends, also by a signal, it ends the server and the trainer. A long command runs as (exec COMMAND),
# because `jobs` misses a plain command if the signal comes just as bash starts it.
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT

check_gpus() {
	local script=$here/check_gpus.py
	[ -e "$script" ] || script=$(dirname "$here")/check_gpus.py # in a clone, the recipes share it
	[ "${CHECK_GPUS:-1}" = 0 ] || python3 "$script" "$MODEL" "$@"
}

case $DEVICE in
cuda)
	export CUDA_VISIBLE_DEVICES=${CUDA_VISIBLE_DEVICES:-0} # the server and the trainer take the first GPU of this list
	MODEL=${MODEL:-Qwen/Qwen2.5-1.5B-Instruct}
	: "${STEPS:=100}" "${SERVER:=vllm}" "${DTYPE:=bfloat16}" "${VLLM_MEMORY:=0.5}"
	check_gpus --gpus 1 --servers 1 --trainers 1 --vllm-memory "$VLLM_MEMORY" --kept-bytes 12
	mkdir -p "$OUT"
	# The trainer's weights and optimizer stay in the other half of the GPU's memory.
	vllm_flags=(--enable-sleep-mode --gpu-memory-utilization "$VLLM_MEMORY")
	train_flags=(--held-out hf://datasets/openai/gsm8k/main/test-00000-of-00001.parquet)
	;;
cpu)
	mkdir -p "$OUT"
	if [ -z "${MODEL:-}" ]; then
		(cd "$OUT" && focus new quickstart >/dev/null)
		MODEL=$(cd "$OUT/quickstart/tinylm" && pwd)
	fi
	: "${STEPS:=10}" "${SERVER:=focus}" "${DTYPE:=float32}"
	# On a CPU, vLLM crashes on a seeded prompt that it computes in parts, so one step must hold all prompts.
	# With linear attention, the prefix cache would split a prompt too.
	vllm_flags=(--enforce-eager --no-enable-prefix-caching --max-num-batched-tokens 16384)
	# The embedded model cannot solve GSM8K, so it learns a game with two numbers.
	train_flags=(
		--held-out "$here/cpu-test.jsonl" --set "tasks.path=$here/cpu-train.jsonl" --set reward=exact --set agent.max_tokens=16
		--set "tasks.system=Reach the target with the numbers, each at most once. Reply with one expression."
		--groups 32 --lr 4e-4 --pack-tokens 512 --eval-rollouts 4
	)
	;;
*)
	echo "DEVICE is $DEVICE: it must be cuda or cpu. CUDA_VISIBLE_DEVICES chooses the GPU" >&2
	exit 2
	;;
esac

PORT=${PORT:-$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')}
case $SERVER in
vllm)
	# The variable opens the routes for sleep and for new weights. They need no key, so the server stays on loopback.
	VLLM_SERVER_DEV_MODE=1 vllm serve "$MODEL" --host 127.0.0.1 --port "$PORT" --dtype "$DTYPE" --max-model-len "${CONTEXT:-2048}" \
		--generation-config vllm --logprobs-mode processed_logprobs --enable-scale-out --enable-prompt-tokens-details \
		"${vllm_flags[@]}" >"$OUT/server.log" 2>&1 &
	train_flags+=(--sleep)
	;;
focus)
	focus serve --model "$MODEL" --addr "127.0.0.1:$PORT" --logprobs-mode processed >"$OUT/server.log" 2>&1 &
	;;
*)
	echo "SERVER is $SERVER: it must be vllm or focus" >&2
	exit 2
	;;
esac
server=$!

# vLLM measures the free memory while it starts, so the trainer must not load its model before the server is ready.
echo "waiting for the server; its log is $OUT/server.log"
ready='import http.client, sys; c = http.client.HTTPConnection(sys.argv[1], timeout=10); c.request("GET", "/health"); sys.exit(c.getresponse().status != 200)'
until python3 -c "$ready" "127.0.0.1:$PORT" 2>/dev/null; do
	if ! kill -0 $server 2>/dev/null; then
		tail -n 30 "$OUT/server.log" >&2
		echo "the server ended before it was ready" >&2
		exit 1
	fi
	sleep 1
done

[ "${REHEARSE:-1}" = 0 ] || train_flags+=(--rehearse)
(exec python3 "$here/train.py" "$here/job.yaml" --server "127.0.0.1:$PORT" --model "$MODEL" --device "$DEVICE" --dtype "$DTYPE" \
	--steps "$STEPS" --out "$OUT" "${train_flags[@]}" "$@")
