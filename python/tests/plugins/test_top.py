"""The conversions of top logprobs, at the places that a whole training rarely has."""

import math
import unittest

import numpy as np
from focus_rollouts import Sets
from focus_rollouts._rows import _top


def top_of(*rows):
    """Each row has the probability of each listed id."""
    top = _top.unsampled(len(rows), 3)
    for place, row in enumerate(rows):
        top.ids[place, : len(row)] = list(row)
        top.logprobs[place, : len(row)] = np.log(list(row.values()))
    return top


def sets_of(*rows):
    return Sets(np.array([one for row in rows for one in row], np.int32), np.cumsum([0, *map(len, rows)]))


class TopTest(unittest.TestCase):
    def test_a_member_of_a_mask_beyond_k_ties_with_the_last(self):
        top = top_of({7: 0.4, 0: 0.2, 9: 0.2}, {}, {5: 0.75, 2: 0.25})
        got = _top.of_members(top, sets_of([0, 3, 7, 9], [], [2, 5]))
        np.testing.assert_allclose(np.exp(got), [0.2, 0.2, 0.4, 0.2, 0.25, 0.75], rtol=1e-6)
        with self.assertRaisesRegex(ValueError, "lack a token of its sampling mask"):
            _top.of_members(top, sets_of([7], [], [2, 5, 6]))

    def test_verl_gets_distinct_ids_and_knows_which_rows_are_whole(self):
        got = _top.for_verl(top_of({7: 0.4, 0: 0.3, 9: 0.2}, {}, {1: 1.0}, {8: 0.5, 0: 0.5}))
        self.assertEqual(got["response_topk_ids"].tolist(), [[7, 0, 9], [0, 1, 2], [1, 0, 2], [8, 0, 1]])
        self.assertEqual(got["response_support_complete"].tolist(), [False, True, True, True])
        np.testing.assert_allclose(got["response_topk_log_probs"][1:3], [[-math.log(3)] * 3, [0, -np.inf, -np.inf]])
