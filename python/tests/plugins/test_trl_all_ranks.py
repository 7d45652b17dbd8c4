"""With all_ranks, each rank runs rewards and environments, on real gloo. The default, which other tests compare with TRL, has the right answers."""

import collections
import contextlib
import decimal
import os
import random
import re
import unittest
import warnings
import zlib
from unittest import mock

import test_trl_replicas
from accelerate.utils import gather_object
from focus_rollouts import JobError, weighted
from focus_rollouts._settings._keys import Keys
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins._trl.all_ranks import advice
from focus_rollouts.plugins.trl import FocusTrainer
from trl_script import MOVES, Counter, Model, ScriptTest, double, odd_days, rows_for, short

TWO_GROUPS = {"gradient_accumulation_steps": 1, "ddp_backend": "gloo", "ddp_find_unused_parameters": False}
SHORT = TWO_GROUPS | {"max_completion_length": 4}
ROWS = [{"prompt": [{"role": "user", "content": f"Day {day}"}], "day": decimal.Decimal(day)} for day in range(1, 5)]


def account(prefix="focus/", **means):
    return {f"{prefix}seconds/{part}/mean": seconds for part, seconds in ({"reward": 0.0} | means).items()}


class AllRanksTest(ScriptTest):
    on_ranks = test_trl_replicas.ReplicasTest.on_ranks

    def played(self):
        """Returns what the job has given the trainer since the last call, in any order."""
        rows = [row for group in self.groups for row in group]
        self.groups.clear()
        return sorted(
            (list(row["token_ids"]), str(row["reward"]), [round(value, 5) for value in weighted(row)]) for row in rows
        )

    def test_a_script_on_a_server_trains_as_by_default(self):
        class Named(Counter):
            def __init__(self):
                names.append(random.random())  # as for a port

        def train(**more):
            config = TWO_GROUPS | {"max_completion_length": 400, "scale_rewards": "batch"}
            model = Model(self.tokenizer, MOVES)
            trainer = self.ours(
                model, [short, odd_days], rows_for(MOVES), config, tools=[double], environment_factory=Named, **more
            )
            names.clear()
            tables, got = self.train(trainer)
            lines = [
                sorted(map(str, zip(table["completion"], *table["rewards"].values(), *table["extra"].values())))
                for table in tables
            ]
            return trainer, lines, gather_object([got]), self.played()

        def work(_):
            with contextlib.ExitStack() as servers:  # a rank runs no cleanups of the test
                self.enterContext = servers.enter_context
                default, want_lines, [want_calls, of_second], want_rows = train()
                shared, lines, calls, rows = train(all_ranks=True)
            self.assertEqual((len(want_calls), of_second), (16, []))
            self.assertEqual(list(map(len, calls)), [8, 8])
            self.assertEqual(sorted(calls[0] + calls[1]), want_calls)
            self.assertEqual((lines, rows), (want_lines, want_rows))
            self.assert_same_training(shared, default, but=["entropy"])
            first, second = gather_object([names])
            self.assertTrue(first and second and not {*first} & {*second}, (first, second))

        names = []
        self.assertEqual(self.on_ranks(2, work), [0, 0])

    def test_the_objects_of_a_job_on_the_local_engine_train_as_by_default(self):
        class Game:
            def reset(self, day):
                calls["reset"].append(day)

            def step(self, reply: str) -> tuple[str, float, bool]:
                return "", len(reply) / 8, True

        def by_day(reply, day):
            calls["reward"].append(day)
            return zlib.crc32(reply.encode()) % 5 * float(day.sqrt())  # JSON has no Decimal

        def centred(group):
            calls["credit"].append(len(group))
            return [one.reward - group[0].reward for one in group]

        def train(**more):
            calls.clear()
            job = {"env": Game, "reward": ["env", by_day], "credit": centred, "policy": {"kind": "tinylm"}}
            trainer = self.trainer(FocusTrainer, None, ROWS, SHORT, job=job, **more)
            trainer.train()
            trainer.evaluate()
            trainer.close()
            return trainer, self.played()

        def work(rank):
            default, want = train()
            shared, got = train(all_ranks=True)
            self.assertEqual(got, want)
            self.assert_same_training(shared, default)
            self.assertEqual(bool(calls["credit"]), rank == 0)
            self.assertEqual(len(calls["reward"]), 16)
            self.assertEqual({count % 4 for count in collections.Counter(calls["reward"]).values()}, {0})
            self.assertLessEqual({*calls["reward"]}, {*calls["reset"]})

        calls = collections.defaultdict(list)
        self.assertEqual(self.on_ranks(2, work), [0, 0])

    def test_all_ranks_end_with_the_error_of_one(self):
        class Game:
            def reset(self, **_):
                faults["reset"]()

        def reward(completions, **_):
            faults["reward"]()
            return [len(str(one)) for one in completions]

        def work(rank):
            def raises_in(culprit, place):
                faults[place] = lambda: 1 / (rank - culprit)
                text = f"^rank {culprit} has failed with ZeroDivisionError"
                with (
                    self.assertRaises(ZeroDivisionError) if rank == culprit else self.assertRaisesRegex(JobError, text)
                ):
                    trainer.evaluate()
                faults.clear()

            trainer = self.trainer(FocusTrainer, reward, ROWS, SHORT, environment_factory=Game, all_ranks=True)
            raises_in(1, "reward")
            raises_in(0, "reward")
            raises_in(1, "reset")
            self.assertGreater(trainer.evaluate()["eval_reward"], 0)
            faults["reward"] = lambda: rank == 1 and os._exit(7)
            self.assertRaisesRegex(JobError, "rank 1 has ended", trainer.train)

        faults = collections.defaultdict(lambda: lambda: None)
        self.assertEqual(self.on_ranks(2, work), [0, 7])

    def test_the_advice_and_what_is_refused(self):
        def slow(*args):
            groups, metrics = play(*args)
            return groups, metrics | account(server=1.0, reward=1e6)

        def work(rank):
            for all_ranks in (False, True):
                trainer = self.trainer(FocusTrainer, short, ROWS, SHORT, all_ranks=all_ranks)
                with warnings.catch_warnings(record=True, action="always") as caught:
                    trainer.train()
                advised = [one for one in caught if re.search(r"all_ranks=True \[one-rank-works]", str(one.message))]
                self.assertEqual(len(advised), int(rank == 0 and not all_ranks))
            job = {"reward": [short, odd_days][rank]}
            with self.assertRaisesRegex(ValueError, "the same objects"):
                self.trainer(FocusTrainer, None, ROWS, SHORT, job=job, all_ranks=True)
            with self.assertRaisesRegex(ValueError, "with `workers`, no rank"):
                self.trainer(FocusTrainer, None, ROWS, SHORT, job=self.job, workers={"queue": "any"}, all_ranks=True)
            os.environ["LOCAL_WORLD_SIZE"] = "1"
            with self.assertRaisesRegex(ValueError, "only within one machine"):
                self.trainer(FocusTrainer, short, ROWS, SHORT, set={"policy.kind": "tinylm"}, all_ranks=True)

        play = Player.play
        self.enterContext(mock.patch.object(Player, "play", slow))
        self.assertEqual(self.on_ranks(2, work), [0, 0])


class AdviceTest(unittest.TestCase):
    def test_when_it_is_given(self):
        both = {"reward": short, "env": Counter}
        for name, job, metrics, want in [
            ("together over half", both, account(server=1.1, environment=0.6, reward=0.6), True),
            ("half", both, account(server=0.5, queue=0.5, replay=0.5, methods=0.5, reward=2.0), False),
            ("less than a second", both, account(reward=0.9), False),
            ("the slow part is a file", {"reward": short, "env": "env.py"}, account(environment=9.0), False),
            ("a source", {"mix": [{"reward": [short]}]}, account("focus/maths/", reward=9.0), True),
            ("a build without the account", both, {}, False),
        ]:
            with self.subTest(name):
                self.assertEqual(bool(advice(metrics, Keys(job))), want)
