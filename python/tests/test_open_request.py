"""A manager of the package keeps the user's open request, also where a subclass edits its result."""

import json
import unittest
from typing import Any

from focus_rollouts import Summarize, play
from focus_rollouts.context import Compaction, Turns

REQUEST = "Now cancel order 4711."


class Desk:
    def reset(self, **row: object) -> None:
        self.later = [REQUEST, ""]

    def lookup(self, order: int) -> str:
        """Looks up an order."""
        return f"Order {order} has shipped."

    def step(self, reply: str) -> tuple[str, float, bool]:
        return self.later.pop(0), 0.0, not self.later


class Reminding(Summarize):
    async def compact(self, c: Compaction) -> Any:
        result = await super().compact(c)
        return [*result.messages, {"role": "user", "content": "Be brief."}]


class OpenRequest(unittest.TestCase):
    def test_a_request_outlasts_several_folds(self) -> None:
        lookup = {"name": "lookup", "arguments": {"order": 1}}
        script = ["It has shipped.", "Notes.", lookup, "Notes.", lookup, "Notes.", "Done."]
        for kind in Summarize, Reminding:
            for in_place in False, True:
                run = play(
                    env=Desk,
                    tasks=[{"prompt": "Where is order 1?"}],
                    context=kind(trigger=Turns(1), in_place=in_place),
                    policy={"kind": "scripted", "path": script},
                    search={"size": 1},
                    agent={"max_steps": 10},
                    quiet=True,
                )
                self.assertEqual(next(run.episodes()).folds, 3)
                last = [row for row in run.rows() if row["kind"] == "task"][-1]
                shown = [message.get("content") for message in json.loads(last["messages"])]
                self.assertEqual(shown.count(REQUEST), 1, (kind, in_place))
