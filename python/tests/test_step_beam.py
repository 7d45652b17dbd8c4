"""The beam of the gallery, on paths that end with a fold."""

import runpy
import unittest
from unittest import mock

import runs


class StepBeamTest(unittest.IsolatedAsyncioTestCase):
    async def test_the_best_reply_goes_on_although_folds_have_no_text(self):
        search = runpy.run_path(str(runs.REPOSITORY / "examples/methods/step_beam.py"))["search"]
        tree = mock.Mock()
        paths = [
            [mock.Mock(text=text), mock.Mock(text="", done=False, value=value)]
            for text, value in [("bad", 0), ("good", 1)]
        ]
        for reply, _ in paths:
            reply.parent = tree.root
        tree.expand = mock.AsyncMock(side_effect=[paths, []])
        await search(tree, keep=1, children=2)
        tree.expand.assert_awaited_with([paths[1][-1]] * 2, steps=1)
