"""SkyRL's trainer with the plug-in, from the command line to advantages. Ray and the models are stand-ins."""

import asyncio
import dataclasses
import json
import statistics
import typing
from unittest import mock

import numpy
import routed
import torch
from focus_rollouts import trainable, trainers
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
    by_rollout,
    mean_reward,
    without,
)
from transformers import AutoTokenizer

with without(
    "ray",
    "loguru",
    "jaxtyping",
    "torchdata",
    "aiohttp",
    "httpx",
    "requests",
    "cloudpathlib",
    "multidict",
    "yarl",
    "pybase64",
    "skyrl.tinker",
):
    from focus_rollouts.plugins import skyrl as plugin
    from focus_rollouts.plugins._skyrl import settings
    from focus_rollouts.plugins._skyrl.settings import KNOWN
    from skyrl.backends.skyrl_train.inference_servers.remote_inference_client import RemoteInferenceClient
    from skyrl.backends.skyrl_train.utils.ppo_utils import (
        compute_grpo_outcome_advantage,
    )
    from skyrl.backends.skyrl_train.workers.worker_dispatch import WorkerDispatch
    from skyrl.train import evaluate
    from skyrl.train.generators.utils import (
        apply_overlong_filtering,
        prepare_generator_input,
    )
    from skyrl.train.utils.trainer_utils import (
        handle_filter_sampling,
        validate_generator_output,
    )

PROMPTS = [
    {"prompt": task["prompt"], "env_class": None, "env_extras": {"data_source": task["data_source"]}, "uid": str(i)}
    for i, task in enumerate([TASKS[0], BROKEN, *TASKS[1:3]])
]
SCALED = "trainer.algorithm.grpo_norm_by_std=true"


def names(kind, prefix=""):
    """Yields the settings of a class, also those of sections that are None by default."""
    for field in dataclasses.fields(kind):
        inner = [one for one in (field.type, *typing.get_args(field.type)) if dataclasses.is_dataclass(one)]
        yield from names(inner[0], f"{prefix}{field.name}.") if inner else [prefix + field.name]


class SkyRLTrainerTest(PluginTest):
    def trainer(self, *overrides, set=(), server=None):
        line = [
            "skyrl",
            str(self.job),
            f"trainer.policy.model.path={MODEL}",
            f"trainer.export_path={self.dir}",
            "trainer.train_batch_size=4",
            "trainer.policy_mini_batch_size=2",
            "generator.sampling_params.max_generate_length=12",
            "generator.sampling_params.temperature=0.9",
            "generator.inference_engine.enable_ray_prometheus_stats=false",
            "trainer.enable_ray_gpu_monitor=false",
            *overrides,
        ]
        ray = mock.Mock()
        with (
            mock.patch("sys.argv", line),
            mock.patch.multiple(plugin, ray=ray, initialize_ray=mock.Mock(), validate_cfg=mock.Mock()),
        ):
            plugin.main()
        cfg, job, workers, _ = ray.remote()().remote.call_args.args
        with (
            mock.patch.object(plugin.BasePPOExp, "__init__", return_value=None),
            mock.patch("skyrl.train.trainer.configure_ray_worker_logging"),
        ):
            experiment, client = (
                plugin.FocusExp(cfg, job, set, workers=workers),
                like(RemoteInferenceClient, server_urls=[server or f"http://{self.serve()}"]),
            )
            trainer = experiment.get_trainer(
                cfg=cfg,
                tracker=None,
                tokenizer=AutoTokenizer.from_pretrained(MODEL),
                train_dataset=None,
                inference_engine_client=client,
                generator=experiment.get_generator(cfg, None, client),
            )
        trainer.dispatch = like(WorkerDispatch, get_lcm_dp_size=lambda: 64)
        return trainer

    def generate(self, trainer, prompts=PROMPTS, step=3):
        self.addCleanup(trainer.generator._player.close)
        return asyncio.run(trainer.generate(prepare_generator_input(prompts, 5, {}, "any", "train", step)[0]))

    def play_and_close(self, trainer):
        out = self.generate(trainer)
        trainer.generator._player.close()
        return out

    def step(self, trainer):
        out = self.play_and_close(trainer)
        data = trainer.convert_to_training_input(
            *trainer.postprocess_generator_output(out, [name.instance_id for name in out["trajectory_ids"]])
        )
        data["values"] = None
        data = trainer.compute_advantages_and_returns(data)
        rows = zip(
            data["sequences"],
            data["attention_mask"].bool(),
            data["response_mask"].bool(),
            data["loss_mask"],
            data["advantages"],
            strict=True,
        )
        self.assert_trained(
            self.rows(),
            [(ids[whole], mask[response], advantages[response]) for ids, whole, response, mask, advantages in rows],
        )
        return data


