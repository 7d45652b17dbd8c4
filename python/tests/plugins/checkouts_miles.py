"""miles' own parser and train.py with the plug-in. It needs a clone, so CI does not run this; see .ci/README.md."""

import dataclasses
import json
import pickle
import statistics
from unittest import mock

import miles_on_cpu
import numpy
import routed
import sighted
import slime_flags
import torch
from contract import ENTROPY, JOBS, KL, SIZE, Bigrams, Contract, every
from focus_rollouts import trainable, trainers
from focus_rollouts.plugins._miles import settings
from focus_rollouts.plugins._slime.rounds import Rounds, close_all
from focus_rollouts.plugins._slime.rules import HOOK
from miles.backends.training_utils.loss.hub.opd import apply_opd_kl_to_advantages
from miles.ray.rollout.rollout_data_conversion import postprocess_rollout_data
from miles.ray.rollout.train_data_conversion import (
    _post_process_rewards,
    can_precompute_dp_schedule,
    convert_samples_to_train_data,
)
from miles.rollout.base_types import RolloutFnConstructorInput
from miles.rollout.data_source import RolloutDataSource
from miles.utils.args.trainer_utils import compute_trainer_config
from miles.utils.eval_config import EvalDatasetConfig
from miles.utils.types import Sample
from miles_on_cpu import for_rollouts, plugin
from plugged import BROKEN, FOLDS, IN_PLACE, MODEL, TASKS, PluginTest, by_rollout, mean_reward
from slime_servers import Engine, Router

RANKS = 8


def rollout_function(config):
    args = for_rollouts(config)
    return plugin.generate_rollout(RolloutFnConstructorInput(args, RolloutDataSource(args)))


def start(config):
    """Does what the first call does before it plays."""
    return Rounds(rollout_function(config)._trainer, 0)


class MilesTest(PluginTest):
    def arguments(self, job, *line, tasks=TASKS, function="generate_rollout"):
        """job: the settings of the job. With None, the command has no flag of focus."""
        data = self.dir / "tasks.jsonl"
        rows = ({"text": task["prompt"], "metadata": {"data_source": task["data_source"]}} for task in tasks)
        data.write_text("\n".join(map(json.dumps, rows)))
        return miles_on_cpu.parsed(
            f"--rollout-function-path={plugin.__name__}.{function}",
            f"--custom-reward-post-process-path={HOOK}",
            *([] if job is None else ["--focus-job", self.job, "--focus-set", *job]),
            *(f"--{name}={self.dir}" for name in ("save", "load", "ref-load")),
            f"--hf-checkpoint={MODEL}",
            f"--prompt-data={data}",
            "--input-key=text",
            f"--rollout-batch-size={len(TASKS)}",
            f"--n-samples-per-prompt={SIZE}",
            "--num-steps-per-rollout=1",
            "--num-rollout=1",
            "--rollout-num-gpus=1",
            "--rollout-max-response-len=12",
            *line,
        )

    def run_script(self, script, args, workers, router):
        """Returns what miles has logged."""
        logs = []
        try:
            miles_on_cpu.train(script, args, workers, router.server_port, logs)
        finally:
            close_all()
        return logs

    def train_synchronously(self, args, model=None, ranks=RANKS):
        """Runs train.py with an engine that takes only the label of the weights. Returns the workers and the logs."""
        engine = self.enterContext(Engine(self.serve()))

        def send():
            workers.label = workers.next_label()
            engine.label(workers.label)

        workers = miles_on_cpu.Workers(self.dir, model or Bigrams(), send, ranks)
        return workers, self.run_script("train.py", args, workers, self.enterContext(Router([engine.url])))

    def converted(self, config, url):
        """Returns what miles makes of one round, before it divides that among the ranks."""
        engine = self.enterContext(Engine(url))
        config.sglang_router_ip = "127.0.0.1"
        config.sglang_router_port = self.enterContext(Router([engine.url])).server_port
        args, rounds = for_rollouts(config), start(config)
        groups = rounds.train(0, RolloutDataSource(args)).samples
        rounds.close()
        samples, metadata = postprocess_rollout_data(args, groups, None)
        for sample in samples:
            sample.validate()
        return convert_samples_to_train_data(args, samples, metadata, None, trainers.slime_advantages)


