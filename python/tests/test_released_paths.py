"""The private paths that releases have exposed. Release 0.7.0 wrote the pickle, with released/write.py."""

import json
import lzma
import pathlib
import pickle
import subprocess
import sys
import unittest

import focus_rollouts
from focus_rollouts import JobError, NoTasksLeft, info, pictures
from PIL import Image
from runs import REPOSITORY
from shown import pixels

PICKLE = lzma.decompress((REPOSITORY / "python/tests/released/0.7.0.pickle.xz").read_bytes())
LARGE = pathlib.Path("cmd/testdata/released/0.7.0/large-column")
# A worker does not run the package's __init__.py before it needs a name from it.
IN_WORKER = """
import pickle, sys
from focus_worker.boundary.provided import offer
offer({"focus_rollouts.__init__": ""})
pickle.load(sys.stdin.buffer)
"""


class PickleTest(unittest.TestCase):
    def setUp(self) -> None:
        self.objects = pickle.loads(PICKLE)

    def test_a_batch_has_its_large_columns(self) -> None:
        task = json.loads((REPOSITORY / LARGE / "documents.jsonl").read_text().splitlines()[0])
        documents = {info(row)["task"]["meta"]["document"] for row in self.objects["batch"].rows()}
        self.assertEqual(documents, {task["document"]})

    def test_a_run_has_its_folder(self) -> None:
        self.assertEqual(self.objects["run"].path, LARGE / "run")

    def test_a_row_and_a_pack_have_their_pictures(self) -> None:
        files = [REPOSITORY / f"dataset/testdata/pictures/{name}.png" for name in ("red", "blue")]
        want = pixels(Image.open(file).convert("RGB") for file in files)
        self.assertEqual(pixels(pictures(self.objects["row with pictures"])), want)
        self.assertEqual(pixels(pictures({"pictures": self.objects["pack"].pictures})), want)

    def test_experts_keep_their_values(self) -> None:
        self.assertEqual(self.objects["experts"].tolist(), [[[3, 5]], [[0, 7]]])

    def test_errors_have_todays_classes(self) -> None:
        failed, done, bad_task = self.objects["errors"]
        self.assertEqual([type(failed), type(done)], [JobError, NoTasksLeft])
        self.assertIsInstance(bad_task, JobError)
        self.assertIsInstance(bad_task, TypeError)

    def test_functions_are_todays(self) -> None:
        self.assertEqual(self.objects["functions"], [focus_rollouts.check_logprobs, pictures, focus_rollouts.play])

    def test_a_worker_reads_it_too(self) -> None:
        subprocess.run([sys.executable, "-c", IN_WORKER], input=PICKLE, cwd=REPOSITORY / "python", check=True)
