"""The rounds of slime's plug-in against `focus serve`, without slime. checkouts_slime_async.py runs slime's own script."""

import dataclasses
import itertools
import warnings
from types import SimpleNamespace

import numpy
from async_servers import Server
from focus_rollouts import CreditWarning, JobError
from focus_rollouts._rows._top import Top
from focus_rollouts.named import Sets
from focus_rollouts.plugins._jobfile import JobFile
from focus_rollouts.plugins._releases import Names, require
from focus_rollouts.plugins._samples import blank
from focus_rollouts.plugins._slime import slime
from focus_rollouts.plugins._slime.rounds import Rounds, rounds_of
from focus_rollouts.plugins._slime.rules import staleness_warnings
from focus_rollouts.plugins._slime.trainer import Imported, Limits
from plugged import BY_TOKEN, FOLDS, TASKS, PluginTest
from slime_flags import SLIME, Place, flags_of, slime_args
from slime_servers import Engine, Router
from test_miles import FLAGS
from waiting import wait_until

HELD_OUT = SimpleNamespace(
    name="test",
    path="unused",
    input_key="prompt",
    n_samples_per_eval_prompt=2,
    max_response_len=4,
    temperature=1.0,
    top_p=1.0,
    top_k=None,
    tool_key=None,
    label_key=None,
    metadata_key=None,
    inject_metadata=lambda _: {"data_source": "numbers"},
)

SHOWS_STALENESS = "warnings.staleness-uncorrected=show"

# The reward of the first task breaks, and the second task stays open until the test ends.
FIRST_BREAKS = """
import asyncio

async def reward(prompts, completions, **_):
    if "number 0." in str(prompts):
        raise ValueError("this task breaks the reward")
    if "number 1." in str(prompts):
        await asyncio.Event().wait()
    return [1.0] * len(prompts)
"""


class Source:
    """A data source that never repeats a prompt."""

    def __init__(self):
        self.numbers = itertools.count()

    def get_samples(self, count):
        return [
            [Place(4 * n + i, f"Tell me about the number {n}.", {"data_source": "numbers"}) for i in range(4)]
            for n in itertools.islice(self.numbers, count)
        ]


class WithoutSlime(slime.Slime):
    imported = Imported(
        lambda index: Place(index, None, {}), SimpleNamespace, SimpleNamespace, lambda _: TASKS[:1], None, None
    )

    def follow(self, file):
        return {}

    def limits(self, engine_count):
        return Limits(open_groups=3)


def without_slime(**flags):
    return WithoutSlime(slime_args(**FLAGS | {"actor_num_gpus_per_node": 2} | flags), flags_of(SLIME))