class MilesContractTest(Contract, MilesTest):
    usual = every(JOBS.keys() - {"tree"}, ["rollouts"], ["penalties"])
    further = ()

    def run_batch(self, case, settings, folder):
        self.model = Bigrams()
        args = self.arguments(
            settings,
            f"--hf-checkpoint={folder}",
            f"--num-steps-per-rollout={case.updates}",
            # Both kinds of micro-batches run. With 32 tokens, no two sequences share one.
            *(
                ["--use-dynamic-batch-size", "--max-tokens-per-gpu=32"]
                if case.updates == 2
                else ["--micro-batch-size=2"]
            ),
            *["--use-kl-loss", "--kl-loss-type=k3", f"--kl-loss-coef={KL}", f"--entropy-coef={ENTROPY}"],
        )
        workers, _ = self.train_synchronously(args, self.model)
        [reward] = workers.raw_rewards
        return workers.updates, reward


class MilesPluginTest(MilesTest):
    def test_failures_folds_and_evaluations_over_two_steps(self):
        line = ["--num-rollout=2", "--eval-interval=1", "--eval-prompt-data", "test", self.dir / "tasks.jsonl"]
        args = self.arguments(FOLDS, *line, "--use-miles-router", "--colocate", tasks=[*TASKS[:3], BROKEN])
        workers, logs = self.train_synchronously(args)
        self.assertEqual(len(workers.updates), 2)
        self.assert_played(self.rows(), {0, 1}, 1.0, rollouts=2 * 3 * SIZE)  # the broken task has no rows
        held_out = self.rows("eval-test-1")
        self.assert_played(held_out, {0, 1, 2}, 1.0)
        for version, log in enumerate(log for log in logs if "eval/test" in log):
            own = [row for row in held_out if str(version) in row["span_version"]]
            self.assertAlmostEqual(log["eval/test"], mean_reward(own))
        self.assertEqual(version, 2)

    def test_the_flags_of_focus_are_the_keys_of_its_file(self):
        keys = {
            "focus_job": str(self.job),
            "focus_set": ["seed=3", "reward=[]"],
            "focus_out": str(self.dir / "out"),
            "focus_program": "my-focus",
            "focus_workers": {"listen": "127.0.0.1:1"},
        }
        (self.dir / "focus.yaml").write_text(json.dumps(keys))
        flags = ["--focus-job", self.job, "--focus-set", *keys["focus_set"], "--focus-out", keys["focus_out"]]
        flags += ["--focus-program=my-focus", "--focus-workers", json.dumps(keys["focus_workers"])]
        other_function = f"--eval-function-path={plugin.__name__}.generate_rollout_fully_async"
        for line in flags, [*flags, other_function], [f"--custom-config-path={self.dir / 'focus.yaml'}"]:
            with self.subTest(line[-1]):
                args = rollout_function(self.arguments(None, *line))._trainer.args
                self.assertEqual({name: getattr(args, name) for name in keys}, keys)

    def test_a_command_without_a_job_is_told_the_flag(self):
        with self.assertRaisesRegex(ValueError, "add --focus-job FILE"):
            start(self.arguments(None))

    def test_fsdp_makes_the_same_updates_from_plain_groups(self):
        updates = {}
        for backend in "megatron", "fsdp":
            args = self.arguments([], f"--train-backend={backend}", "--num-steps-per-rollout=2")
            updates[backend] = self.train_synchronously(args, ranks=2)[0].updates
        self.assertEqual(len(updates["fsdp"]), 2)
        for one, other in zip(*updates.values(), strict=True):
            self.assertCountEqual(one.sequences, other.sequences)
            self.assertLess(float((one.gradient - other.gradient).norm() / one.gradient.norm()), 1e-4)

    def test_folds_are_refused_where_they_would_add_updates(self):
        args = self.arguments(FOLDS, "--train-backend=fsdp")
        with self.assertRaisesRegex(ValueError, "with --train-backend fsdp, miles can count each training sequence"):
            self.train_synchronously(args)
        with (
            mock.patch.object(settings, "split_problems", return_value={}),
            mock.patch("focus_rollouts.plugins._miles.trainer.split_problems", return_value={}),
        ):
            self.assertGreater(len(self.train_synchronously(args)[0].updates), 1)

    def test_a_dynamic_global_batch_and_a_late_split_make_the_same_update_with_folds(self):
        lines = [], ["--use-dynamic-global-batch-size"], ["--delay-split-train-data-by-dp"]
        dynamic = ["--use-dynamic-batch-size", "--max-tokens-per-gpu=99"]
        [plain], *others = (self.train_synchronously(self.arguments(FOLDS, *dynamic, *one))[0].updates for one in lines)
        for [other] in others:
            self.assertLess(float((plain.gradient - other.gradient).norm() / plain.gradient.norm()), 1e-4)

    def test_a_critic_gets_the_return_of_each_sequence(self):
        args = self.arguments(FOLDS, "--advantage-estimator=ppo", "--lambd=0.9")
        out = self.converted(args, self.serve())
        got = {
            tuple(ids): reward
            for ids, mask, reward in zip(out["tokens"], out["loss_masks"], out["rewards"])
            if any(mask)
        }
        self.assertEqual(got, {tuple(row["token_ids"]): row["return"] for row in filter(trainable, self.rows())})

    def test_the_advantages_are_those_of_miles(self):
        for number, line in enumerate([[], ["--disable-grpo-std-normalization"]], start=1):
            args = self.arguments([], *line)
            self.train_synchronously(args)
            groups = by_rollout(self.rows(f"train-{number}"))
            self.assertGreater(max(statistics.pstdev(one[0] for one in group) for group in groups), 0)
            for group in groups:
                rewards, _, got = zip(*group)
                theirs = _post_process_rewards(for_rollouts(args), [Sample(reward=one) for one in rewards], None)[1]
                numpy.testing.assert_allclose(got, theirs, atol=1e-4)

    def test_every_flag_of_miles_is_in_a_list(self):
        defaults = rollout_function(self.arguments([]))._trainer.defaults
        self.assertIn("partial_rollout", defaults)
        self.assertEqual(settings.KNOWN.unknown(list(defaults)), [])
        self.assertEqual(settings.KNOWN_OF_EVALUATION.unknown(list(vars(EvalDatasetConfig("a", "b")))), [])

    def test_a_new_flag_passes_only_with_the_default_of_miles(self):
        older = dataclasses.replace(settings.KNOWN, harmless=settings.KNOWN.harmless.replace(" rollout_seed ", " "))
        self.enterContext(mock.patch.object(settings, "TABLE", dataclasses.replace(settings.TABLE, known=older)))

        def with_line(line):
            start(self.arguments([], *line))

        self.assert_only_its_default_passes(with_line, [], [["--rollout-seed=1"]], "miles.*", "--rollout-seed")

    def test_what_the_upgrade_step_names_is_refused(self):
        with self.assertRaisesRegex(ValueError, "add --no-enable-sample-ownership-checker"):
            start(self.arguments([], "--ci-test"))
        start(self.arguments([], "--ci-test", "--no-enable-sample-ownership-checker"))
        for line in ["--use-kl-loss"], ["--use-opd", "--opd-type=sglang"]:
            with self.subTest(line), self.assertRaisesRegex(ValueError, "reference KL or teacher distillation"):
                self.arguments([], "--rollout-top-k=3", *line)
        with (
            mock.patch.dict("os.environ", MILES_USE_LEGACY_ROLLOUT_V1="1"),
            self.assertRaisesRegex(ValueError, "unset MILES_USE_LEGACY_ROLLOUT_V1"),
        ):
            self.arguments([])

    def test_a_gpu_worker_imports_the_plug_in(self):
        config = self.arguments([])
        sent = pickle.dumps(compute_trainer_config(config, config.raw_megatron.trainers[0]).rollout_function_path)
        with mock.patch.dict("sys.modules", {plugin.__name__: None}), self.assertRaises(ImportError):
            pickle.loads(sent)

    def test_flags_that_would_have_no_effect(self):
        for flag in ("--partial-rollout", "--rm-type=math", "--apply-chat-template"):
            with self.subTest(flag), self.assertRaisesRegex(ValueError, f"{flag.split('=')[0]} is "):
                start(self.arguments([], flag))
        with self.assertRaisesRegex(ValueError, "--length-penalty-coeff cannot be combined"):  # by miles' own parser
            self.arguments([], "--length-penalty-coeff=0.5")

    def test_the_stand_ins_of_ci_have_only_what_miles_has(self):
        args = for_rollouts(miles_on_cpu.parsed(*slime_flags.LINE.split(), "--rollout-num-gpus=1"))
        self.assertEqual({name: getattr(args, name) for name in slime_flags.MILES}, slime_flags.MILES)
        self.assertEqual(len(args.run_uuid), len(slime_flags.MILES_OBJECTS["run_uuid"]))
        trainers = [{"model_id": one.model_id, "overrides": one.overrides} for one in args.raw_megatron.trainers]
        self.assertEqual(trainers, list(map(vars, slime_flags.MILES_OBJECTS["raw_megatron"].trainers)))
        self.assertLessEqual(vars(slime_flags.Place(0, "", {})).keys(), vars(Sample()).keys())

    def test_what_another_release_lacks_is_named(self):
        config = self.arguments([])
        with (
            mock.patch("miles.rollout.data_source.DataSource", object),
            self.assertRaisesRegex(ImportError, r"lacks \S+DataSource.get_samples"),
        ):
            start(config)


