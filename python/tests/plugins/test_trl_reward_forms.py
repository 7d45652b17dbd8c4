"""The scores of a script's reward functions, which the plug-in for TRL reads itself."""

import unittest
import warnings

from focus_rollouts.plugins._trl.rewards import _numbers


class Texts(unittest.TestCase):
    def test_a_text_keeps_its_number_and_is_named_once(self):
        with warnings.catch_warnings(record=True) as given:
            warnings.simplefilter("always")
            self.assertEqual(_numbers("sure", [1, {"score": 0.5}], 2), [1, 0.5])
            self.assertEqual(_numbers("judge", ["0.5", 1], 2), [0.5, 1])
            self.assertEqual(_numbers("judge", [{"score": "9"}], 1), [9])
        (warning,) = given
        self.assertRegex(str(warning.message), r"judge returned '0.5' .*\[value-converted\]")
