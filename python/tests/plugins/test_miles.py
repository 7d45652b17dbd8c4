"""What the plug-in does for miles and not for slime. checkouts_miles*.py check it with a clone of miles."""

import dataclasses
import itertools
from types import SimpleNamespace
from unittest import mock

import numpy
from focus_rollouts import JobError
from focus_rollouts._rows._top import Top
from focus_rollouts.named import Sets
from focus_rollouts.plugins._jobfile import JobFile
from focus_rollouts.plugins._miles import labels, trainer
from focus_rollouts.plugins._miles.settings import FAILURE_FILTERS, SPREAD_FILTERS
from focus_rollouts.plugins._releases import Names, require
from focus_rollouts.plugins._samples import blank
from focus_rollouts.plugins._slime import engines
from focus_rollouts.plugins._slime.rounds import Rounds
from focus_rollouts.plugins._slime.rules import HOOK
from focus_rollouts.plugins._slime.trainer import Imported, Limits
from plugged import FOLDS, MODEL, TASKS, PluginTest
from slime_flags import MILES, Place, flags_of, miles_args
from slime_servers import Engine, Router

FLAGS = {
    "hf_checkpoint": MODEL,
    "custom_reward_post_process_path": HOOK,
    "use_dynamic_batch_size": True,
    "rollout_max_response_len": 12,
    "use_tis": True,
}
# One rollout of the first task fails, whatever it replies.
FAILS_ONCE = """
import os

def compute_score(data_source, solution_str):
    if data_source == "first":
        try:
            os.mkdir(__file__ + ".failed")
        except FileExistsError:
            return 1.0
        raise ValueError("the sandbox has died")
    return 0.0
"""


class Source:
    def __init__(self):
        self.numbers = itertools.count()

    def get_samples(self, count):
        return [
            [Place(4 * n + i, TASKS[n % 4]["prompt"], {"data_source": "later" if n else "first"}) for i in range(4)]
            for n in itertools.islice(self.numbers, count)
        ]


class WithoutMiles(trainer.Miles):
    imported = Imported(Place, SimpleNamespace, SimpleNamespace, None, None, None)
    sampling_mask = Sets


class Caching(Engine):
    """An engine that refuses to empty its cache so many times."""

    def __init__(self, behind, refusals=0):
        self.refusals, self.flushes = refusals, 0
        super().__init__(behind)

    def answer(self, method, path, body):
        if path != "/flush_cache":
            return super().answer(method, path, body)
        self.refusals -= 1
        self.flushes += self.refusals < 0
        return (200, b"Cache flushed.") if self.refusals < 0 else (400, b"There are running requests.")


def miles(**flags):
    return WithoutMiles(miles_args(**FLAGS | {"world_size": 2} | flags), flags_of(MILES))


