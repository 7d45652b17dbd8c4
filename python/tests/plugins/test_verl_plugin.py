"""verl's task runner, workers, replay buffer and trainer with the plug-in. Ray, the queue and the actor are stand-ins."""

import asyncio
import collections
import copy
import dataclasses
import importlib.util
import os
import pathlib
import pickle
import re
import runpy
import threading
from types import SimpleNamespace
from unittest import mock

import numpy
import routed
import runs
import torch
import yaml
from focus_rollouts import JobError
from focus_rollouts.plugins._samples import blank
from overrides import like, removed, unmarked
from plugged import (
    BROKEN,
    BY_TOKEN,
    FOLDS,
    IN_PLACE,
    MODEL,
    OWN_MANAGER,
    TASKS,
    TREE,
    PluginTest,
    mean_reward,
    without,
)
from theirs import load, padded
from transformers import AutoModelForCausalLM, AutoTokenizer


@dataclasses.dataclass
class KVBatchMeta:
    partition_id: str
    keys: list
    tags: list
    fields: object = None
    extra_info: dict = dataclasses.field(default_factory=dict)

    def __len__(self):
        return len(self.keys)

    def reorder(self, places):
        self.keys, self.tags = [self.keys[i] for i in places], [self.tags[i] for i in places]


# Only verl's real workers need these, and test_reward_texts.py imports this file without them.
UNINSTALLED = [name for name in ("hydra", "codetiming", "cachetools") if not importlib.util.find_spec(name)]

with without("ray", "transfer_queue", "uvicorn", "fastapi", "torchdata", "aiohttp", *UNINSTALLED):
    import transfer_queue

    transfer_queue.KVBatchMeta = KVBatchMeta
    from focus_rollouts.plugins import verl as plugin
    from focus_rollouts.plugins._settings import flat
    from focus_rollouts.plugins._verl.carried import Carried  # noqa: F401 (for other tests)
    from focus_rollouts.plugins._verl.settings import KNOWN
    from omegaconf import OmegaConf
    from verl.checkpoint_engine import CheckpointEngineManager  # noqa: F401 (for other tests)
    from verl.single_controller.base import worker as verl_worker
    from verl.trainer import main_ppo
    from verl.trainer.config import AlgoConfig
    from verl.trainer.ppo.core_algos import compute_grpo_outcome_advantage
    from verl.trainer.ppo.padding_utils import upsample_batch_to_divisible_size
    from verl.trainer.ppo.v1 import get_trainer_cls
    from verl.utils.dataset.rl_dataset import collate_fn
    from verl.utils.tensordict_utils import list_of_dict_to_tensordict
    from verl.workers.config import FSDPActorConfig, McoreActorConfig, RolloutConfig
    from verl.workers.rollout.llm_server import LLMServerClient
    from verl.workers.rollout.router import GlobalRequestLoadBalancer

CONFIG = pathlib.Path(main_ppo.__file__).parent / "config"
BUFFER = "reward.reward_kwargs.overlong_buffer_cfg"
DAPO = [
    "reward.reward_manager.name=dapo",
    "reward.reward_kwargs.max_resp_len=40",
    f"{BUFFER}={{enable: true, len: 35, penalty_factor: 0.5, log: false}}",
]


class Queue:
    """TransferQueue within one process."""

    def __init__(self):
        self.fields, self.tags = collections.defaultdict(dict), collections.defaultdict(dict)
        self.lock = threading.Lock()

    def kv_batch_put(self, keys, partition_id, fields=None, tags=None):
        with self.lock:
            for i, key in enumerate(keys):
                self.tags[partition_id].setdefault(key, {}).update(tags[i] if tags else {})
                self.fields[key].update(
                    {} if fields is None else {name: fields[name][i] for name in fields.sorted_keys}
                )
        counts = collections.Counter(name for key in keys for name in self.fields[key])
        of_all = [name for name, count in counts.items() if count == len(keys)]
        return KVBatchMeta(partition_id, keys, [self.tags[partition_id][key] for key in keys], of_all)

    async def async_kv_batch_put(self, **given):
        self.kv_batch_put(**given)

    def kv_batch_get(self, keys, partition_id, select_fields=None):
        out = list_of_dict_to_tensordict(
            [{k: v for k, v in self.fields[key].items() if k in (select_fields or [k])} for key in keys]
        )
        for name in select_fields or ():
            if torch.is_tensor(out.get(name, None)):
                out[name] = torch.nested.as_nested_tensor(list(out[name].unbind()), layout=torch.jagged)
        return out

    def kv_list(self, partition_id=None):
        with self.lock:
            return copy.deepcopy(self.tags)

    def kv_clear(self, keys, partition_id):
        with self.lock:
            for key in keys:
                del self.tags[partition_id][key]

    def save_checkpoint(self, path, metadata):
        with self.lock:
            pathlib.Path(path).write_bytes(pickle.dumps((self.fields, self.tags)))

    def load_checkpoint(self, path):
        self.fields, self.tags = pickle.loads(pathlib.Path(path).read_bytes())