class SkyRLPluginTest(SkyRLTrainerTest):
    def test_rewards_get_the_step_and_the_logger_gets_the_metrics(self):
        batches, trainer = self.watch(), self.trainer()
        vars(trainer).update(
            total_training_steps=8,
            train_dataloader=[PROMPTS] * 4,
            eval_dataloader=[PROMPTS[:3], PROMPTS[3:]],
            global_step=3,
        )
        evaluated = asyncio.run(trainer.eval())
        first, second = batches
        means = "reward/mean", "length/mean", "rewards/state/global_step"
        of_both = {name: (3 * first[name] + second[name]) / 4 for name in means}
        of_both |= {name: first[name] + second[name] for name in ("groups", "rollouts", "generated_tokens")}
        self.assert_logged(of_both, evaluated, "eval/all/focus/")
        self.assertLessEqual({f"eval/all/focus/{name}" for name in first | second}, evaluated.keys())
        self.play_and_close(trainer)
        self.assert_logged(batches[2], trainer.all_metrics)
        self.assertEqual((self.states(), self.states("eval-1")), ([(2, 8, 0.5)], [(3, 8, 0.75)]))

    def test_the_log_has_the_seconds_of_all_batches_of_its_step(self):
        batches, trainer = self.watch(), self.trainer()
        for step, covered in (1, slice(0, 1)), (1, slice(0, 2)), (2, slice(2, 3)):
            self.generate(trainer, PROMPTS[:1], step=step)
            want = statistics.fmean(batch["seconds/planted"] for batch in batches[covered])
            self.assertEqual(trainer.all_metrics["focus/seconds/planted"], want)

    def test_the_cost_of_a_rewritten_history_is_told(self):
        model, settings = self.rewriting()
        trainer = self.trainer(
            f"trainer.policy.model.path={model}",
            "generator.max_input_length=1500",
            set=settings,
            server=f"http://{self.serve(f'--name={model}')}",
        )
        with self.assert_cost_told(1):
            self.generate(trainer, PROMPTS[:1])

    def test_it_replays_experts_and_masks(self):
        settings = [
            "generator.inference_engine.enable_return_routed_experts=true",
            "generator.sampling_params.top_k=3",
            f"generator.inference_engine.served_model_name={MODEL}",
            "generator.inference_engine.enable_return_sample_support_set=true",
            "trainer.algorithm.enable_sample_support_replay=true",
            "trainer.algorithm.off_policy_correction.tis_ratio_type=sequence",
            SCALED,  # the converter below passes on only rewards
        ]
        trainer = self.trainer(
            *settings,
            set=FOLDS,
            server=self.enterContext(routed.server(*routed.VLLM, "--reply=chain:3", f"--model={MODEL}")),
        )
        asyncio.run(evaluate.evaluate([PROMPTS], trainer.generator, trainer.cfg, 2, trainer.tokenizer))
        data = self.step(trainer)
        self.assertFalse(any(row["arrays"] for row in self.rows("eval-1")))
        self.assertIs(trainer.cfg.generator.inference_engine.engine_init_kwargs["return_sampling_mask"], True)
        experts = data["rollout_expert_indices"]
        for i, (ids, whole, response, trained) in enumerate(
            zip(data["sequences"], data["attention_mask"].bool(), data["response_mask"].bool(), data["loss_mask"])
        ):
            if trained.any():
                routed.assert_experts(ids[whole], experts.values[experts.cu_seqlens[i] : experts.cu_seqlens[i + 1]])
                support = data["rollout_sample_support"]
                sets = support.columns[0].split(support.row_lengths.tolist())[
                    support.cu_seqlens[i] : support.cu_seqlens[i + 1]
                ]
                routed.assert_sets(ids[whole], trained[response], sets)
        rows = [row for row in self.rows() if trainable(row)]
        out = trainers.skyrl(rows)
        validate_generator_output(len(rows), out)
        for i, row in enumerate(rows):
            routed.assert_experts(row["token_ids"], out["rollout_expert_indices"][i])
            support = out["rollout_sample_support"][i]
            routed.assert_sets(
                row["token_ids"], out["loss_masks"][i], numpy.split(support.token_ids, support.offsets[1:-1])
            )

    def test_agents_with_their_own_scores(self):
        server = f"http://{self.serve()}"
        self.step(self.trainer(set=self.game(), server=server))
        with self.assertRaisesRegex(ValueError, "zero_variance_filter compares whole rollouts"):
            self.generate(
                self.trainer("trainer.algorithm.zero_variance_filter=true", set=self.game(), server=server), PROMPTS[:1]
            )

    def test_a_worker_plays(self):
        worker, address = self.worker()
        self.step(self.trainer(f"focus.workers.listen={address}"))
        self.assertEqual(worker.wait(60), 0)

    def test_a_tree_with_folds(self):
        self.step(self.trainer(SCALED, set=[TREE, *IN_PLACE]))
        self.assert_tree_with_folds(self.rows())
        self.assert_folded_in_place(self.rows())

    def test_an_advantage_for_each_token(self):
        self.step(self.trainer(SCALED, set=[BY_TOKEN]))
        self.assert_by_token(self.rows())

    def test_a_manager_in_python(self):
        self.step(self.trainer(set=OWN_MANAGER))
        self.assert_own_manager(self.rows())

    def test_groups_and_evaluation(self):
        trainer = self.trainer()
        metrics = asyncio.run(evaluate.evaluate([PROMPTS], trainer.generator, trainer.cfg, 2, trainer.tokenizer))
        self.step(trainer)
        self.assert_played(self.rows(), {2}, 0.9, rollouts=20)
        self.assert_played(self.rows("eval-1"), {2}, 0, rollouts=4)
        self.assertAlmostEqual(trainer.all_metrics["reward/avg_raw_reward"], mean_reward(self.rows()))
        self.assertAlmostEqual(metrics["eval/all/avg_score"], mean_reward(self.rows("eval-1")))

    def test_the_advantages_are_those_of_skyrl_with_and_without_scaling(self):
        for number, scaled in enumerate((True, False), 1):
            self.play_and_close(self.trainer(f"trainer.algorithm.grpo_norm_by_std={scaled}"))
            for group in by_rollout(self.rows(f"train-{number}")):
                rewards, _, got = torch.tensor(group).T
                want, _ = compute_grpo_outcome_advantage(
                    rewards[:, None], torch.ones(len(group), 1), numpy.zeros(len(group)), grpo_norm_by_std=scaled
                )
                torch.testing.assert_close(got, want[:, 0], atol=1e-4, rtol=1e-4)

    def test_cut_replies_are_masked_as_skyrl_does(self):
        whole, masked = (
            self.play_and_close(
                self.trainer(
                    "generator.sampling_params.max_generate_length=30", f"generator.apply_overlong_filtering={on}"
                )
            )
            for on in (False, True)
        )
        self.assertEqual(set(whole["stop_reasons"]), {"stop", "length"})
        self.assertEqual(masked["loss_masks"], apply_overlong_filtering(whole["loss_masks"], whole["stop_reasons"]))

    def test_dynamic_sampling_keeps_the_groups_that_skyrl_would_and_all_their_rows(self):
        trainer = self.trainer("trainer.algorithm.dynamic_sampling.type=filter", set=FOLDS)
        outputs = [
            self.generate(trainer, [prompt | {"uid": f"{prompt['uid']} {turn}"} for prompt in PROMPTS])
            for turn in range(2)
        ]
        want = []
        for out, more in zip(outputs, (True, False)):
            uids = [name.instance_id for name in out["trajectory_ids"]]
            want += dict.fromkeys(
                handle_filter_sampling(
                    out, uids, {"train_batch_size": 99, "n_samples_per_prompt": 5}, {"sample_batch_count": 1}
                )[3]["collected_uids"]
            )
            kept, uids, goes_on = trainer.handle_dynamic_sampling(out, uids)
            self.assertEqual(goes_on, more)
        self.assertEqual(list(dict.fromkeys(uids)), want[:4])
        for column in "response_ids", "focus_advantages":
            self.assertEqual(
                list(map(list, kept[column])),
                [
                    list(value)
                    for out in outputs
                    for name, value in zip(out["trajectory_ids"], out[column])
                    if name.instance_id in want[:4]
                ],
            )
        trainer.convert_to_training_input(*trainer.postprocess_generator_output(kept, uids))

    def test_the_limits_of_a_rollout(self):
        self.play_and_close(self.trainer("generator.max_input_length=600", "generator.max_turns=2", set=FOLDS[:3]))
        self.assertEqual(json.loads((self.dir / "focus/train-1/run.json").read_text())["policy"]["window"], 612)
        self.assertEqual(max(row["span_kind"].count("generated") for row in self.rows()), 2)

    def test_it_names_the_keys_that_it_replaces(self):
        self.assert_names_replaced(
            lambda keys: self.trainer("generator.n_samples_per_prompt=4", set=keys, server="unused"),
            "generator.n_samples_per_prompt",
            "generator.sampling_params.temperature",
            "generator.sampling_params.max_generate_length",
        )

    def test_a_new_setting_passes_only_with_the_default_of_skyrl(self):
        name = "trainer.epochs"  # the plug-in forgets it
        older = dataclasses.replace(KNOWN, harmless=KNOWN.harmless.replace(" epochs ", " "))
        self.enterContext(mock.patch.object(settings, "KNOWN", older))
        self.assert_only_its_default_passes(
            lambda value: self.trainer(f"{name}={value}", server="unused"), 1, [2], r"skyrl 0\.\S+", name
        )

    def test_every_setting_of_skyrl_is_in_a_list(self):
        found = list(names(plugin.SkyRLTrainConfig))
        self.assertIn("generator.eval_sampling_params.top_p", found)
        self.assertEqual(KNOWN.unknown(found), [])

    def test_a_release_without_a_name_is_refused(self):
        classes = plugin.FocusExp, plugin._AsynchronousGenerator, plugin._AsynchronousTrainer
        self.assertEqual([name for kind in classes for name in unmarked(kind)], [])
        with (
            removed(plugin.RayPPOTrainer, "_normalize_advantages"),
            removed(WorkerDispatch, "save_weights_for_sampler"),
            self.assertRaisesRegex(ImportError, "lacks the method _normalize_advantages.*WorkerDispatch.save_weights"),
        ):
            self.trainer(server="unused")
        cfg = self.trainer(server="unused").cfg
        del cfg.generator.max_turns
        with (
            removed(type(cfg.generator), "max_turns"),
            self.assertRaisesRegex(ImportError, r"lacks SkyRLTrainConfig.generator.max_turns\. Run"),
        ):
            plugin.FocusExp(cfg, self.job)

    def test_only_score_centering_asks_for_top_logprobs(self):
        replay = [
            "generator.sampling_params.top_k=20",
            "generator.inference_engine.enable_return_sample_support_set=true",
            "trainer.algorithm.enable_sample_support_replay=true",
        ]
        off = "trainer.algorithm.enable_score_centering=false"
        for overrides, phase, want in (replay, "train", 20), (replay, "eval", None), ([*replay, off], "train", None):
            keys = self.trainer(*overrides, server="unused").generator._keys(phase)
            self.assertEqual(keys["sampling"].get("top_logprobs"), want, (overrides, phase))
        with self.assertRaisesRegex(ValueError, "score centering needs.*remove search.proposal"):
            self.trainer(*replay, server="unused", set=["search.proposal=[{name: hot, temperature: 1.5}]"])

    def test_refusals(self):
        for setting in (
            "trainer.algorithm.dynamic_sampling.type=replace",
            "generator.zero_reward_on_non_stop=true",
            "environment.skyrl_gym.search.topk=9",
        ):
            with (
                self.subTest(setting),
                self.assertRaisesRegex(ValueError, ".".join(setting.split("=")[0].split(".")[:2])),
            ):
                self.trainer(setting)
        for setting in "dynamic_sampling.type=filter", "zero_variance_filter=true":
            with self.subTest(setting), self.assertRaisesRegex(ValueError, "drops a group in which all rollouts fail"):
                self.trainer(f"trainer.algorithm.{setting}", set=["credit={kind: combine, terms: [{method: mistake}]}"])
        with self.assertRaisesRegex(ValueError, "nothing would give a baseline"):
            self.trainer(set=["credit=critic"])
        with self.assertRaisesRegex(ValueError, "policy_loss_type.*would mix them"):
            self.trainer("trainer.algorithm.policy_loss_type=gspo", set=["credit=mine.py"])