class SettingsTest(PluginTest):
    def problems(self, *job, **flags):
        found = miles(**flags).follow(JobFile(self.job, job))
        return "\n".join(text for text, holds in found.items() if holds)

    def test_folds_need_the_schedule_by_rollouts(self):
        self.assertEqual(self.problems(*FOLDS), "")
        for flags, named in [
            ({"train_backend": "fsdp"}, "--train-backend fsdp"),
            ({"train_backend": "torchtitan"}, "--train-backend torchtitan"),
        ]:
            with self.subTest(named):
                self.assertEqual(self.problems(**flags), "")
                self.assertRegex(self.problems(*FOLDS, **flags), f"^with {named}, miles can count each")
                self.assertIn("needs whole updates", self.problems(**flags, global_batch_size=6))
        self.assertEqual(self.problems(global_batch_size=6), "")
        self.assertEqual(self.problems(indep_dp=True), "")
        self.assertIn("with --indep-dp", self.problems(*FOLDS, indep_dp=True))

    def test_the_stand_in_has_each_field_that_the_plug_in_checks_for(self):
        require(trainer.Miles.releases, Names(miles_args(), trainer.READ))

    def test_one_trainer_must_follow_the_command_line(self):
        def problems(**overrides):
            trainers = [SimpleNamespace(model_id=name, overrides=own) for name, own in overrides.items()]
            return self.problems(raw_megatron=SimpleNamespace(trainers=trainers))

        self.assertEqual(problems(a={"lr": 0.1}), "")
        self.assertIn("does not follow global_batch_size", problems(a={"global_batch_size": 4}))
        self.assertIn("one policy", problems(a={}, b={}))

    def test_the_old_actor_corrects_only_rounds_of_one_version(self):
        one = miles(use_tis=False, keep_old_actor=True)
        self.assertEqual((one.reads_logprobs(), one.keeps_old_weights()), (False, True))
        self.assertTrue(miles(use_tis=False, loss_type="score_centering").reads_logprobs())

    def test_folds_must_not_decide_on_a_partial_update(self):
        partial = {"allow_partial_train_step": True}
        self.assertIn("folds would decide", self.problems(*FOLDS, **partial, global_batch_size=7))
        self.assertEqual(self.problems(**partial, global_batch_size=7), "")
        self.assertEqual(self.problems(*FOLDS, global_batch_size=7), "")
        for size in 6, 8:
            self.assertEqual(self.problems(*FOLDS, **partial, global_batch_size=size), "")

    def test_a_flag_that_would_change_the_rows_unseen_is_named(self):
        for name, value in {
            "fully_async": True,
            "lora_rank": 8,
            "chat_template_path": "fixed.jinja",
            "use_rollout_indexer_replay": True,
            "opd_log_prob_top_k": 16,
            "length_penalty_coeff": 0.5,
            "use_output_store": True,
            "rollout_data_yaml_config": "mix.yaml",
            "dynamic_sampling_filter_path": "mine.keep",
            "advantage_estimator": "reinforce_plus_plus",
        }.items():
            with self.subTest(name):
                self.assertRegex(self.problems(**{name: value}), f"^--{name.replace('_', '-')} is ")

    def test_a_loss_over_sequences_is_refused_only_with_folds(self):
        self.assertEqual(self.problems(advantage_estimator="gspo"), "")
        self.assertIn("only a part of a rollout", self.problems(*FOLDS, advantage_estimator="gspo"))

    def test_a_critic_trains_with_folds(self):
        self.assertEqual(self.problems(*FOLDS, advantage_estimator="ppo", lambd=0.95), "")
        self.assertIn("--lambd would have no effect", self.problems(*FOLDS, lambd=0.95))

    def test_the_job_records_only_what_the_loss_needs(self):
        masks = {"rollout_top_k": 5, "use_sampling_support_replay": True}
        for flags, arrays, top in [
            ({}, [], 0),
            ({"use_rollout_routing_replay": True}, ["routed_experts"], 0),
            (masks, ["sampling_mask"], 0),
            ({"loss_type": "score_centering", "rollout_top_logprobs_num": 8}, [], 8),
        ]:
            file = JobFile(self.job)
            miles(**flags).follow(file)
            self.assertEqual((file.arrays, file.top_logprobs), (arrays, top), flags)

    def test_a_token_that_was_not_sampled_is_its_own_mask(self):
        kept = Sets(numpy.int32([5, 9, 7]), numpy.int32([0, 0, 2, 2, 2, 3, 3]))
        sample = dataclasses.replace(blank(length=6), response=[1, 9, 2, 3, 7, 4], kept=kept)
        mask = miles().distribution(sample, 0)["rollout_sampling_mask"]
        self.assertEqual([one.tolist() for one in mask], [[1], [5, 9], [2], [3], [7], [4]])

    def test_a_mask_with_more_ids_than_the_top_logprobs_is_refused(self):
        top, kept = Top(numpy.int32([[5]]), numpy.float32([[-0.7]])), Sets(numpy.int32([5, 9]), numpy.int32([0, 2]))
        with self.assertRaisesRegex(ValueError, "mask of 2 ids: raise --rollout-top-logprobs-num"):
            miles().distribution(dataclasses.replace(blank(), mask=[True], top=top, kept=kept), 1)

    def test_a_batch_with_images_and_parts_of_rollouts_is_refused(self):
        text = blank()
        shown = dataclasses.replace(text, pictures=[{"start": 0, "length": 1}])
        self.assertEqual(miles().missing([[text, text]] + [[text]] * 7), [1] + [0] * 7)
        self.assertEqual(miles().missing([[shown]] + [[text]] * 7), [0] * 8)
        with self.assertRaisesRegex(ValueError, "with images, miles can count"):
            miles().missing([[text, text], [shown]] + [[text]] * 6)

    def test_the_limits_of_the_fully_asynchronous_mode(self):
        self.assertEqual(miles(async_unused_samples_handler="drop").limits(3), Limits(2, None, False))
        flags = {"async_max_concurrent_samples": 23, "max_weight_staleness": 0, "async_unused_samples_handler": "retry"}
        self.assertEqual(miles(**flags).limits(3), Limits(5, 0, True))

    def test_each_filter_has_its_own_rule(self):
        rules = {None: (None, 0)} | dict.fromkeys(SPREAD_FILTERS, (1e-8, 0)) | dict.fromkeys(FAILURE_FILTERS, (None, 4))
        for path, rule in rules.items():
            one = miles(dynamic_sampling_filter_path=path)
            self.assertEqual((one.least_spread(), one.least_rollouts()), rule)

    def test_an_export_must_not_add_an_update(self):
        self.assertEqual(self.problems(update_weights_interval=2, save_engine_weights_interval=4), "")
        self.assertIn("a multiple of", self.problems(update_weights_interval=2, save_engine_weights_interval=3))

    def test_which_trainings_can_repeat_a_label(self):
        def megatron(overrides=(), **base):
            trainers = [SimpleNamespace(overrides=dict(overrides))]
            return {"raw_megatron": SimpleNamespace(base_args=base, trainers=trainers)}

        for flags, repeats in [
            (megatron(check_for_nan_in_loss_and_grad=True), False),
            (megatron(check_for_nan_in_loss_and_grad=False), True),
            (megatron({"check_for_nan_in_loss_and_grad": False}), True),
            (megatron(fp16=True), True),
            ({"num_critic_only_steps": 1}, True),
            ({"debug_disable_optimizer": True}, True),
            ({"debug_disable_optimizer": True, "train_backend": "fsdp"}, False),
        ]:
            self.assertEqual(labels.can_repeat(miles_args(**flags)), repeats, flags)

    def test_engines_without_updates_have_no_interval(self):
        self.assertEqual(miles(update_weights_interval=2).update_interval(), 2)
        self.assertIsNone(miles(debug_skip_weight_update=True).update_interval())


