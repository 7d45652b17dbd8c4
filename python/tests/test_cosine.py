"""The statistics of focus-gradients, on made-up gradients whose truth is known."""

import math
import unittest

import numpy as np
from focus_rollouts.gradients._cosine import Sums, ceiling, cosine, interval


def draw(rng, means, groups, noise, tokens=100):
    """Half of the groups have no spread."""
    tasks, size = means.shape
    g = (means + noise * rng.normal(size=(groups, tasks, size))) * rng.choice((0, 2), (groups, tasks, 1))
    return Sums(np.full(tasks, groups), g.sum(0), (g * g).sum((0, 2)), np.full(tasks, groups * tokens), None, None)


def plain(a, b):
    return a.sum(0) @ b.sum(0) / np.linalg.norm(a.sum(0)) / np.linalg.norm(b.sum(0))


class Cosines(unittest.TestCase):
    def test_estimates_are_the_cosines_of_new_samples(self):
        rng = np.random.default_rng(1)
        truth = rng.normal(size=(16, 200))
        biased = truth + rng.normal(size=truth.shape)
        got, want = [], []
        for _ in range(100):
            reference, cheap = draw(rng, truth, 8, 1), draw(rng, biased, 4, 1, tokens=50)
            got.append([ceiling(reference)[0], *(cosine(cheap, reference, budget)[0] for budget in (1, 4, math.inf))])
            want.append(
                [
                    plain(g, reference.gradient)
                    for g in (truth, draw(rng, biased, 2, 1).gradient, draw(rng, biased, 8, 1).gradient, biased)
                ]
            )
        np.testing.assert_allclose(np.mean(got, 0), np.mean(want, 0), atol=0.03)

    def test_equal_strategies_seldom_differ_and_a_noisy_one_mostly_does(self):
        rng, found = np.random.default_rng(1), []
        for _ in range(300):
            truth = rng.normal(size=(16, 200)) * rng.uniform(size=(16, 1))
            reference = draw(rng, truth, 8, 0.5)
            first, *others = (cosine(draw(rng, truth, 4, noise), reference, 1) for noise in (0.5, 0.5, 2))
            found.append([abs(gain) > half for gain, half in (interval(other - first) for other in others)])
        false, true = np.mean(found, 0)
        self.assertLess(false, 0.06)
        self.assertGreater(true, 0.8)

    def test_the_interval_of_a_mean_is_that_of_student(self):
        x = np.arange(8.0)
        np.testing.assert_allclose(
            interval(np.append(x.mean(), (x.sum() - x) / 7)), (3.5, 2.3646 * x.std(ddof=1) / 8**0.5), rtol=1e-3
        )

    def test_no_gradient_has_no_cosine(self):
        rng = np.random.default_rng(1)
        self.assertIsNone(interval(cosine(draw(rng, np.zeros((8, 5)), 4, 0), draw(rng, np.ones((8, 5)), 4, 1), 1)))