class RoundsTest(PluginTest):
    def start(self, *job, step=0, server=(), **flags):
        (self.dir / "reward.py").write_text("def compute_score(data_source, solution_str): return len(solution_str)")
        self.engine = self.enterContext(Engine(self.serve(*server)))
        self.router = self.enterContext(Router([self.engine.url]))
        given = {"focus_job": self.job, "focus_set": job, "save": self.dir, "eval_datasets": [HELD_OUT]}
        address = {"sglang_router_ip": "127.0.0.1", "sglang_router_port": self.router.server_port}
        self.rounds = Rounds(without_slime(**given | address | flags), step)
        self.addCleanup(self.rounds.player.close)
        self.source = Source()

    def versions(self, run):
        self.rounds.player.close()
        return {version for row in self.rows(run) for version in row["span_version"] if version}

    def test_a_round_of_train_async_has_the_version_of_its_engines(self):
        self.start(SHOWS_STALENESS, step=5, use_tis=False)
        self.engine.label(1)
        with warnings.catch_warnings(action="error", category=CreditWarning):
            logs = [self.rounds.train(5, self.source).metrics]
        with self.assertWarnsRegex(CreditWarning, r"add --use-tis \[staleness-uncorrected\]"):
            logs.append(self.rounds.train(6, self.source).metrics)
        self.engine.label(2)
        self.rounds.evaluate(5)
        logs.append(self.rounds.train(7, self.source).metrics)
        self.assertEqual([log["focus/staleness/max"] for log in logs], [0, 1, 1])
        self.assertEqual((self.versions("train-1"), self.versions("eval-test-1")), ({"5", "6"}, {"6"}))

    def test_older_weights_without_a_correction_are_refused(self):
        self.start(step=5, use_tis=False)
        self.engine.label(1)
        self.rounds.train(5, self.source)
        with self.assertRaisesRegex(JobError, r"add --use-tis.*\[staleness-uncorrected\]"):
            self.rounds.train(6, self.source)

    def test_engines_without_the_checkpoint_do_not_reset_the_state_of_the_job(self):
        self.start(BY_TOKEN, step=5)
        saved = self.dir / "focus/starts.jsonl"
        saved.parent.mkdir()
        saved.write_text('{"version": 3}\n{"version": 5}\n')
        self.rounds._output = lambda *_: None  # slime cannot train this estimator, but it has a state
        self.rounds.train(5, self.source)
        self.assertEqual(self.versions("train-1"), {"0"})
        self.assertEqual([line[:13] for line in saved.read_text().splitlines()], ['{"version": 3', '{"version": 0'])

    def test_a_failed_group_leaves_while_another_group_is_open(self):
        (self.dir / "breaks.py").write_text(FIRST_BREAKS)
        reward = f"reward={{path: {self.dir / 'breaks.py'}, on_error: skip}}"
        self.start(reward, rollout_batch_size=1, global_batch_size=4)
        self.engine.label(1)

        def has_failed_group():
            return self.rounds.train_fully_async(0, self.source).metrics["focus/groups"] == 2

        wait_until("a round counts the failed group", has_failed_group)

    def test_groups_play_on_until_slime_pauses_them_and_wait_for_the_next_round_after_an_update(self):
        self.start(server=["--per-token=0.03s"])
        self.engine.label(1)
        server = Server(self.engine.behind, self.dir)
        slime.train_fully_async(self.rounds, 0, self.source)
        consumer = self.source.consumers["fully_async"]
        self.assertFalse(consumer.pause(drain=False))
        self.assertEqual(server.metric("num_requests_running"), 0)
        consumer.resume()
        wait_until("the job plays again", lambda: server.metric("num_requests_running"))
        consumer.pause(drain=False)
        self.engine.label(2)
        consumer.resume()
        self.assertTrue(self.rounds.player._running["train"].paused)
        slime.train_fully_async(self.rounds, 1, self.source)
        self.assertEqual(self.versions("train-1"), {"0", "1"})

    def test_the_data_source_ends_a_job_whose_groups_do_not_play_on(self):
        self.start()
        self.engine.label(1)
        slime.close_with(self.source)
        rounds_of("a training", lambda: self.rounds).train(0, self.source)
        [consumer] = self.source.consumers.values()
        self.assertEqual(list(self.rounds.player._running), ["train"])
        consumer.close()
        self.assertEqual(self.rounds.player._running, {})

    def test_a_worker_stays_when_an_engine_is_replaced_under_open_groups(self):
        worker, address = self.worker()
        self.start(SHOWS_STALENESS, use_tis=False, focus_workers={"listen": address})
        self.engine.label(1)
        with self.assertWarnsRegex(CreditWarning, "add --use-tis"):
            outputs = [self.rounds.train_fully_async(number, self.source) for number in (0, 1)]
        second = self.enterContext(Engine(self.serve()))
        second.label(2)
        self.router.urls = [second.url]
        outputs += [self.rounds.train_fully_async(2, self.source)]
        second.label(3)
        outputs += [self.rounds.train_fully_async(3, self.source)]
        self.assertEqual(len({group[0].index for output in outputs for group in output.samples}), 8)
        self.assertEqual([output.metrics["focus/rollouts"] for output in outputs], [8] * 4)
        self.assertEqual(self.versions("train-1"), {"0"})
        self.assertIn(self.versions("train-2"), ({"1"}, {"2"}, {"1", "2"}))  # a round may find its groups finished
        self.assertEqual(worker.wait(60), 0)


