"""Reads outlines that are written by hand, by the comments of internal/turn/outline. It needs no job."""

import base64
import struct
import unittest

from focus_rollouts._episodes import Json, from_sample
from focus_rollouts.scoring import Turn


def sampled(*logprobs: float, **more: int) -> Json:
    packed = base64.b64encode(struct.pack(f"<{len(logprobs)}f", *logprobs)).decode()
    return {"tokens": len(logprobs), "logprobs": packed, **more}


def turn_of(content: str, segments: list[Json]) -> Turn:
    messages = [{"role": "user", "content": "Say."}, {"role": "assistant", "content": content}]
    outline = {
        "messages": [{"message": message} for message in messages],
        "prompt": 1,
        "answer": 1,
        "turns": [{"at": 1, "segments": segments}],
    }
    sample = {"episode": {"outline": outline, "stop": "answered"}, "row": {}, "truth": None}
    return from_sample(sample, None).turns[0]


class Segments(unittest.TestCase):
    def test_a_turn_is_the_sum_of_its_segments(self) -> None:
        segments = [sampled(-1, -2, characters=2), sampled(-3, -4, -5, characters=3), sampled(-6, characters=1)]
        turn = turn_of("éabcde", segments)
        self.assertEqual(turn.tokens, 6)
        self.assertEqual(turn.logprobs, [-1, -2, -3, -4, -5, -6])
        self.assertEqual([(s.text, s.tokens) for s in turn.segments], [("éa", 2), ("bcd", 3), ("e", 1)])

    def test_the_only_segment_has_the_whole_text(self) -> None:
        turn = turn_of("abc", [sampled(-1, -2)])
        self.assertEqual([(s.text, s.tokens) for s in turn.segments], [("abc", 2)])

    def test_one_segment_without_logprobs_leaves_the_turn_without_them(self) -> None:
        turn = turn_of("abc", [sampled(-1, characters=1), {"tokens": 2, "characters": 2, "no_logprobs": True}])
        self.assertEqual(turn.tokens, 3)
        self.assertIsNone(turn.logprobs)
