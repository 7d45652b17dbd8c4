"""The versions of rows under slime and miles. checkouts_*_async.py check them with the trainers' own scripts."""

import itertools
import unittest
from argparse import Namespace

from focus_rollouts import JobError
from focus_rollouts.plugins._slime import engines
from focus_rollouts.plugins._slime.versions import Versions
from slime_servers import Answers, Router


def calls(*, start, interval, is_asynchronous, evaluates_every, evaluates_first):
    """Yields the calls of a training: their method and round, and the updates and the steps of the engines' weights."""
    updates, steps = 1, start
    if evaluates_first:
        yield "of_evaluation", start, updates, steps
    if is_asynchronous:
        yield "of_round", start, updates, steps
    for number in range(start, start + 9):
        yield "of_round", number + is_asynchronous, updates, steps
        if not is_asynchronous or (number + 1) % interval == 0:
            updates, steps = updates + 1, number + 1
        if evaluates_every and (number + 1) % evaluates_every == 0:
            yield "of_evaluation", number, updates, steps


class VersionsTest(unittest.TestCase):
    def test_each_call_gets_the_steps_of_the_engines(self):
        choices = {
            "start": (0, 1, 5, 6),
            "interval": (1, 2, 3),
            "is_asynchronous": (False, True),
            "evaluates_every": (None, 1, 2, 5),
            "evaluates_first": (False, True),
        }
        for values in itertools.product(*choices.values()):
            training = dict(zip(choices, values))
            versions, seen = Versions(training["interval"], training["start"]), {}
            with self.subTest(**training):
                for method, number, updates, steps in calls(**training):
                    self.assertEqual(getattr(versions, method)(number, str(updates)), steps, (method, number))
                    seen[steps] = updates
                    since = {older: versions.lag(older) for older in seen}
                    self.assertEqual(since, {older: updates - then for older, then in seen.items()})

    def test_the_lag_counts_optimizer_steps_if_the_label_does(self):
        versions = Versions(1, 0)
        found = [versions.of_round(number, label) for number, label in enumerate(["00", "000", "02", "04"])]
        self.assertEqual([versions.lag(version) for version in found], [4, 4, 2, 0])

    def test_evaluations_of_a_training_whose_rounds_another_function_generates(self):
        versions = Versions(1, 0)
        found = [versions.of_evaluation(number, label) for number, label in [(0, "1"), (4, "6"), (9, "11")]]
        self.assertEqual(found, [0, 5, 10])

    def test_engines_that_have_got_no_weights_have_those_of_step_0(self):
        versions = Versions(1, 7)
        found = [versions.of_round(number, label) for number, label in [(7, "default"), (8, "default"), (9, "1")]]
        self.assertEqual(found, [0, 0, 8])
        never = Versions(None, 0)
        self.assertEqual([never.of_round(number, "default") for number in range(4)], [0] * 4)

    def test_labels_that_contradict_the_scripts_are_refused(self):
        for labels, message in [
            (["1", "1", "1"], "should have got the weights of step 1"),
            (["1", "2", "2"], "should have got the weights of step 2"),
            (["1", "1", "default"], "have lost the trainer's weights"),
        ]:
            versions = Versions(1, 0)
            versions.of_round(0, labels[0])
            versions.of_round(1, labels[1])
            with self.subTest(labels), self.assertRaisesRegex(JobError, message):
                versions.of_round(2, labels[2])


class EnginesTest(unittest.TestCase):
    def engine(self, label, route="/model_info"):
        return self.enterContext(Answers({route: {"weight_version": label}})).url

    def dead(self):
        """Returns an engine that closes each connection without an answer."""
        return self.enterContext(Answers(None)).url

    def test_only_engines_with_the_last_update_sample(self):
        updated = [self.engine("4"), self.engine("4~ABCDEFGHIJKL~trained")]
        others = [self.engine("default"), self.engine("default~ABCDEFGHIJKL"), self.dead()]
        self.assertEqual(engines.updated(others + updated), (updated, "4"))
        self.assertEqual(engines.updated(others), (others[:2], "default"))

    def test_unknown_weights_are_refused(self):
        with self.assertRaisesRegex(JobError, "engines have different weights"):
            engines.updated([self.engine("4"), self.engine("5")])
        with self.assertRaisesRegex(JobError, "none of the trainer's engines says"):
            engines.updated([self.dead(), self.engine("4", "/other")])

    def test_the_ranks_of_an_engine_are_one_engine(self):
        router = self.enterContext(Router(["http://a:1@0", "http://a:1@1", "http://b:1"]))
        args = Namespace(sglang_router_ip="127.0.0.1", sglang_router_port=router.server_port)
        self.assertEqual(engines.behind_router("slime", args), ["http://a:1", "http://b:1"])
