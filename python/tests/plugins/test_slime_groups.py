"""Which groups the fully asynchronous mode of slime and miles trains. A seed decides the order in which they end."""

import collections
import random
import threading
import unittest
from types import SimpleNamespace
from unittest import mock

from focus_rollouts import JobError
from focus_rollouts.plugins._samples import blank
from focus_rollouts.plugins._slime import asynchronous
from focus_rollouts.plugins._slime.rounds import Rounds
from focus_rollouts.plugins._slime.trainer import Limits
from focus_rollouts.plugins._slime.versions import Versions
from focus_rollouts.plugins._stream import Group

BATCH, OPEN, ROUNDS = 3, 7, 12
REWARDS = {"spread": [0.0, 1.0], "equal": [1.0, 1.0], "failed": []}


class World:
    """Stands for the data source and the streams, and keeps the truth about each prompt."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.taken = 0
        self.open = {}  # for each prompt, its first version and the function that delivers its group
        self.ended = []  # the prompt, the outcome and the first version of each group
        self.dropped = []
        self.broken = set()  # the prompts that always fail
        self.version = None  # None during a pause
        self.streams = self.most_open = 0
        self.error = None
        self.finished = None  # the queue of the code under test

    def get_samples(self, count):
        assert count == 1
        assert self.finished.empty(), "a prompt begins while a finished group waits"
        self.taken += 1
        return [[SimpleNamespace(index=self.taken, prompt=str(self.taken), label=None, metadata={})]]

    def new_stream(self, *_, **__):
        self.streams += 1
        return self

    def release(self, version):
        self.version = version

    def hold(self, interrupt):
        self.version = None
        self.end_some()  # a reward can arrive during a pause

    def submit(self, tasks, deliver):
        for index, task in enumerate(tasks):
            prompt = int(task["prompt"])
            assert self.version is not None and prompt not in self.open
            self.open[prompt] = self.version, lambda group, index=index: deliver(index, group)
        self.most_open = max(self.most_open, len(self.open))
        self.end_some(at_least=1)

    def end_some(self, at_least=0):
        for prompt in self.random.sample(sorted(self.open), min(len(self.open), self.random.randint(at_least, 3))):
            version, deliver = self.open.pop(prompt)
            outcome = "failed" if prompt in self.broken else self.random.choice(["spread", "spread", "equal", "failed"])
            self.ended.append((prompt, outcome, version))
            rollouts = [[blank(reward)] for reward in REWARDS[outcome]]
            assert deliver(Group(rollouts, (version, ROUNDS), f"{prompt}")) == bool(rollouts)

    def check(self):
        if self.error:
            raise self.error

    def close(self):
        self.open.clear()
        self.error = None

    def step_metrics(self, trained, dropped, filtered, version):
        self.dropped += map(int, dropped)
        return {"trained": list(map(int, trained)), "step": version, "focus/dropped/zero_spread": len(filtered)}


class GroupsTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.object(asynchronous, "scored", lambda rollouts: rollouts))

    def start(self, seed, least_spread=None):
        self.world, self.versions = World(seed), Versions(1, 0)
        self.enterContext(mock.patch.object(asynchronous, "Stream", self.world.new_stream))
        trainer = mock.Mock(least_spread=lambda: least_spread, least_rollouts=lambda: 0)
        trainer.args.rollout_batch_size = BATCH
        self.player = mock.Mock(**{"file.starts": []})
        self.mode = asynchronous.Asynchronous(trainer, self.player, self.versions)
        self.world.finished = self.mode._finished
        self.rounds = object.__new__(Rounds)
        parts = {"trainer": trainer, "_asynchronous": self.mode, "_one_call": threading.Lock()}
        vars(self.rounds).update(parts, _output=lambda *both: both)

    def round(self, number, limits, engine="first"):
        """Makes a call of train_async.py, and returns the prompts of its groups and its metrics."""
        version = self.versions.of_round(number, str(max(1, number)))
        self.rounds._begin_round = lambda _: ({"engine": engine}, version, SimpleNamespace(urls=[engine]))
        self.rounds.trainer.limits = lambda _: limits
        groups, metrics = self.rounds.train_fully_async(number, self.world)
        self.assertIsNone(self.world.version, "the job plays between two calls")
        del metrics["focus/seconds/hand_over"]
        return [group.places[0].index for group in groups], metrics

    def test_each_group_leaves_in_the_one_way_that_its_facts_decide(self):
        for seed in range(120):
            choose = random.Random(seed).choice
            limits = Limits(OPEN, choose([None, 0, 1]), retries=choose([False, True]))
            least_spread = choose([None, 1e-6])
            with self.subTest(seed=seed):
                self.start(seed, least_spread)
                self.assert_training(limits, least_spread, replaced_at=choose([None, 1, 5]))

    def assert_training(self, limits, least_spread, replaced_at):
        world, seen, failures = self.world, 0, collections.Counter()
        stale, retried, left = [], [], collections.Counter()
        for number in range(ROUNDS):
            engine = "second" if replaced_at is not None and number >= replaced_at else "first"
            prompts, metrics = self.round(number, limits, engine)
            expected, filtered = [], 0
            while len(expected) < BATCH:
                prompt, outcome, version = world.ended[seen]
                seen += 1
                left[prompt] += 1
                if outcome == "failed":
                    failures[prompt] += 1
                    retried += [prompt] * (failures[prompt] <= 3)
                elif outcome == "equal" and least_spread:
                    filtered += 1
                elif limits.staleness is not None and max(0, number - 1) - version > limits.staleness:
                    stale.append(prompt)
                    retried.append(prompt)
                else:
                    expected.append(prompt)
            self.assertEqual(prompts, sorted(expected))
            self.assertEqual(metrics, {"trained": prompts, "step": number, "focus/dropped/zero_spread": filtered})
        self.assertEqual(world.dropped, stale)
        self.assertEqual(world.most_open, OPEN)
        self.assertEqual((world.streams, self.player.make_way.call_count), (2, 1) if replaced_at else (1, 0))
        # Each prompt that the source has given has left, or waits, or is open, or waits for its retry.
        waiting = [prompt for prompt, _, _ in world.ended[seen:]]
        found = left + collections.Counter([*waiting, *world.open, *(places[0].index for places in self.mode._again)])
        self.assertEqual(found, collections.Counter([*range(1, world.taken + 1), *retried * limits.retries]))

    def test_a_broken_task_does_not_keep_its_place(self):
        self.start(0)
        self.world.broken = {1}
        for number in range(ROUNDS):
            self.round(number, Limits(OPEN, retries=True))
        self.assertEqual([prompt for prompt, _, _ in self.world.ended].count(1), 4)

    def test_an_error_reaches_the_trainer_and_leaves_the_job_paused(self):
        for engine in ("first", "second"):
            self.start(0)
            self.round(0, Limits(OPEN))
            self.world.error = JobError("the disk is full")
            with self.subTest(engine), self.assertRaisesRegex(JobError, "the disk is full"):
                self.round(1, Limits(OPEN), engine)
            self.assertIsNone(self.world.version)