class ArraysTest(MilesTest):
    def test_it_replays_experts(self):
        line = ["--use-rollout-routing-replay", f"--hf-checkpoint={routed.model(self.dir)}"]
        args = self.arguments(FOLDS, *line, tasks=[*TASKS[:3], BROKEN])
        out = self.converted(args, self.enterContext(routed.server(*routed.SGLANG, "--reply=chain:3")))
        self.assertEqual({any(mask) for mask in out["loss_masks"]}, {False, True})
        for ids, mask, experts in zip(out["tokens"], out["loss_masks"], out["rollout_routed_experts"], strict=True):
            self.assertEqual(experts.dtype, numpy.int32)
            if any(mask):
                routed.assert_experts(ids, experts)

    def test_it_replays_sampling_masks(self):
        args = self.arguments(IN_PLACE, "--rollout-top-p=0.9", "--rollout-top-k=3", tasks=[*TASKS[:3], BROKEN])
        out = self.converted(args, self.enterContext(routed.server(*routed.SGLANG, "--reply=chain:3")))
        self.assertLessEqual({(False, False), (True, False)}, {(any(mask), all(mask)) for mask in out["loss_masks"]})
        columns = "tokens", "loss_masks", "rollout_sampling_mask_ids", "rollout_sampling_mask_offsets"
        for ids, mask, kept, offsets in zip(*map(out.get, columns), strict=True):
            for i, at in enumerate(range(len(ids) - len(mask), len(ids))):
                want = routed.kept(ids[at], at) if mask[i] else [ids[at]]
                self.assertEqual(sorted(kept[offsets[i] : offsets[i + 1]].tolist()), want)

    def test_it_distils_from_the_teacher_of_the_job(self):
        args = self.arguments([*FOLDS, "teacher=tinylm"], "--use-opd", "--opd-type=sglang")
        out = self.converted(args, self.serve())
        teacher, student = (list(map(torch.tensor, out[f"{name}_log_probs"])) for name in ("teacher", "rollout"))
        advantages = [torch.zeros_like(one) for one in student]
        apply_opd_kl_to_advantages(for_rollouts(args), {"teacher_log_probs": teacher}, advantages, student)
        self.assertLess(torch.cat(teacher).min(), -1)
        self.assertLess(torch.cat(advantages).abs().max(), 1e-3)  # the teacher is the same model


