"""`trainers.verl_session`, from verl's worker to verl's advantages."""

import asyncio
import dataclasses
import types
import typing
from unittest import mock

import numpy
import pydantic
import runs
from focus_rollouts import trainers
from theirs import SIZE, GradientTest, batches, kept, load, padded, unregistered


@dataclasses.dataclass
class Batch:
    """Stands for verl's DataProto."""

    batch: dict
    non_tensor_batch: dict

    def select_idxs(self, at):
        return Batch(*({k: v[at] for k, v in part.items()} for part in (self.batch, self.non_tensor_batch)))

    def __len__(self):
        return len(self.non_tensor_batch["uid"])


def output_class():
    api = load(
        "verl/experimental/agent_loop/agent_loop.py",
        "AgentLoopMetrics",
        "AgentLoopOutput",
        BaseModel=pydantic.BaseModel,
    )
    api.AgentLoopOutput.model_rebuild(_types_namespace=vars(typing) | vars(api))
    return api.AgentLoopOutput


def queued(groups):
    """Returns the keys, fields and tags that verl's worker puts into its queue at step 3."""
    output, queue, worker = output_class(), mock.AsyncMock(), mock.MagicMock()
    names = "_run_prompt", "_agent_loop_postprocess", "_settle_session_tasks"
    log = mock.Mock()
    verl = load(
        "verl/trainer/ppo/v1/agent_loop_tq.py",
        *names,
        tq=queue,
        asyncio=asyncio,
        list_of_dict_to_tensordict=list,
        logger=log,
    )

    async def run_loop(params, trajectory, trace, **kwargs):
        rows = trainers.verl_session(groups[int(kwargs["uid"])], kwargs["session_id"], 2)
        await verl._agent_loop_postprocess(worker, [output(**row) for row in rows], False, **kwargs)

    worker.configure_mock(
        _run_agent_loop=run_loop, _compute_score=mock.AsyncMock(), _compute_teacher_logprobs=mock.AsyncMock()
    )
    worker.config.actor_rollout_ref.rollout.n = SIZE
    for uid, group in enumerate(groups):
        prompt = {"uid": str(uid), "global_steps": 3, "extra_info": {"task_id": group[0]["task_id"]}}
        asyncio.run(verl._run_prompt(worker, prompt, {}, {"validate": False}))
        assert queue.async_kv_put.call_args.kwargs["tag"] == {"status": "finished"}, log.mock_calls
    return [
        [one for call in queue.async_kv_batch_put.call_args_list for one in call.kwargs[part]]
        for part in ("keys", "fields", "tags")
    ]


class VerlTest(GradientTest):
    def test_advantages(self):
        kinds = types.SimpleNamespace(GRPO="grpo", GAE="gae")
        core = load(
            "verl/trainer/ppo/core_algos.py",
            "compute_grpo_outcome_advantage",
            register_adv_est=unregistered,
            AdvantageEstimator=kinds,
        )
        core.AdvantageEstimator = kinds
        plain = load("verl/trainer/ppo/ray_trainer.py", "compute_advantage", core_algos=core, AdvantageEstimator=kinds)
        verl = load(
            "verl/trainer/ppo/v1/utils.py", "compute_advantage_for_multi_trajectories", core_algos=core, **vars(plain)
        )
        for groups in batches(runs.flaky_folds()):
            keys, fields, tags = queued(groups)
            self.assertEqual({(tag["min_global_steps"], tag["max_global_steps"]) for tag in tags}, {(2, 2)})
            tensors = {
                "token_level_rewards": padded(f["rm_scores"] for f in fields),
                "response_mask": padded(f["response_mask"] for f in fields),
            }
            out = verl.compute_advantage_for_multi_trajectories(
                Batch(tensors, {"uid": numpy.array([f["uid"] for f in fields])}), keys, "grpo"
            )
            self.assert_gradient(kept(groups), out.batch["advantages"])