class SettingsTest(PluginTest):
    def problems(self, **flags):
        self.file = JobFile(self.job)
        found = slime.Slime.follow(without_slime(**flags), self.file)
        return [text for text, holds in found.items() if holds]

    def test_the_rules_need_no_slime(self):
        self.assertEqual(self.problems(rollout_data_transport="nixl"), [])
        for name, value in {
            "partial_rollout": True,
            "flush_cache_interval": 0,
            "rollout_data_transport": "straw",
        }.items():
            self.assertRegex(*self.problems(**{name: value}), f"^--{name.replace('_', '-')} is ")

    def test_the_stand_in_has_each_field_that_the_plug_in_checks_for(self):
        require(slime.Slime.releases, Names(slime_args(), slime.READ))

    def test_only_score_centering_asks_for_top_logprobs(self):
        centers = {"use_score_centering": True}
        for flags, top in ({}, 0), (centers, 128), (centers | {"rollout_top_p": 0.9, "rollout_top_k": 20}, 20):
            self.assertEqual((self.problems(**flags), self.file.top_logprobs), ([], top))
        self.assertRegex(*self.problems(**centers, rollout_top_p=0.9), "write `rollout_top_k: 128`.*SGLang 1.0")
        self.assertRegex(*self.problems(**centers, rollout_top_k=20), "only together with top-p")

    def test_a_token_that_was_not_sampled_gets_an_even_distribution(self):
        top = Top(numpy.int32([[7, 3], [-1, -1]]), numpy.float32([[-0.5, -1], [-numpy.inf, -numpy.inf]]))
        sample = dataclasses.replace(blank(length=2), mask=[True, False], top=top)
        ids, logprobs = without_slime().distribution(sample, 2).values()
        self.assertEqual(ids.tolist(), [[7, 3], [0, 1]])
        numpy.testing.assert_allclose(logprobs, [[-0.5, -1], [numpy.log(0.5)] * 2])
        with self.assertRaisesRegex(ValueError, "a trained token lacks the top logprobs"):
            without_slime().distribution(dataclasses.replace(sample, mask=[True, True]), 2)
        masked = dataclasses.replace(sample, kept=Sets(numpy.int32([3, 7]), numpy.int32([0, 2, 2])))
        self.assertEqual(without_slime().distribution(masked, 2)["rollout_top_p_log_probs"].tolist(), [-1, -0.5])

    def test_which_losses_correct_for_older_weights(self):
        for flags, corrects in [
            ({}, False),
            ({"use_tis": True}, True),
            ({"use_rollout_logprobs": True}, True),
            ({"use_rollout_logprobs": True, "pg_loss_type": "reinforce"}, False),
            ({"use_score_centering": True}, True),
        ]:
            self.assertEqual(without_slime(**{"use_tis": False} | flags).reads_logprobs(), corrects, flags)

    def test_the_version_at_the_first_call(self):
        for number, is_evaluation, skips, version in [
            (5, False, False, 5),
            (0, True, False, 0),
            (0, True, True, 1),
            (5, True, False, 6),
        ]:
            args = slime_args(skip_eval_before_train=skips)
            self.assertEqual(slime.first_version(args, number, is_evaluation=is_evaluation), version)

    def test_warnings_of_corrections(self):
        plain, folded = JobFile(self.job), JobFile(self.job, FOLDS)
        masks = {"use_tis": True, "use_rs": True, "tis_level": "token", "rs_level": "geometric"}
        for flags, file, is_corrected, advice in [
            ({}, plain, False, ["add --use-tis"]),
            ({"use_tis": True}, folded, True, []),
            ({"use_tis": True, "use_opsm": True}, folded, True, ["remove that flag"]),
            ({"use_tis": True, "tis_level": "sequence"}, folded, True, ["set `tis_level: token`"]),
            (masks, folded, True, ["set `rs_level: token`"]),
            (masks | {"use_rs": False}, folded, True, []),
            (masks | {"use_opsm": True}, plain, True, []),
        ]:
            with self.subTest(flags=flags, is_corrected=is_corrected):
                args = slime_args()
                vars(args).update(flags)  # Some are keys of the file of --custom-config-path.
                texts = staleness_warnings("slime", args, file, is_corrected=is_corrected)
                self.assertEqual([text.split(": ", 1)[1] for _, text in texts], advice)