class PicturesTest(sighted.SightedTest, MilesTest):
    def test_each_row_has_its_tensors_and_miles_takes_its_older_split(self):
        # The temporary folder in a task changes its replies. With so many, some call for each image.
        line = ['--multimodal-keys={"image": "shots"}', "--no-rollout-shuffle", "--n-samples-per-prompt=12"]
        args = self.arguments([], f"--hf-checkpoint={sighted.model()}", *line)
        tasks = [
            {
                "text": f"<image>{sighted.QUESTION}",
                "shots": [str(self.dir / f"{n}.png")],
                "metadata": {"data_source": name},
            }
            for n, name in [(0, "any"), (0, "broken"), (1, "any"), (1, "any")]
        ]
        (self.dir / "tasks.jsonl").write_text("\n".join(map(json.dumps, tasks)))
        with mock.patch("miles.utils.processing_utils.process_vision_info"):  # it needs qwen_vl_utils
            out = self.converted(args, self.url)
        rows = list(zip(out["tokens"], out["rollout_log_probs"], out["multimodal_train_inputs"], strict=True))
        self.assert_pixels(row for row, mask in zip(rows, out["loss_masks"]) if any(mask))
        layout = mock.Mock(supports_precomputed_schedule=True)
        self.assertFalse(can_precompute_dp_schedule(args, out, layout))
        del out["multimodal_train_inputs"]
        self.assertTrue(can_precompute_dp_schedule(args, out, layout))
