"""Which generator has given numbers of the common seed."""

import random
import unittest

from focus_worker.environments.common_seed import generator_used
from focus_worker.runtime.calls import Randomness


def used_by(reset):
    randomness = Randomness(2**40 + 7)
    randomness.put()
    reset()
    randomness.save()
    return generator_used(randomness)


class Generators(unittest.TestCase):
    module = random

    def test_draws(self):
        module = self.module
        self.assertEqual(used_by(lambda: None), "")
        self.assertEqual(used_by(module.random), module.__name__)
        self.assertEqual(used_by(lambda: module.shuffle(list(range(5000)))), module.__name__)
        self.assertEqual(used_by(lambda: (module.seed(3), module.random())), "")
