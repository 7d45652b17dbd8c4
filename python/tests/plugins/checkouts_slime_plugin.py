"""slime's data source and conversion with the plug-in. It needs a clone, so CI does not run this; see .ci/README.md."""

import dataclasses
import json
from unittest import mock

import numpy
import routed
import slime_flags
import torch
from focus_rollouts import info
from focus_rollouts.plugins._slime.flags import defaults_of
from focus_rollouts.plugins._slime.rounds import started
from focus_rollouts.plugins._slime.settings import KNOWN, KNOWN_OF_EVALUATION, TABLE
from plugged import (
    BROKEN,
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
from slime_on_cpu import BatchBuilder, converted, loss, megatron, parsed, parser, plugin
from slime_servers import Engine, Router
from transformers import AutoTokenizer

with without("ray", "httpx", "wandb", "sglang", "sglang_router", "requests"):
    from slime.data.data_source import RolloutDataSource
    from slime.observability.rollout_data_utils import save_debug_rollout_data, tensorize_rollout_data_for_training
    from slime.observability.rollout_metrics import compute_metrics_from_samples
    from slime.rollout.base_types import call_rollout_fn
    from slime.rollout.filter_hub.dynamic_sampling_filters import check_reward_nonzero_std
    from slime.utils.eval_config import EvalDatasetConfig
    from slime.utils.types import Sample


def start(args):
    """Does what the first call does before it plays."""
    with mock.patch.dict(started):
        return plugin._rounds(args, 0, is_evaluation=False)


class SlimeRoundTest(PluginTest):
    def flags(self, *settings, line=("--use-dynamic-batch-size",), server=None):
        if not server:
            self.engine = self.enterContext(Engine(self.serve()))
            self.engine.label(1)
        router = self.enterContext(Router([server or self.engine.url]))
        data = self.dir / "tasks.jsonl"
        data.write_text(
            "\n".join(
                json.dumps({"text": task["prompt"], "metadata": {"data_source": task["data_source"]}})
                for task in (TASKS[0], BROKEN, TASKS[1])
            )
        )
        columns = {"input_key": "text", "metadata_key": "metadata"}
        args = parsed(
            *["--rollout-batch-size=3", "--num-rollout=1", "--max-tokens-per-gpu=256", *line],
            focus_job=self.job,
            focus_set=settings,
            save=str(self.dir),
            ref_load=str(self.dir),
            hf_checkpoint=MODEL,
            sglang_router_ip="127.0.0.1",
            sglang_router_port=router.server_port,
            prompt_data=str(data),
            **columns,
            n_samples_per_prompt=4,
            global_batch_size=12,
            rollout_max_response_len=12,
            rollout_temperature=0.9,
            custom_reward_post_process_path="focus_rollouts.trainers.slime_advantages",
        )
        how = {"n_samples_per_eval_prompt": 2, "temperature": 0.5, "top_p": 1, "max_response_len": 12}
        args.eval_datasets = [EvalDatasetConfig("test", str(data), **columns, **how)]
        return args

    def train(self, args):
        trained = call_rollout_fn(plugin.generate_rollout, args, 0, RolloutDataSource(args), evaluation=False)
        started.pop(id(args)).player.close()
        return trained.samples

    def train_and_evaluate(self, args, number):
        trained = call_rollout_fn(plugin.generate_rollout, args, number, RolloutDataSource(args), evaluation=False)
        self.engine.label(2)
        held_out = call_rollout_fn(plugin.generate_rollout, args, number, RolloutDataSource(args), evaluation=True)
        started.pop(id(args)).player.close()
        return trained, held_out


class SlimePluginTest(SlimeRoundTest):
    def test_rewards_get_the_step_and_the_logger_gets_the_metrics(self):
        batches, args = self.watch(), self.flags(line=["--num-rollout=8"])
        trained, held_out = self.train_and_evaluate(args, 5)
        self.assert_logged(batches[0], trained.metrics)
        self.assert_logged(batches[1], held_out.metrics, "eval/test/focus/")
        self.assertEqual((self.states(), self.states("eval-test-1")), ([(5, 8, 0)], [(6, 8, 0)]))

    def test_the_workers_end_when_slime_closes_its_data_source(self):
        for function in plugin.generate_rollout, plugin.generate_rollout_fully_async:
            with self.subTest(function.__name__):
                worker, address = self.worker()
                args = self.flags(line=["--use-dynamic-batch-size", "--use-tis", "--colocate"])
                args.focus_workers = {"listen": address}
                source = RolloutDataSource(args)
                call_rollout_fn(function, args, 0, source, evaluation=False)
                source.save(0)
                self.assertIsNone(worker.poll())
                source.close()
                self.assertEqual(worker.wait(60), 0)

    def test_the_log_has_the_seconds_of_all_batches_of_its_step(self):
        path = f"{check_reward_nonzero_std.__module__}.check_reward_nonzero_std"
        batches = self.watch()
        args = self.flags(line=[f"--dynamic-sampling-filter-path={path}", "--over-sampling-batch-size=3"])
        args.over_sampling_batch_size = 1
        trained = call_rollout_fn(plugin.generate_rollout, args, 0, RolloutDataSource(args), evaluation=False)
        started.pop(id(args)).player.close()
        self.assertEqual(len(batches), 3)
        self.assertEqual(trained.metrics["focus/seconds/planted"], batches[1]["seconds/planted"])

    def test_a_reward_of_rm_hub_gets_the_response_of_slime(self):
        (self.dir / "reward.py").write_text(
            "def grade(response, label=None): return {'score': len(response), 'got': response}"
        )
        tokenizer = AutoTokenizer.from_pretrained(MODEL)
        for skips in (False, True):
            args = self.flags(line=["--rollout-skip-special-tokens"] * skips)
            args.rollout_max_response_len = 200
            self.train(args)
            rows = self.rows(f"train-{1 + skips}")
            self.assertIn(tokenizer.eos_token_id, [row["token_ids"][-1] for row in rows])
            for row in rows:
                self.assertEqual(
                    info(row)["rewards"][0]["extra"]["got"],
                    tokenizer.decode(row["token_ids"][row["prompt_len"] :], skip_special_tokens=skips),
                )

    def test_the_cost_of_a_rewritten_history_is_told(self):
        model, settings = self.rewriting()
        args = self.flags(*settings)
        args.hf_checkpoint = model
        with self.assert_cost_told(2):  # at once, and with the final counts when the job closes
            self.train(args)

    def test_a_worker_plays(self):
        worker, address = self.worker()
        args = self.flags()
        args.focus_workers = {"listen": address}
        self.train(args)
        self.assert_played(self.rows(), {0}, 0.9)
        self.assertEqual(worker.wait(60), 0)

    def test_a_manager_in_python(self):
        args = self.flags(*OWN_MANAGER)
        samples = [sample for group in self.train(args) for sample in group]
        out = converted(args, samples)
        self.assert_own_manager(self.rows())
        self.assert_trained(
            self.rows(),
            zip(out["tokens"], out["loss_masks"], map(numpy.multiply, out["loss_masks"], out["rewards"]), strict=True),
        )

    def test_folds_failures_and_evaluation(self):
        args = self.flags(*IN_PLACE)
        trained, held_out = self.train_and_evaluate(args, 5)
        samples = [sample for group in trained.samples for sample in group]
        self.assertIn("response_len/mean", compute_metrics_from_samples(args, samples))
        out = converted(args, samples)
        self.assertEqual(len(set(out["rollout_ids"])), 12)
        self.assert_folded_in_place(self.rows())
        self.assert_trained(
            self.rows(),
            zip(out["tokens"], out["loss_masks"], map(numpy.multiply, out["loss_masks"], out["rewards"]), strict=True),
        )
        self.assert_played(self.rows(), {5}, 0.9, rollouts=8)  # the broken task has no rows
        self.assert_played(self.rows("eval-test-1"), {6}, 0.5, rollouts=4)
        self.assertAlmostEqual(numpy.mean(held_out.data["test"]["rewards"]), mean_reward(self.rows("eval-test-1")))
        save_debug_rollout_data(f"{self.dir}/{{rollout_id}}.pt", held_out.data, rollout_id=5, evaluation=True)
        self.assertEqual(
            [one["reward"] for one in torch.load(self.dir / "eval_5.pt", weights_only=False)["samples"]],
            held_out.data["test"]["rewards"],
        )
        self.assertIn("response_len/mean", compute_metrics_from_samples(args, held_out.data["test"]["samples"]))

    def test_it_replays_experts_and_masks(self):
        args = self.flags(
            *FOLDS,
            line=["--use-dynamic-batch-size", "--use-rollout-routing-replay"],
            server=self.enterContext(Engine(self.enterContext(routed.server(*routed.SGLANG, "--reply=chain:3")))).url,
        )
        vars(args).update(
            rollout_top_p=0.9,
            hf_checkpoint=routed.model(self.dir),
            num_layers=routed.LAYERS,
            num_experts=300,
            moe_router_topk=routed.PER_TOKEN,
        )
        with self.assertRaisesRegex(ValueError, "add --rollout-top-k"):
            self.train(args)
        args.rollout_top_k = 3
        with (
            mock.patch("focus_rollouts.plugins._slime.masks._sglang_lacks_masks", lambda: True),
            self.assertRaisesRegex(ValueError, "set --rollout-top-p 1"),
        ):
            self.train(args)
        samples = [sample for group in self.train(args) for sample in group]
        self.assertIn("response_len/mean", compute_metrics_from_samples(args, samples))
        out = converted(args, samples)
        tensorize_rollout_data_for_training(out)
        self.enterContext(megatron(1))
        keep_mask = loss._build_topp_keep_mask
        self.assertEqual({bool(mask.any()) for mask in out["loss_masks"]}, {False, True})
        for ids, mask, experts, *sets in zip(
            *(
                out[key]
                for key in (
                    "tokens",
                    "loss_masks",
                    "rollout_routed_experts",
                    "rollout_top_p_token_ids",
                    "rollout_top_p_token_offsets",
                )
            )
        ):
            self.assertEqual((len(experts), experts.dtype), (len(ids) - 1, torch.int32))
            if mask.any():
                routed.assert_experts(ids, experts)
                keep = keep_mask(len(ids), 2048, "cpu", sets[:1], sets[1:], [len(ids)], [len(mask)], False)
                # Logits predict the next token.
                routed.assert_sets(ids, mask, [row.nonzero()[:, 0] for row in keep[-len(mask) - 1 : -1]])

    def test_it_distils_from_the_teacher_of_the_job(self):
        line = ["--use-dynamic-batch-size", "--use-opd", "--opd-type=sglang"]
        with self.assertRaisesRegex(ValueError, "the key `teacher`"):
            self.train(self.flags(line=line))
        args = self.flags(*FOLDS, "teacher=tinylm", line=line)
        args.rollout_temperature = 1.0
        samples = [sample for group in self.train(args) for sample in group]
        out = converted(args, samples)
        tensorize_rollout_data_for_training(out)
        advantages = [torch.zeros(len(mask)) for mask in out["loss_masks"]]
        loss.apply_opd_kl_to_advantages(args, out, advantages, out["rollout_log_probs"])
        self.assertLess(torch.cat(out["teacher_log_probs"]).min(), -1)
        self.assertLess(torch.cat(advantages).abs().max(), 1e-3)  # the teacher is the same model

    def test_the_advantages_of_dr_grpo_are_those_of_slime(self):
        args = self.flags(line=["--disable-grpo-std-normalization"])
        self.train(args)
        args.custom_reward_post_process_path = None
        theirs = BatchBuilder(args)._post_process_rewards
        for group in by_rollout(self.rows()):
            rewards, _, got = zip(*group)
            numpy.testing.assert_allclose(got, theirs([Sample(reward=r) for r in rewards])[1], atol=1e-6)

    def test_its_filter_replaces_groups(self):
        path = f"{check_reward_nonzero_std.__module__}.check_reward_nonzero_std"
        args = self.flags(line=[f"--dynamic-sampling-filter-path={path}", "--over-sampling-batch-size=3"])
        groups = self.train(args)
        self.assertEqual([bool(check_reward_nonzero_std(args, group).keep) for group in groups], [True] * 3)
        self.assertGreater(len({row["group_id"] for row in self.rows()}), 3)

    def test_its_filter_compares_each_agent_with_itself(self):
        path = f"{check_reward_nonzero_std.__module__}.check_reward_nonzero_std"
        groups = self.train(
            self.flags(*self.game(), line=["--use-dynamic-batch-size", f"--dynamic-sampling-filter-path={path}"])
        )
        self.assertEqual([{sample.reward for sample in group} for group in groups], [{0.5}] * 3)
        self.assertTrue(all(any(sample.metadata["focus_advantage"] for sample in group) for group in groups))

    def test_it_names_the_keys_that_it_replaces(self):
        self.assert_names_replaced(
            lambda keys: start(self.flags(*keys, server="unused")),
            "--n-samples-per-prompt",
            "--rollout-temperature",
            "--rollout-max-response-len",
        )

    def test_a_new_flag_passes_only_with_the_default_of_slime(self):
        older = dataclasses.replace(KNOWN, harmless=KNOWN.harmless.replace(" rollout_seed ", " "))
        self.enterContext(
            mock.patch("focus_rollouts.plugins._slime.settings.TABLE", dataclasses.replace(TABLE, known=older))
        )

        def with_line(line):
            start(self.flags(line=line, server="unused"))

        self.assert_only_its_default_passes(with_line, [], [["--rollout-seed=1"]], "slime.*", "--rollout-seed")

    def test_a_new_key_of_an_evaluation_passes_only_with_the_default_of_slime(self):
        newer = dataclasses.make_dataclass("EvalDatasetConfig", [("novelty", int, 3)], bases=(EvalDatasetConfig,))
        self.enterContext(mock.patch("slime.utils.eval_config.EvalDatasetConfig", newer))

        def with_value(value):
            args = self.flags(server="unused")
            args.eval_datasets = [newer(name, "tasks.jsonl", novelty=value) for name in "ab"]
            start(args)

        self.assert_only_its_default_passes(with_value, 3, [4], "slime.*", "novelty of an evaluation")

    def test_every_flag_of_slime_is_in_a_list(self):
        self.assertEqual(KNOWN.unknown(list(defaults_of(parser()))), [])
        self.assertEqual(KNOWN_OF_EVALUATION.unknown(list(vars(EvalDatasetConfig("a", "b")))), [])

    def test_the_stand_ins_of_ci_have_only_what_slime_has(self):
        args = parsed(*slime_flags.LINE.split())
        self.assertEqual({name: getattr(args, name) for name in slime_flags.SLIME}, slime_flags.SLIME)
        self.assertLessEqual(vars(slime_flags.Place(0, "", {})).keys(), vars(Sample()).keys())

    def test_what_another_release_lacks_is_named(self):
        args = self.flags(server="unused")
        del args.use_score_centering
        with (
            mock.patch("slime.ray.rollout.RolloutManager", object),
            self.assertRaisesRegex(ImportError, r"lacks \S+use_score_centering, \S+pause_rollout_admission"),
        ):
            start(args)

    def test_flags_that_would_have_no_effect(self):
        for flag in (
            "--disable-rewards-normalization",
            "--rollout-sample-filter-path=a.b",
            "--flush-cache-interval=2",
        ):
            with self.subTest(flag), self.assertRaisesRegex(ValueError, flag.split("=")[0]):
                plugin.generate_rollout(self.flags(line=[flag]), 0, None)

    def test_more_rollouts_than_places_are_refused(self):
        with self.assertRaisesRegex(ValueError, "lower search.until_spread"):
            plugin.generate_rollout(self.flags("search.until_spread=5"), 0, None)

    def test_a_tree_is_refused_before_anything_plays(self):
        with self.assertRaisesRegex(ValueError, "one advantage for each training sequence"):
            plugin.generate_rollout(self.flags(TREE), 0, None)
