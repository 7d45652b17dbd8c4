"""How the numbers that an estimator returns for a rollout reach its segments; see docs/reference/trees.md."""

import types
from importlib import import_module

from focus_worker.methods.dialogue import BadValue
from played import Played

# The first turn has segments of 2, 3 and 1 tokens. The second turn has one of 2 tokens.
SHAPE = [[2, 3, 1], [2]]


class CreditNumbers(Played):
    def setUp(self) -> None:
        super().setUp()
        self.provide_package()
        module = types.ModuleType("estimator")
        module.advantages = lambda rollouts: []
        self.adapter = import_module("focus_worker.methods.credit").Adapter(
            module, {"path": "estimator.py", "name": "advantages"}
        )

    def test_each_segment_gets_its_own_numbers(self) -> None:
        for name, entry, want in (
            ("the rollout", 5, {"all": 5}),
            ("not trained", None, {"all": None}),
            ("each turn", [5, None], {"each": [5, 5, 5, None]}),
            ("each segment", [[1, None, 3], [4]], {"each": [1, None, 3, 4]}),
            (
                "each token",
                [[1, 2, 3, 4, 5, 6], [7, 8]],
                {"each": [0, 0, 0, 0], "tokens": {"0": [1, 2], "1": [3, 4, 5], "2": [6], "3": [7, 8]}},
            ),
            ("the tokens of one segment", [[1, [2, 3, 4], 5], 6], {"each": [1, 0, 5, 6], "tokens": {"1": [2, 3, 4]}}),
        ):
            with self.subTest(name):
                self.assertEqual(self.adapter.of_rollout(entry, SHAPE, "rollouts[0]"), want)

    def test_a_list_that_fits_nothing_is_refused(self) -> None:
        for entry, message in (
            ([1], "a list of 1 for the 2 turns"),
            ([[1, 2, 3, 4], 5], "a list of 4 for the 3 segments"),
            ([[1, [2, 3], 4], 5], "a list of 2 for the 3 tokens"),
            ([1, [2, None]], "None for a token"),
        ):
            with self.subTest(entry), self.assertRaisesRegex(BadValue, message):
                self.adapter.of_rollout(entry, SHAPE, "rollouts[0]")