class EnginesTest(PluginTest):
    def behind_router(self, refusals=0, **flags):
        self.engine = self.enterContext(Caching(self.serve(), refusals))
        self.engine.label(1)
        self.router = self.enterContext(Router([self.engine.url]))
        return miles(sglang_router_ip="127.0.0.1", sglang_router_port=self.router.server_port, **flags)

    def rounds(self, *job, **flags):
        rounds = Rounds(self.behind_router(focus_job=self.job, focus_set=job, save=self.dir, **flags), 0)
        self.addCleanup(rounds.player.close)
        return rounds

    def test_a_cache_that_the_update_has_emptied_is_left_alone(self):
        self.assertEqual((self.behind_router().engine_urls(), self.engine.flushes), ([self.engine.url], 0))

    def test_a_cache_that_an_update_has_left_is_emptied_once(self):
        one = self.behind_router(refusals=2, pause_generation_mode="in_place")
        self.enterContext(mock.patch.object(trainer, "time"))
        for label, flushes in (1, 1), (1, 1), (2, 2):
            self.engine.label(label)
            self.assertEqual((one.engine_urls(), self.engine.flushes), ([self.engine.url], flushes))
        self.engine.label(3)
        self.engine.refusals = trainer.FLUSH_TRIES
        with self.assertRaisesRegex(JobError, "refuses /flush_cache"):
            one.engine_urls()

    def test_an_update_counts_although_it_repeats_the_label(self):
        rounds, source = self.rounds(num_critic_only_steps=2, use_tis=False), Source()
        for number, label in enumerate([0, 0, 0, 1]):
            self.engine.label(label)
            self.assertEqual(rounds.train(number, source).metrics["focus/staleness/max"], 0)
            self.assertEqual(int(engines.updated([self.engine.url]).label), label)
        rounds.close()
        self.assertEqual({one for row in self.rows() for one in row["span_version"] if one}, set("0123"))

    def test_a_group_has_one_entry_for_each_rollout(self):
        groups = self.rounds(*FOLDS).train(0, Source()).samples
        ids = [[{sample.rollout_id for sample in entry} for entry in group] for group in groups]
        self.assertEqual(ids, [[{0}, {1}, {2}, {3}], [{4}, {5}, {6}, {7}]])
        self.assertGreater(max(len(entry) for group in groups for entry in group), 1)

    def trained_prompts(self, mode, **flags):
        """Returns the numbers of the trained prompts and how many groups have played, when one rollout of prompt 0 fails."""
        (self.dir / "reward.py").write_text(FAILS_ONCE)
        rounds = self.rounds("run.retries=-1", async_max_concurrent_samples=4, **flags)
        groups = getattr(rounds, mode)(0, Source()).samples
        self.assertEqual(list(map(len, groups)), [4, 4])
        rounds.close()
        return [group[0][0].index // 4 for group in groups], len({row["group_id"] for row in self.rows()})

    def test_a_blank_sequence_replaces_a_failed_rollout(self):
        self.assertEqual(self.trained_prompts("train_fully_async"), ([0, 1], 2))

    def test_the_filter_of_failures_replaces_its_group(self):
        self.assertEqual(self.trained_prompts("train", dynamic_sampling_filter_path=FAILURE_FILTERS[0]), ([1, 2], 4))

    def test_the_fully_asynchronous_mode_plays_the_prompt_of_such_a_group_again(self):
        flags = {"dynamic_sampling_filter_path": FAILURE_FILTERS[0], "async_unused_samples_handler": "retry"}
        self.assertEqual(self.trained_prompts("train_fully_async", **flags), ([0, 1], 3))
