#!/usr/bin/env bash
# Writes and checks the tasks, and starts verl. Arguments are more overrides for verl; README.md lists the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
DEVICE=${DEVICE:-cuda}
mkdir -p "${OUT:=runs/verl}"
OUT=$(cd "$OUT" && pwd) # Ray's processes need absolute paths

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
	: "${MODEL:=Qwen/Qwen2.5-1.5B-Instruct}" "${STEPS:=100}"
	GPUS=${GPUS:-$(python3 -c 'import torch; print(torch.cuda.device_count())')}
	[ "$GPUS" != 0 ] || GPUS=1 # the check says why there is none
	# Overrides can change the size of a mini-batch, and the memory that a parameter takes.
	bytes=16
	if [ $# != 0 ]; then
		bytes=0
	elif ((256 % GPUS)); then
		echo "$GPUS GPUs do not divide the 256 rollouts of a mini-batch: set GPUS to 1, 2, 4 or 8" >&2
		exit 2
	fi
	check_gpus --gpus "$GPUS" --trainers "$GPUS" --sharded --training-bytes $bytes
	train_tasks=4096 val_tasks=128
	;;
cpu)
	if [ -z "${MODEL:-}" ]; then
		MODEL=$OUT/quickstart/tinylm
		[ -d "$MODEL" ] || (cd "$OUT" && focus new quickstart >/dev/null)
	fi
	: "${STEPS:=2}" "${GPUS:=1}"
	train_tasks=4 val_tasks=4
	;;
*)
	echo "DEVICE is $DEVICE: it must be cuda or cpu. CUDA_VISIBLE_DEVICES chooses the GPUs" >&2
	exit 2
	;;
esac
[ ! -d "$MODEL" ] || MODEL=$(cd "$MODEL" && pwd)

python3 "$here/tasks.py" train $train_tasks >"$OUT/train.jsonl"
python3 "$here/tasks.py" val $val_tasks >"$OUT/val.jsonl"
# If this machine cannot make sandboxes, the script ends here, and not after verl has loaded the model.
focus tasks "$here/job.yaml" --set "tasks=$OUT/val.jsonl" --set policy=tinylm --check

actor=actor_rollout_ref.actor
rollout=actor_rollout_ref.rollout
overrides=(
	# focus generates the rollouts, and computes the rewards and the advantages.
	"+$rollout.agent.agent_loop_manager_class=focus_rollouts.plugins.verl.FocusManager"
	algorithm.adv_estimator=focus
	"+focus.job='$here/job.yaml'"

	# A training sequence has at most 4,096 tokens: the prompt, all replies and all output of the commands.
	"data.train_files='$OUT/train.jsonl'"
	"data.val_files='$OUT/val.jsonl'"
	data.train_batch_size=64
	data.max_prompt_length=1024
	data.max_response_length=3072

	# FSDP shards float32 weights and the optimizer over all GPUs, and computes in bfloat16.
	"actor_rollout_ref.model.path='$MODEL'"
	$actor.strategy=fsdp
	$actor.fsdp_config.model_dtype=fp32
	$actor.fsdp_config.dtype=bfloat16
	$actor.optim.lr=1e-6
	$actor.ppo_mini_batch_size=32
	$actor.use_dynamic_bsz=True
	$actor.ppo_max_token_len_per_gpu=16384

	# verl starts one vLLM server on each GPU. The servers sleep while FSDP trains.
	$rollout.name=vllm
	$rollout.tensor_model_parallel_size=1
	$rollout.gpu_memory_utilization=0.5
	$rollout.max_model_len=4096
	$rollout.disable_log_stats=False # focus reads the size and the load of the KV cache from these metrics
	$rollout.n=8
	$rollout.val_kwargs.n=4
	$rollout.val_kwargs.temperature=1.0
	$rollout.val_kwargs.do_sample=True

	# vLLM and FSDP round differently. Truncated importance sampling corrects that.
	algorithm.rollout_correction.rollout_is=token
	algorithm.rollout_correction.rollout_is_threshold=2.0

	# verl reserves 3 of Ray's CPUs for each GPU and 9 for its queue, and waits forever if Ray has fewer. The number limits no process.
	ray_kwargs.ray_init.num_cpus=$((3 * GPUS + 12))

	trainer.nnodes=1
	"trainer.n_gpus_per_node=$GPUS"
	"trainer.total_training_steps=$STEPS"
	"trainer.total_epochs=$STEPS" # only the steps end the training run
	trainer.test_freq=10
	trainer.save_freq=50
	"trainer.logger=[console]"
	"trainer.default_local_dir='$OUT'"
	"hydra.run.dir='$OUT/hydra'"
)

# Slow rollouts go on across up to two updates. With `wait`, verl drops none, so it does not favour the short ones.
[ "${ASYNC:-0}" = 0 ] || overrides+=(
	trainer.v1.trainer_mode=colocate_async
	trainer.v1.sampler.max_off_policy_strategy=wait
	trainer.v1.sampler.max_off_policy_threshold=3
)

# Only verl knows its servers, so the plug-in runs the rehearsal.
[ "${REHEARSE:-1}" = 0 ] || overrides+=(+focus.rehearse=true)

if [ "$DEVICE" = cuda ]; then
	exec python3 -m verl.trainer.main_ppo "${overrides[@]}" "$@"
fi

# The rest is for the CPU, where focus serve takes the place of vLLM.
SERVER=127.0.0.1:$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
focus serve --model "$MODEL" --name "$MODEL" --addr "$SERVER" --logprobs-mode processed >"$OUT/server.log" 2>&1 &
server=$!
until (: <"/dev/tcp/${SERVER/://}") 2>/dev/null; do
	if ! kill -0 $server 2>/dev/null; then
		cat "$OUT/server.log" >&2
		exit 1
	fi
	sleep 0.2
done

if [ -n "${VERL_MAIN:-}" ]; then
	# VERL_MAIN is a script that runs verl's main with stand-ins for the GPU workers, as the tests of focus do.
	(SERVER=$SERVER exec python3 "$VERL_MAIN" "${overrides[@]}" data.train_batch_size=2 $actor.ppo_mini_batch_size=2 trainer.save_freq=-1 \
		+actor_rollout_ref.model.override_config.attn_implementation=sdpa "$@")
else
	(exec focus run "$here/job.yaml" --out "$OUT/rollouts" --replace --set "tasks=$OUT/train.jsonl" --set search.size=2 --set agent.max_tokens=64 \
		--set policy.kind=server --set "policy.url=http://$SERVER" --set "policy.tokenizer=$MODEL")
	echo "The tasks, the sandbox and the job work. verl was not started, because its workers need a GPU."
fi
