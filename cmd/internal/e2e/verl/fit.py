"""verl's own main, with Hydra, Ray, TransferQueue and `fit`. Only the workers that need a GPU are left out.

examples/gpu/verl/run.sh starts it with verl's keys. $SERVER is the inference server. What the actor would train on goes to actor-STEP.json.
"""

import json
import os
import pathlib
import sys
import time
from types import SimpleNamespace
from typing import Any

import ray
import torch
import transfer_queue as tq
from loopback import require_loopback
from tensordict import TensorDict
from transformers import AutoModelForCausalLM
from verl.trainer import main_ppo
from verl.trainer.ppo.v1 import get_trainer_cls
from verl.workers.rollout.llm_server import LLMServerClient
from verl.workers.rollout.router import get_router_handle

RANKS = 2


def nothing(*_: object, **__: object) -> None:
    pass


def compute_log_prob(model: Any, batch: Any) -> Any:
    """Gives verl what its FSDP workers would: at each position, the logprob of the next token."""
    ids = tq.kv_batch_get(keys=batch.keys, partition_id="train", select_fields=["input_ids"])["input_ids"]
    with torch.no_grad():
        rows = [
            model(row[None]).logits[0].log_softmax(-1).gather(1, row.roll(-1)[:, None])[:, 0] for row in ids.unbind()
        ]
    logprobs = torch.nested.as_nested_tensor(rows, layout=torch.jagged)
    return tq.kv_batch_put(
        keys=batch.keys,
        partition_id="train",
        fields=TensorDict({"log_probs": logprobs, "entropy": -logprobs}, batch_size=len(rows)),
    )


def setup(trainer: Any) -> None:
    model = AutoModelForCausalLM.from_pretrained(trainer.config.actor_rollout_ref.model.path, dtype=torch.float32)
    trainer._init_tokenizer()
    trainer._init_dataloader()
    trainer._init_dump_executor()
    router = get_router_handle(
        servers={os.environ["SERVER"]: None}, router_config_path=None, full_determinism=False, load_balancer_cls=None
    )
    vars(trainer).update(
        checkpoint_manager=SimpleNamespace(
            replicas=[],
            update_weights=nothing,
            sleep_replicas=nothing,
            abort_replicas=nothing,
            resume_generation_replicas=nothing,
        ),
        reward_loop_manager=SimpleNamespace(reward_loop_worker_handles=[]),
        resource_pool_manager=SimpleNamespace(get_n_gpus=lambda: RANKS),
        actor_rollout_wg=SimpleNamespace(
            _dispatch_info={"actor": [SimpleNamespace(dp_rank=rank) for rank in range(RANKS)]},
            compute_log_prob=lambda batch: compute_log_prob(model, batch),
            update_actor=lambda batch: update_actor(trainer.global_steps, batch),
            save_checkpoint=nothing,
            load_checkpoint=nothing,
        ),
        get_llm_client=lambda: LLMServerClient(config=trainer.config, load_balancer_handle=router),
        get_teacher_client=nothing,
        get_reward_handles=nothing,
        _start_profiling=nothing,
        _stop_profiling=nothing,
    )
    trainer._load_checkpoint()
    if trainer.trainer_mode != "sync":
        trainer.replay_buffer.sample = with_a_group_to_spare(trainer.replay_buffer)


def with_a_group_to_spare(buffer: Any) -> Any:
    """Lets each step wait for one more finished group than it trains, so that each checkpoint has one."""
    sample = buffer.sample

    def wait_and_sample(global_steps: int, partition_id: str, batch_size: int) -> Any:
        if partition_id == "train":
            buffer.wait_for_sampleable(global_steps, partition_id, batch_size + 1)
        return sample(global_steps=global_steps, partition_id=partition_id, batch_size=batch_size)

    return wait_and_sample


def timed(submit: Any) -> Any:
    """Adds the seconds of each call of the manager to seconds-STEP.txt. verl calls it again to replace groups."""

    def submit_and_time(trainer: Any, batch: Any) -> Any:
        began = time.perf_counter()
        count = submit(trainer, batch)
        with open(f"seconds-{trainer.global_steps}.txt", "a") as file:
            print(time.perf_counter() - began, file=file)
        return count

    return submit_and_time


def rows_of(batch: Any) -> list[list[Any]]:
    names = ["input_ids", "response_mask", "advantages"]
    data = tq.kv_batch_get(keys=batch.keys, partition_id="train", select_fields=names)
    return [[data[name][i].tolist() for name in names] for i in range(len(batch))]


def recorded(compute_advantage: Any) -> Any:
    """Writes the rows to estimated-STEP.json, before the plug-in scales their advantages for the update."""

    def compute_and_record(trainer: Any, batch: Any, metrics: object) -> Any:
        batch = compute_advantage(trainer, batch, metrics)
        pathlib.Path(f"estimated-{trainer.global_steps}.json").write_text(json.dumps(rows_of(batch)))
        return batch

    return compute_and_record


def update_actor(step: int, batch: Any) -> Any:
    sent = {"rows": rows_of(batch), "mini_batch_size": batch.extra_info["mini_batch_size"]}
    pathlib.Path(f"actor-{step}.json").write_text(json.dumps(sent))
    return {"metrics": {"mfu": [0.0]}}


class Runner(main_ppo.TaskRunnerV1.__ray_actor_class__):  # type: ignore[misc, name-defined, unused-ignore]
    def run(self, config: Any) -> None:
        trainer = get_trainer_cls(config.trainer.v1.trainer_mode)
        trainer._setup = setup
        trainer._compute_advantage = recorded(trainer._compute_advantage)
        trainer._submit_batch_to_rollout = timed(trainer._submit_batch_to_rollout)
        super().run(config)


if __name__ == "__main__":
    require_loopback()
    main_ppo.TaskRunnerV1 = ray.remote(Runner)
    sys.argv[1:1] = ["--config-path", str(pathlib.Path(main_ppo.__file__).with_name("config"))]
    main_ppo.main()
