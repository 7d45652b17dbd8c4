"""verl's task runner, workers, replay buffer and trainer with the plug-in. Ray, the queue and the actor are stand-ins."""

import asyncio
import collections
import dataclasses
import pathlib
import re
from types import SimpleNamespace
from unittest import mock

import numpy
import runs
import torch
from plugged import BROKEN, FOLDS, MODEL, TASKS, TREE, PluginTest, mean_reward, without
from transformers import AutoTokenizer


@dataclasses.dataclass
class KVBatchMeta:
    partition_id: str
    keys: list
    tags: list
    fields: object = None
    extra_info: object = None

    def __len__(self):
        return len(self.keys)


with without("ray", "transfer_queue", "hydra", "codetiming", "cachetools", "uvicorn", "fastapi", "torchdata", "aiohttp", "peft"):
    import transfer_queue

    transfer_queue.KVBatchMeta = KVBatchMeta
    from focus_rollouts.plugins.verl import FocusManager
    from omegaconf import OmegaConf
    from verl.trainer import main_ppo
    from verl.trainer.ppo.padding_utils import upsample_batch_to_divisible_size
    from verl.trainer.ppo.v1 import get_trainer_cls
    from verl.utils.dataset.rl_dataset import collate_fn
    from verl.utils.tensordict_utils import list_of_dict_to_tensordict


class Queue:
    """TransferQueue within one process."""

    def __init__(self):
        self.fields, self.tags = collections.defaultdict(dict), collections.defaultdict(dict)

    def kv_batch_put(self, keys, partition_id, fields=None, tags=None):
        for i, key in enumerate(keys):
            self.tags[partition_id].setdefault(key, {}).update(tags[i] if tags else {})
            self.fields[key].update({} if fields is None else {name: fields[name][i] for name in fields.sorted_keys})

    async def async_kv_batch_put(self, **given):
        self.kv_batch_put(**given)

    def kv_batch_get(self, keys, partition_id, select_fields=None):
        out = list_of_dict_to_tensordict([{k: v for k, v in self.fields[key].items() if k in (select_fields or [k])} for key in keys])
        for name in select_fields or ():
            if torch.is_tensor(out.get(name, None)):
                out[name] = torch.nested.as_nested_tensor(list(out[name].unbind()), layout=torch.jagged)
        return out

    def kv_list(self):
        return self.tags

    def kv_clear(self, keys, partition_id):
        for key in keys:
            del self.tags[partition_id][key]


async def local_worker(manager):
    worker = manager.agent_loop_workers_class.__new__(manager.agent_loop_workers_class)
    vars(worker).update(processor=None, reward_loop_worker_handles=None, distillation_enabled=False, mm_processor_kwargs={})
    method = SimpleNamespace(remote=lambda *args, **more: asyncio.run(worker._agent_loop_postprocess(*args, **more)))
    manager.agent_loop_workers = [SimpleNamespace(_agent_loop_postprocess=method)]


class VerlPluginTest(PluginTest):
    def trainer(self, *overrides, set=()):
        """Returns verl's trainer at step 3, with its default settings and the lines of the docs."""
        self.queue = Queue()
        transfer_queue.configure_mock(**{name: getattr(self.queue, name) for name in vars(Queue) if "kv_" in name})
        documented = re.search(r"## verl\n.*?```text\n(.*?)```", (runs.REPOSITORY / "docs/plugins.md").read_text(), re.DOTALL)[1].replace("+", "").split()
        rollout = {"n": 4, "temperature": 0.9, "prompt_length": 256, "response_length": 12, "val_kwargs": {"n": 2}}
        config = OmegaConf.merge(
            OmegaConf.load(pathlib.Path(main_ppo.__file__).parent / "config/_generated_ppo_trainer.yaml"), OmegaConf.from_dotlist([*documented, *overrides]),
            {"actor_rollout_ref": {"rollout": rollout, "model": {"path": MODEL}}, "data": {"train_batch_size": 4}},
            {"trainer": {"default_local_dir": str(self.dir)}, "focus": {"job": str(self.job), "set": list(set)}},
        )
        trainer, runner = get_trainer_cls("sync")(config), main_ppo.TaskRunnerV1()
        runner.config, runner.trainer = config, mock.Mock()
        runner.trainer.get_llm_client()._load_balancer.get_all_servers.remote.return_value = [self.serve(), self.serve()]
        with mock.patch.object(FocusManager, "_init_agent_loop_workers", local_worker):
            runner.init_agent_loop_manager()
        data = [collate_fn([task | {"raw_prompt": task["prompt"], "dummy_tensor": torch.zeros(1)} for task in (*TASKS[:3], BROKEN)])]
        vars(trainer).update(
            agent_loop_manager=runner.agent_loop_manager, global_steps=3, train_dataloader=data, train_dataloader_it=None, val_dataloader=data,
            tokenizer=AutoTokenizer.from_pretrained(MODEL), reward_loop_manager=mock.Mock(),
        )
        return trainer

    def step(self, trainer):
        trainer._add_prompts_to_generate(4)
        trainer.agent_loop_manager._player.close()
        batch, _ = trainer.replay_buffer.sample(global_steps=3, partition_id="train", batch_size=4)
        self.assertEqual({(tag["min_global_steps"], tag["max_global_steps"]) for tag in batch.tags}, {(2, 2)})
        batch = upsample_batch_to_divisible_size(batch, len(batch) + 2, 0)
        batch.keys.reverse()  # verl orders the rows anew for its ranks
        fields = [self.queue.fields[key] for key in batch.keys]
        for row in fields:
            row["old_log_probs"] = row["rollout_log_probs"]
        trainer._compute_advantage(batch, {})
        self.assert_trained(self.rows(), [(row["input_ids"], row["response_mask"], row["advantages"]) for row in fields])
        return fields[2:]

    def test_a_tree_with_folds(self):
        self.step(self.trainer(set=[TREE, *FOLDS]))
        self.assert_tree_with_folds(self.rows())

    def test_groups_keep_their_rewards(self):
        fields = self.step(self.trainer())
        self.assert_played(self.rows(), {2}, 0.9, rollouts=16)
        self.assertAlmostEqual(numpy.mean([row["rm_scores"].sum().item() for row in fields]), mean_reward(self.rows()))

    def test_validation_is_greedy_and_has_no_tree(self):
        trainer = self.trainer(set=[TREE, "credit={kind: tree-grpo, drop_zero_spread: true}"])
        metrics = trainer._validate()
        trainer.agent_loop_manager._player.close()
        self.assert_played(self.rows("val-1"), {3}, 0, rollouts=8)
        self.assertAlmostEqual(metrics["val-aux/numbers/reward/mean@2"], mean_reward(self.rows("val-1")))
        self.assertIn("val-core/numbers/acc/mean@2", metrics)

    def test_refusals(self):
        with self.assertRaisesRegex(ValueError, "(?s)adv_estimator.*lora.merge"):
            self.trainer("algorithm.adv_estimator=grpo", "actor_rollout_ref.model.lora_rank=8")