def dispatch_infos(ranks):
    """Returns what the workers of the installed release say about their data-parallel ranks."""
    if not hasattr(verl_worker, "DispatchInfo"):  # verl 0.9
        return list(range(ranks))
    return [verl_worker.DispatchInfo(dp_rank=rank, is_mp_src=True) for rank in range(ranks)]


async def local_worker(manager):
    worker = manager.agent_loop_workers_class.__new__(manager.agent_loop_workers_class)
    vars(worker).update(
        processor=None, reward_loop_worker_handles=None, distillation_enabled=False, mm_processor_kwargs={}
    )
    method = SimpleNamespace(remote=lambda *args, **more: asyncio.run(worker._agent_loop_postprocess(*args, **more)))
    manager.agent_loop_workers = [SimpleNamespace(_agent_loop_postprocess=method, worker=worker)]


def dapo_reward(config, row):
    """Returns what verl's reward manager `dapo` makes of the reward of a row."""

    def in_place(_, function):
        return asyncio.sleep(0, function())

    run_single = load("verl/experimental/reward_loop/reward_manager/dapo.py", "run_single").run_single
    given, ones = config.reward.reward_kwargs, torch.ones(sum(row["sampled_mask"]), dtype=torch.int64)
    manager = mock.Mock(
        overlong_buffer_cfg=given.overlong_buffer_cfg,
        max_resp_len=given.max_resp_len,
        is_async_reward_score=False,
        compute_score=lambda **_: row["reward"],
        loop=SimpleNamespace(run_in_executor=in_place),
    )
    item = SimpleNamespace(batch={"responses": ones, "attention_mask": ones}, non_tensor_batch=mock.MagicMock())
    return float(asyncio.run(run_single(manager, [item]))["reward_score"])


