"""How the input becomes frames."""

import unittest
from typing import Any

from focus_worker.wire import Wire


class Recorded(Wire):
    def __init__(self) -> None:
        super().__init__(sink=-1)
        self.frames: list[dict[str, Any]] = []

    def handle(self, frame: dict[str, Any]) -> None:
        self.frames.append(frame)


class Frames(unittest.TestCase):
    def test_each_line_is_a_frame_wherever_the_input_is_cut(self) -> None:
        lines = '{"id": 1} \n {"text": "é\u2028"}\r\n{"id": 3}\n'.encode()
        for cut in range(len(lines)):
            wire = Recorded()
            wire.feed(lines[:cut])
            wire.feed(lines[cut:])
            self.assertEqual(wire.frames, [{"id": 1}, {"text": "é\u2028"}, {"id": 3}], cut)

    def test_frames_before_a_broken_one_are_handled(self) -> None:
        """focus blames the oldest call without an answer for the end of a worker."""
        wire = Recorded()
        with self.assertRaises(UnicodeDecodeError):
            wire.feed(b'{"id": 1}\n{"text": "\xff"}\n')
        self.assertEqual(wire.frames, [{"id": 1}])
