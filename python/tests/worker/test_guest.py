"""When the answers of objects leave the caller's process."""

import asyncio
import os
import unittest
import unittest.mock

from focus_worker.guest import Guest
from focus_worker.runtime.calls import Call


class Answers(unittest.TestCase):
    def test_no_answer_waits_for_a_step_or_a_reward(self) -> None:
        source, sink = os.pipe()
        self.addCleanup(os.close, source)
        self.addCleanup(os.close, sink)
        loop = asyncio.new_event_loop()
        self.addCleanup(loop.close)
        self.addCleanup(setattr, Call, "guard", Call.guard)
        guest = Guest(sink, {}, loop, interrupt=print, check=lambda: None)
        held = {}

        def start(frame) -> None:
            held[frame["op"]] = list(guest.unsent)
            guest.write(str(frame["id"]))

        with unittest.mock.patch.object(guest, "start", start):
            guest.feed(b'{"id": 1, "op": "forget"}\n{"id": 2, "op": "step"}\n{"id": 3, "op": "score"}\n')
        self.assertEqual(held, {"forget": [], "step": [], "score": []})
        self.assertEqual(os.read(source, 100).split(), [b"1", b"2", b"3"])
