"""The scores of a script's reward functions, which the plug-in for TRL reads itself."""

import unittest

from focus_rollouts.plugins._trl.rewards import _numbers


class Texts(unittest.TestCase):
    def test_a_text_is_never_a_score(self):
        self.assertEqual(_numbers("sure", [1, {"score": 0.5}], 2), [1, 0.5])
        for scores in ["0.5", 1], [1, {"score": "9"}]:
            self.assertRaisesRegex(TypeError, "judge returned the text", _numbers, "judge", scores, 2)
