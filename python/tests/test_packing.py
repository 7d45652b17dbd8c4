import random
import unittest

from focus_rollouts import pack


def random_rows(seed, count=12, longest=10):
    """With two ids, rows repeat, branch, and begin with each other."""
    rng = random.Random(seed)
    return [
        {
            "token_ids": rng.choices((3, 259), k=n + 1),
            "loss_mask": [0, *rng.choices((0, 1), k=n)],
            "valid": rng.random() < 0.9,
            "anchor_logprobs": None,
            "logprobs": rng.choices((-1, -2), k=n + 1),
            "advantages": rng.choices((-1, 1), k=n + 1),
            "weights": rng.choices((0.5, 2), k=n + 1),
        }
        for n in rng.choices(range(longest), k=count)
    ]


class Packing(unittest.TestCase):
    def test_each_trained_token_is_one_term_that_sees_its_prefix(self):
        for seed in range(50):
            rows = random_rows(seed)
            want = [
                (
                    i,
                    tuple(row["token_ids"][:at]),
                    *(row[key][at] for key in ("token_ids", "logprobs", "advantages", "weights")),
                )
                for i, row in enumerate(rows)
                for at, trained in enumerate(row["loss_mask"])
                if trained and row["valid"]
            ]
            for limit in (None, 1, 7, 15):
                got = []
                for p in pack(rows, limit):
                    sees = p.mask()
                    self.assertEqual(p.positions.tolist(), (sees.sum(1) - 1).tolist())
                    self.assertEqual(
                        len({tuple(p.ids[line]) for line in sees}), len(p.ids), "a prefix is computed twice"
                    )
                    self.assertTrue(limit is None or len(p.ids) <= limit or sees[-1].all())
                    got += zip(
                        p.rows,
                        (tuple(p.ids[sees[at]]) for at in p.predictors),
                        p.targets,
                        p.old_logprobs,
                        p.advantages,
                        p.weights,
                    )
                self.assertCountEqual(got, want, (seed, limit))

    def test_rows_are_split_only_if_they_do_not_fit(self):
        [whole] = pack(random_rows(1))
        self.assertEqual([len(pack(random_rows(1), len(whole.ids) - less)) for less in (0, 1)], [1, 2])

    def test_nothing_to_train(self):
        self.assertEqual(pack([row | {"advantages": None} for row in random_rows(1)]), [])

    def test_mistakes(self):
        with self.assertRaisesRegex(ValueError, "max_tokens is 0"):
            pack([], 0)
        with self.assertRaisesRegex(TypeError, "list of training sequences, but got an entry of type str"):
            pack(random_rows(1)[0])
        with self.assertRaisesRegex(ValueError, "sequence 0 trains its first token"):
            pack([random_rows(1)[0] | {"loss_mask": [1], "valid": 1}])
