#!/usr/bin/env bash
# Starts vLLM, trains with TRL, and stops vLLM. Arguments go to train.py; README.md lists the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
DEVICE=${DEVICE:-cuda}
OUT=${OUT:-runs/trl}

if [ -e "$OUT" ] && [[ " $* " != *" --resume "* ]]; then
	echo "$OUT exists: continue it with --resume, remove it, or name another folder in OUT" >&2
	exit 2
fi

# When this script ends, also by a signal, it ends the server and the trainer. A long command runs as (exec COMMAND),
# because `jobs` misses a plain command if the signal comes just as bash starts it.
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT

# count 0,1,2 prints 3.
count() { awk -F, '{print NF}' <<<"$1"; }

start_vllm() {
	PORT=${PORT:-$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')}
	# The variable opens the routes for new weights. They need no key, so the server stays on loopback.
	CUDA_VISIBLE_DEVICES=$SERVER_GPUS VLLM_SERVER_DEV_MODE=1 vllm serve "$MODEL" --host 127.0.0.1 --port "$PORT" --dtype "$DTYPE" \
		--max-model-len "${CONTEXT:-4096}" --tensor-parallel-size "$(count "$SERVER_GPUS")" --weight-transfer-config '{"backend": "nccl"}' \
		--logprobs-mode processed_logprobs --generation-config vllm --enable-scale-out --enable-prompt-tokens-details \
		--gpu-memory-utilization "$VLLM_MEMORY" >"$OUT/server.log" 2>&1 &
	server=$!

	# TRL waits for the server too, but it cannot see that the server has ended.
	echo "waiting for the server; its log is $OUT/server.log"
	local ready='import http.client, sys; c = http.client.HTTPConnection(sys.argv[1], timeout=10); c.request("GET", "/health"); sys.exit(c.getresponse().status != 200)'
	until python3 -c "$ready" "127.0.0.1:$PORT" 2>/dev/null; do
		if ! kill -0 $server 2>/dev/null; then
			tail -n 30 "$OUT/server.log" >&2
			echo "the server ended before it was ready" >&2
			exit 1
		fi
		sleep 1
	done
}

check_gpus() {
	local script=$here/check_gpus.py
	[ -e "$script" ] || script=$(dirname "$here")/check_gpus.py # in a clone, the recipes share it
	[ "${CHECK_GPUS:-1}" = 0 ] || python3 "$script" "$MODEL" "$@"
}

case $DEVICE in
cuda)
	: "${MODEL:=Qwen/Qwen2.5-Coder-1.5B-Instruct}" "${STEPS:=100}" "${DTYPE:=bfloat16}" "${SERVER_GPUS:=0}" "${TRAINER_GPUS:=1}" "${VLLM_MEMORY:=0.8}"
	for gpu in ${TRAINER_GPUS//,/ }; do
		if [[ ,$SERVER_GPUS, == *,$gpu,* ]]; then
			echo "GPU $gpu is in SERVER_GPUS and in TRAINER_GPUS, and NCCL cannot send weights within one GPU. For one GPU, run train.py without --server" >&2
			exit 2
		fi
	done
	servers=$(count "$SERVER_GPUS")
	processes=$(count "$TRAINER_GPUS")
	bytes=16
	[[ " $*" != *" --lora"* ]] || bytes=4 # frozen weights have no gradients and no moments
	CUDA_VISIBLE_DEVICES=$SERVER_GPUS,$TRAINER_GPUS check_gpus --gpus $((servers + processes)) --servers "$servers" --trainers "$processes" \
		--vllm-memory "$VLLM_MEMORY" --training-bytes $bytes
	mkdir -p "$OUT"
	export VLLM_HOST_IP=${VLLM_HOST_IP:-127.0.0.1} # where the trainer and vLLM meet to set up NCCL
	start_vllm
	export CUDA_VISIBLE_DEVICES=$TRAINER_GPUS
	launch_flags=(--num_processes "$processes")
	[ "$processes" = 1 ] || launch_flags+=(--multi_gpu)
	train_flags=(
		--server "http://127.0.0.1:$PORT" --gpus "$processes"
		--held-out hf://datasets/google-research-datasets/mbpp/full/validation-00000-of-00001.parquet
	)
	;;
cpu)
	# TRL sends weights to a vLLM server only through NCCL. So there is no server here, and the trainer's own model samples.
	: "${STEPS:=3}" "${DTYPE:=float32}"
	mkdir -p "$OUT"
	if [ -z "${MODEL:-}" ]; then
		[ -d "$OUT/quickstart" ] || (cd "$OUT" && focus new quickstart >/dev/null)
		MODEL=$OUT/quickstart/tinylm
	fi
	launch_flags=(--cpu --num_processes 1)
	train_flags=(--set "tasks.path=$here/cpu-tasks.jsonl" --held-out "$here/cpu-tasks.jsonl" --groups 2 --group-size 4 --max-tokens 64)
	;;
*)
	echo "DEVICE is $DEVICE: it must be cuda or cpu. SERVER_GPUS and TRAINER_GPUS choose the GPUs" >&2
	exit 2
	;;
esac

train=("$here/train.py" "$here/job.yaml" --model "$MODEL" --device "$DEVICE" --dtype "$DTYPE" --steps "$STEPS" --out "$OUT" "${train_flags[@]}" "$@")
# The rehearsal has its own process, so that no rank waits for it.
if [ "$DEVICE" = cuda ] && [ "${REHEARSE:-1}" != 0 ]; then
	(exec python3 "${train[@]}" --only-rehearse)
fi

precision=no
[ "$DTYPE" != bfloat16 ] || precision=bf16
(exec accelerate launch --num_machines 1 --mixed_precision $precision --dynamo_backend no "${launch_flags[@]}" "${train[@]}")
