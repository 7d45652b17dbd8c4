"""The files that only the viewer needs never stop a training."""

import json
import pathlib
import tempfile
import unittest

from focus_rollouts.plugins._origins import Origins


class OriginsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_files_that_cannot_be_written(self) -> None:
        (self.dir / "origin.json").mkdir()
        (self.dir / "focus_run.json").mkdir()
        origins = Origins()
        self.assertEqual(origins.start(str(self.dir), 0, lambda: "job"), "job")
        origins.reach(1)
        origins.save(self.dir)

    def test_a_checkpoint_whose_file_is_no_object(self) -> None:
        (self.dir / "focus_run.json").write_text("[]")
        origins = Origins()
        origins.load(self.dir)
        origins.start(str(self.dir), 4, lambda: None)
        self.assertIsNone(json.loads((self.dir / "origin.json").read_text())["after"])