class VerlTrainerTest(PluginTest):
    tasks = (*TASKS[:3], BROKEN)

    def trainer(self, *overrides, set=(), server=None):
        """Returns verl's trainer at step 3, with its default settings and the lines of the docs."""
        self.queue = Queue()
        transfer_queue.configure_mock(**{name: getattr(self.queue, name) for name in vars(Queue) if name[0] != "_"})
        documented = (
            re.search(
                r"## verl\n.*?main_ppo(.*?)```", (runs.REPOSITORY / "docs/guides/training.md").read_text(), re.DOTALL
            )[1]
            .replace("+", "")
            .replace("\\", "")
            .split()
        )
        rollout = {
            "name": "vllm",
            "n": 4,
            "temperature": 0.9,
            "prompt_length": 256,
            "response_length": 12,
            "val_kwargs": {"n": 2},
        }
        config = OmegaConf.merge(
            OmegaConf.load(CONFIG / "_generated_ppo_trainer.yaml"),
            OmegaConf.from_dotlist(documented),
            {"actor_rollout_ref": {"rollout": rollout, "model": {"path": MODEL}}, "data": {"train_batch_size": 4}},
            {"trainer": {"default_local_dir": str(self.dir)}, "focus": {"job": str(self.job), "set": list(set)}},
            OmegaConf.from_dotlist(list(overrides)),
        )
        # From 0.10 on, the task runner gives its process a thread for each core.
        self.enterContext(mock.patch.dict(os.environ))
        with mock.patch("torch.set_num_threads"):
            trainer, runner = get_trainer_cls(config.trainer.v1.trainer_mode)(config), main_ppo.TaskRunnerV1()
        balancer = like(GlobalRequestLoadBalancer)
        runner.config, runner.trainer = config, like(type(trainer))
        runner.trainer.get_llm_client.return_value = LLMServerClient(config=config, load_balancer_handle=balancer)
        with mock.patch.object(plugin.FocusManager, "_init_agent_loop_workers", local_worker):
            runner.init_agent_loop_manager()
        balancer.get_all_servers.remote.return_value = [server] if server else [self.serve(), self.serve()]
        data = [
            collate_fn([task | {"raw_prompt": task["prompt"], "dummy_tensor": torch.zeros(1)} for task in self.tasks])
        ]
        vars(trainer).update(
            agent_loop_manager=runner.agent_loop_manager,
            global_steps=3,
            total_training_steps=8,
            steps_per_epoch=4,
            actor_rollout_wg=None,
            train_dataloader=data,
            train_dataloader_it=None,
            val_dataloader=data,
            tokenizer=AutoTokenizer.from_pretrained(MODEL),
            reward_loop_manager=mock.Mock(),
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
        self.assert_trained(
            self.rows(), [(row["input_ids"], row["response_mask"], row["advantages"]) for row in fields]
        )
        return fields[2:]


class VerlPluginTest(VerlTrainerTest):
    def test_only_a_failed_check_of_the_rehearsal_ends_the_training(self):
        tasks = self.dir / "tasks.jsonl"
        manager = self.trainer(
            "focus.rehearse=true", f"data.train_files=[{tasks}]", server=self.serve()
        ).agent_loop_manager
        with self.assertWarnsRegex(UserWarning, "could not open the job"):
            manager._rehearse()
        with (
            mock.patch("subprocess.run", return_value=mock.Mock(returncode=4)) as run,
            self.assertRaisesRegex(JobError, "the rehearsal has failed"),
        ):
            manager._rehearse()
        self.assertIn(f'--set=tasks.path="{tasks}"', run.call_args.args[0])

    def test_the_cost_of_a_rewritten_history_is_told(self):
        model, settings = self.rewriting()
        rollout = "actor_rollout_ref.rollout={n: 2, prompt_length: 1500}"
        with self.assert_cost_told(2):  # at once, and with the final counts when the job closes
            self.step(self.trainer(f"actor_rollout_ref.model.path={model}", rollout, set=settings, server=self.serve()))

    def test_rewards_get_the_step_and_the_logger_gets_the_metrics(self):
        batches, trainer = self.watch(), self.trainer("trainer.val_only=true")
        vars(trainer).update(
            total_training_steps=8,
            steps_per_epoch=4,
            _shutdown_dump_executor=mock.Mock(),
            _get_n_gpus_for_throughput=lambda: 1,
        )
        with (
            mock.patch("verl.trainer.ppo.v1.trainer_base.Tracking"),
            mock.patch("verl.trainer.ppo.v1.trainer_base.pprint"),
        ):
            trainer.fit(trainer.agent_loop_manager)
        self.assert_logged(batches[0], trainer.logger.log.call_args.kwargs["data"], "val-aux/focus/")
        self.step(trainer)
        keys = [key for key in self.queue.tags["train"] if "advantages" in self.queue.fields[key]]
        logged = {}
        trainer._compute_metrics(
            KVBatchMeta("train", keys, [self.queue.tags["train"][key] for key in keys]),
            logged,
            {"step": 1},
            global_steps=3,
            epoch=0,
        )
        self.assert_logged(batches[1], logged)
        self.assertEqual((self.states(), self.states("val-1")), ([(2, 8, 0.5)], [(3, 8, 0.75)]))

    def test_the_python_workers_do_not_get_the_threads_of_the_task_runner(self):
        (self.dir / "reward.py").write_text(
            "import os\ndef compute_score(solution_str):\n    return int(os.environ['OMP_NUM_THREADS'])\n"
        )
        self.enterContext(mock.patch.object(main_ppo, "available_physical_cores", return_value=64, create=True))
        server = self.serve()
        for run, threads, *chosen in (
            ("train-1", 1),
            ("train-2", 3, "ray_kwargs.ray_init.runtime_env.env_vars.OMP_NUM_THREADS='3'"),
        ):
            os.environ["OMP_NUM_THREADS"] = str(threads)  # as Ray starts the task runner
            trainer = self.trainer(*chosen, server=server)
            trainer._add_prompts_to_generate(4)
            trainer.agent_loop_manager._player.close()
            self.assertEqual({row["reward"] for row in self.rows(run)}, {threads})

    def test_a_loader_without_a_dataset_or_a_length(self):
        trainer = self.trainer("data.custom_dataloader={_target_: mine.Loader, shards: 2}", server="unused")
        vars(trainer).update(total_training_steps=8, steps_per_epoch=None)
        with (
            mock.patch("importlib.metadata.version", return_value="0.24.0"),  # a vLLM for which images are looked for
            mock.patch("verl.trainer.ppo.v1.trainer_base.Tracking", side_effect=InterruptedError),
            self.assertRaises(InterruptedError),
        ):
            trainer.fit(trainer.agent_loop_manager)
        self.assertEqual(trainer.agent_loop_manager._player.trainer, {"max_steps": 8})

    def test_a_worker_plays(self):
        worker, address = self.worker()
        self.step(self.trainer(f"focus.workers.listen={address}"))
        self.assertEqual(worker.wait(60), 0)

    def test_a_tree_with_folds(self):
        self.step(self.trainer(set=[TREE, *IN_PLACE]))
        self.assert_tree_with_folds(self.rows())
        self.assert_folded_in_place(self.rows())

    def test_an_advantage_for_each_token(self):
        self.step(self.trainer(set=[BY_TOKEN]))
        self.assert_by_token(self.rows())

    def test_a_manager_in_python(self):
        r3 = (
            "actor_rollout_ref.rollout.enable_rollout_routing_replay=true",
            "actor_rollout_ref.actor.megatron.router_replay.mode=R3",
        )
        fields = self.step(
            self.trainer(*r3, set=OWN_MANAGER, server=self.enterContext(routed.server("--reply=chain:3")))
        )
        self.assert_own_manager(self.rows())
        for row in fields:
            if row["response_mask"].any():
                routed.assert_experts(row["input_ids"], row["routed_experts"])

    def test_groups_keep_their_rewards(self):
        fields = self.step(self.trainer())
        self.assert_played(self.rows(), {2}, 0.9, rollouts=16)
        self.assertAlmostEqual(numpy.mean([row["rm_scores"].sum().item() for row in fields]), mean_reward(self.rows()))

    def test_it_replays_the_experts_of_the_servers(self):
        theirs = load(
            "verl/utils/megatron/router_replay_utils.py", "build_r3_replay_mask", "align_r3_router_replay_data"
        )
        r3 = (
            "actor_rollout_ref.rollout.enable_rollout_routing_replay=true",
            "actor_rollout_ref.actor.megatron.router_replay.mode=R3",
        )
        overlong = "credit={kind: tree-grpo, overlong: mask}"  # cut rollouts get blank rows
        fields = self.step(
            self.trainer(
                *r3, set=[TREE, *IN_PLACE, overlong], server=self.enterContext(routed.server("--reply=chain:9"))
            )
        )
        ids, masks, experts = (
            torch.nested.as_nested_tensor([row[key] for row in fields], layout=torch.jagged)
            for key in ("input_ids", "response_mask", "routed_experts")
        )
        aligned, replays = theirs.align_r3_router_replay_data(experts, ids), theirs.build_r3_replay_mask(ids, masks)
        self.assertEqual({bool(mask.any()) for mask in masks}, {False, True})
        for tokens, mask, rows, replayed in zip(ids, masks, aligned, replays, strict=True):
            if mask.any():
                routed.assert_experts(tokens, rows[replayed])

    def assert_taught(self, k):
        """The fields must be those that verl makes of the reply of its own teacher."""
        extract = load("verl/workers/rollout/vllm_rollout/utils.py", "extract_prompt_logprobs").extract_prompt_logprobs
        model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32).requires_grad_(False)
        job = [
            *FOLDS,
            f"teacher={{kind: tinylm, top_k: {k}}}",
            "credit={kind: combine, terms: [{method: grpo}, {method: distill}]}",
            "warnings.teacher-temperature=ignore",  # these tests sample at 0.9
        ]
        fields = self.step(self.trainer("actor_rollout_ref.rollout.n=2", set=job))
        self.assertTrue(any(row["response_mask"].any() for row in fields))
        for row in fields:
            ids, want = row["input_ids"], {}
            table = model(ids[None]).logits[0].log_softmax(-1)
            best = table.topk(k).indices if k else ids[1:, None]
            ranked = [
                {int(i): SimpleNamespace(logprob=float(table[at, i]), rank=rank) for rank, i in enumerate(best[at], 1)}
                for at in range(len(ids) - 1)
            ]
            extract(SimpleNamespace(prompt_logprobs=[None, *ranked]), k, want)
            self.assertEqual({row["teacher_ids"].shape, row["teacher_logprobs"].shape}, {(len(ids), max(k, 1))})
            trained = row["response_mask"].nonzero()[:, 0] + len(row["prompts"]) - 1
            wanted = torch.tensor(want["prompt_logprobs"])[trained]
            torch.testing.assert_close(row["teacher_logprobs"][trained], wanted, atol=1e-3, rtol=0)
            torch.testing.assert_close(
                table[trained].gather(1, row["teacher_ids"][trained].long()), wanted, atol=1e-3, rtol=0
            )

    def test_the_teachers_logprobs(self):
        self.assert_taught(0)

    def test_the_teachers_best_ids(self):
        self.assert_taught(2)

    def test_validation_is_greedy_and_has_no_tree(self):
        trainer = self.trainer(set=[TREE, "credit={kind: tree-grpo, drop_zero_spread: true}"])
        metrics = trainer._validate()
        trainer.agent_loop_manager._player.close()
        self.assert_played(self.rows("val-1"), {3}, 0, rollouts=8)
        self.assertAlmostEqual(metrics["val-aux/numbers/reward/mean@2"], mean_reward(self.rows("val-1")))
        self.assertIn("val-core/numbers/acc/mean@2", metrics)

    def test_the_switches_of_dr_grpo_and_dapo(self):
        for scaled in (True, False):
            with self.subTest(scaled=scaled):
                trainer = self.trainer(
                    *DAPO, "actor_rollout_ref.rollout.response_length=40", f"algorithm.norm_adv_by_std_in_grpo={scaled}"
                )
                trainer._add_prompts_to_generate(4)
                trainer.agent_loop_manager._player.close()
                batch, _ = trainer.replay_buffer.sample(global_steps=3, partition_id="train", batch_size=4)
                fields = [self.queue.fields[key] for key in batch.keys]
                rows = {tuple(row["token_ids"]): row for row in self.rows(f"train-{2 - scaled}")}
                rows = [rows[tuple(one["input_ids"].tolist())] for one in fields]
                rewards = torch.tensor([[dapo_reward(trainer.config, row)] for row in rows])
                self.assertGreater(
                    len({round(row["reward"] - r, 4) for row, r in zip(rows, rewards[:, 0].tolist())}),
                    1,
                    "all penalties are the same",
                )
                torch.testing.assert_close(torch.stack([one["rm_scores"].sum() for one in fields]), rewards[:, 0])
                mask, groups = (
                    padded(one["response_mask"] for one in fields),
                    numpy.array([row["group_id"] for row in rows]),
                )
                want, _ = compute_grpo_outcome_advantage(rewards, mask, groups, norm_adv_by_std_in_grpo=scaled)
                torch.testing.assert_close(
                    padded(plugin._advantages[key] for key in batch.keys), want, atol=1e-4, rtol=1e-4
                )

    def test_its_filter_decides_by_its_metric(self):
        (self.dir / "reward.py").write_text("def compute_score(solution_str):\n    return 1.0\n")
        for metric, dropped in ("acc", True), ("score", True), ("reward", False), ("seq_final_reward", False):
            with self.subTest(metric):
                trainer = self.trainer(
                    *DAPO,
                    "actor_rollout_ref.rollout.response_length=40",
                    f"algorithm.filter_groups={{enable: true, metric: {metric}}}",
                )
                trainer._add_prompts_to_generate(4)
                trainer.agent_loop_manager._player.close()
                trainer.replay_buffer._sync_metadata_from_transfer_queue()
                self.assertEqual(len(trainer.replay_buffer._dapo_filtered_keys("train")[0]) == 4, dropped)

    def test_agents_with_their_own_scores(self):
        server = self.serve()
        self.step(self.trainer(set=self.game(), server=server))
        trainer = self.trainer("algorithm.filter_groups={enable: true, metric: score}", set=self.game(), server=server)
        self.addCleanup(trainer.agent_loop_manager._player.close)
        self.assertRaisesRegex(ValueError, "filter_groups compares whole rollouts", trainer._add_prompts_to_generate, 4)

    def test_beside_lots_its_filter_takes_only_the_whole_reward(self):
        winner = dataclasses.replace(blank(1.0), scored=True, rewards={"judge": 1.0, "acc": 1.0})
        group = [[winner], [dataclasses.replace(winner, reward=4.0, estimated=True)]]
        manager = self.trainer("algorithm.filter_groups={enable: true, metric: acc}").agent_loop_manager
        self.addCleanup(manager._player.close)
        self.assertRaisesRegex(ValueError, "use seq_reward", manager._as_verl_scores, group)
        manager._filtered_by = "seq_reward"
        self.assertEqual([rows[0].rewards["seq_reward"] for rows in manager._as_verl_scores(group)], [1, 4])

    def test_a_length_above_the_window_of_the_servers(self):
        self.step(self.trainer("actor_rollout_ref.rollout.prompt_length=100000"))

    def test_it_names_the_keys_that_it_replaces(self):
        self.assert_names_replaced(
            lambda keys: self.trainer(set=keys, server="unused"),
            "actor_rollout_ref.rollout.n",
            "actor_rollout_ref.rollout.temperature",
            "data.max_response_length",
        )

    def forget(self, word):
        """Makes a setting unknown, as one of a later release is."""
        older = dataclasses.replace(KNOWN, harmless=KNOWN.harmless.replace(f" {word} ", " "))
        self.enterContext(mock.patch("focus_rollouts.plugins._verl.settings.KNOWN", older))

    def test_a_new_setting_passes_only_with_the_default_of_verl(self):
        name = "actor_rollout_ref.rollout.max_num_seqs"
        self.forget("max_num_seqs")

        def start(value, *more):
            self.trainer(f"{name}={value}", *more, server="unused")

        self.assert_only_its_default_passes(start, 256, [255, "null"], r"verl 0\.\S+", name)
        with self.assertRaisesRegex(ValueError, f"does not know {name}"):  # verl has no defaults for this engine
            start(256, "actor_rollout_ref.actor._target_=mine.ActorConfig")
        with mock.patch.dict("os.environ", FOCUS_HARMLESS=name):
            start(256, "focus.set=[warnings.setting-unknown=error]")

    def test_a_default_follows_the_setting_that_it_refers_to(self):
        name = "actor_rollout_ref.actor.rollout_n"  # its default is rollout.n, which is 4 here and 1 in verl
        self.forget("rollout_n")
        self.assert_only_its_default_passes(
            lambda value: self.trainer(f"{name}={value}", server="unused"), 4, [1], r"verl 0\.\S+", name
        )

    def test_a_default_can_be_a_whole_section(self):
        name = "actor_rollout_ref.rollout.mtp.enable"  # rollout.mtp refers to model.mtp
        self.forget("mtp")
        with self.assertWarnsRegex(UserWarning, f"have their defaults: {name},"):
            self.trainer("actor_rollout_ref.model.mtp.enable=true", server="unused")
        with self.assertRaisesRegex(ValueError, f"does not know {name}:"):
            self.trainer(f"{name}=true", "actor_rollout_ref.model.mtp.enable=false", server="unused")

    def test_every_setting_of_verl_is_in_a_list(self):
        files = sorted(CONFIG.glob("_generated_ppo*_trainer.yaml"))
        self.assertEqual(len(files), 4)
        names = {name for file in files for name in flat(yaml.load(file.read_text(), yaml.CSafeLoader))}
        classes = [
            ("algorithm", AlgoConfig),
            ("actor_rollout_ref.rollout", RolloutConfig),
            *(("actor_rollout_ref.actor", one) for one in (FSDPActorConfig, McoreActorConfig)),
        ]
        # With +key=value.
        added = {
            f"{section}.{field.name}"
            for section, kind in classes
            for field in dataclasses.fields(kind)
            if field.name[0] != "_"
        }
        self.assertEqual(
            KNOWN.unknown(
                sorted(names | {one for one in added if not any(name.startswith(f"{one}.") for name in names)})
            ),
            [],
        )

    def test_settings_that_would_have_no_effect(self):
        rollout = "actor_rollout_ref.rollout"
        for text, job, *overrides in [
            ("tool_config_path.*`env`", [], f"{rollout}.multi_turn.tool_config_path=tools.yaml"),
            ("default_agent_loop", [], f"{rollout}.agent.default_agent_loop=tool_agent"),
            (
                "R2 records",
                [],
                f"{rollout}.enable_rollout_routing_replay=true",
                "actor_rollout_ref.actor.megatron.router_replay.mode=R2",
            ),
            ("verl's own teacher", ["teacher=tinylm"], "distillation.enabled=true"),
            ("verl takes none", ["arrays=[sampling_mask]"], f"{rollout}.top_p=0.9"),
            ("router_replay.mode", [], "actor_rollout_ref.actor.megatron.router_replay.mode=R3"),
            ("reward_model.reward_manager", [], "reward_model.reward_manager=dapo"),
            ("does not know algorithm.new.*FOCUS_HARMLESS=algorithm.new", [], "algorithm.new=false"),
            ("remove search.proposal", ["search.proposal=[{name: hot}]"], f"{rollout}.topk_log_probs=8"),
            ("env.limits.turn_calls", [], f"{rollout}.multi_turn.max_parallel_calls=2"),
            ("env.limits.result_bytes", [], f"{rollout}.multi_turn.max_tool_response_length=4096"),
            ("no salt", [], f"{rollout}.external_kv_cache_invalidation=salt"),
            ("preset.*`reward` of the job", [], "reward.preset=gsm8k"),
            ("reward_manager.name=dapo", [], *DAPO[1:]),
            ("penalty_factor=1", [], *DAPO, f"{BUFFER}.penalty_factor=2"),
            ("credit.overlong", ["credit.overlong=mask"], *DAPO),
            ("Dr. GRPO", [TREE], "algorithm.norm_adv_by_std_in_grpo=false"),
            ("Dr. GRPO", ["credit=grpo"], "algorithm.norm_adv_by_std_in_grpo=false"),
            ("shared token", [TREE], "algorithm.rollout_correction.rollout_rs=seq_mean_k1"),
            ("close to 0", [], "algorithm.rollout_correction.rollout_is=sequence", f"{rollout}.top_p=0.9"),
        ]:
            with self.subTest(text), self.assertRaisesRegex(ValueError, text):
                self.trainer(*overrides, set=job)
        with mock.patch.dict("os.environ", FOCUS_HARMLESS="mine.*"):
            self.trainer("mine.color=red")

    def test_a_release_without_a_name_is_refused(self):
        self.assertEqual(unmarked(plugin.FocusManager), [])
        with (
            without("ray", "transfer_queue"),
            removed(plugin.PPOTrainer, "_balance_batch"),
            mock.patch.object(plugin.PPOTrainer, "_update_actor", lambda self, data, metrics: None),
            self.assertRaisesRegex(ImportError, r"PPOTrainer._balance_batch, the parameter batch of \S+_update_actor"),
        ):
            runpy.run_path(plugin.__file__, {"__package__": plugin.__package__}, plugin.__name__)
        trainer = self.trainer(server="unused")
        del trainer.total_training_steps
        with self.assertRaisesRegex(ImportError, "lacks PPOTrainerSync.total_training_steps"):
            trainer.fit(trainer.agent_loop_manager)
        del trainer.config.algorithm.norm_adv_by_std_in_grpo
        with self.assertRaisesRegex(ImportError, r"lacks config.algorithm.norm_adv_by_std_in_grpo\. Run"):
            plugin.FocusManager(trainer.config)

    def test_score_centering_needs_a_release_that_has_it(self):
        actor = "actor_rollout_ref.actor.policy_loss.rollout_correction.score_centering"
        with mock.patch("verl.__version__", "0.9.1"), self.assertRaisesRegex(ValueError, f"{actor} needs verl 0.10"):
            self.trainer(f"{actor}=true", server="unused")

    def test_refusals(self):
        with self.assertRaisesRegex(ValueError, "(?s)(?=.*filter_groups drops).*would mix them"):
            self.trainer(
                "algorithm.filter_groups={enable: true, metric: acc}",
                "actor_rollout_ref.actor.policy_loss.loss_mode=geo_mean",
                set=["credit=mine.py"],
            )
        with self.assertRaisesRegex(ValueError, "(?s)adv_estimator.*lora.merge"):
            self.trainer("algorithm.adv_estimator=grpo", "actor_rollout_ref.model.lora_rank=8")
        with self.assertRaisesRegex(ValueError, "filter_groups drops a group in which all rollouts fail"):
            self.trainer("algorithm.filter_groups={enable: true, metric: acc}", set=["credit=mistake"])
