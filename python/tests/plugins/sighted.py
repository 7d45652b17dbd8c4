"""What the tests of the plug-ins with pictures share. The tiny Qwen3-VL is trained, and a fake server samples."""

import functools
import json
import pathlib
import runpy
import sys
from unittest import mock

import runs
import shown
import torch
from focus_rollouts import pictures, trainable
from plugged import PluginTest
from shown import file_of, noise, pixels
from transformers import AutoProcessor

# All but the last have one size.
IMAGES = [noise(0), noise(1), noise(2), noise(3), noise(4, 64, 160)]
QUESTION = "What is this?"
ENVIRONMENT = """
import pathlib, zlib

class Look:
    def reset(self, data_source):
        if data_source == "broken":
            raise ValueError("this task breaks the environment")
        self.replies = []

    def step(self, reply):
        self.replies.append(reply)
        number = zlib.crc32("".join(self.replies).encode())
        if len(self.replies) == 1:
            return ["And this?", pathlib.Path(__file__).with_name(f"{2 + number % 3}.png").read_bytes()], 0.0, False
        return "Thanks.", number % 5 / 4, True
"""


@functools.cache
def model():
    """Returns the folder of the tiny Qwen3-VL."""
    folder = str(pathlib.Path(runs.TEMP.name, "tiny-vl"))
    with mock.patch.object(sys, "argv", ["", folder]), mock.patch("sys.stdout"):
        runpy.run_path(str(runs.REPOSITORY / "examples/pictures/tiny_model.py"), run_name="__main__")
    return folder


class SightedTest(PluginTest):
    """A task has IMAGES[0] or IMAGES[1]. After the first reply, the environment shows one of the others."""

    def setUp(self):
        super().setUp()
        for number, image in enumerate(IMAGES):
            (self.dir / f"{number}.png").write_bytes(file_of(image))
        (self.dir / "look.py").write_text(ENVIRONMENT)
        job = {
            "name": "sighted",
            "seed": 1,
            "env": "look.py",
            "python": {"workers": 1},
            "agent": {"max_tokens": 6},
            "run": {"retries": -1},
        }
        self.job.write_text(json.dumps(job))
        self.url = self.enterContext(shown.server(model()))
        self.processor = AutoProcessor.from_pretrained(model())

    def tensors(self, numbers):
        return dict(self.processor.image_processor([IMAGES[n] for n in numbers], return_tensors="pt"))

    def seen(self):
        """Returns the trainable rows, each with what transformers needs for it. The tensors come from IMAGES, and not from focus."""
        found = []
        for row in filter(trainable, self.rows()):
            numbers = [pixels(IMAGES).index(one) for one in pixels(pictures(row))]
            found.append((row, numbers, self.tensors(numbers)))
        self.assertEqual({numbers[0] for _, numbers, _ in found if len(numbers) == 2}, {0, 1})
        self.assertEqual({numbers[-1] for _, numbers, _ in found}, {2, 3, 4})
        return found

    def assert_pixels(self, got, want_of=lambda row, tensors: tensors):
        """got has the ids, the logprobs of the response and the tensors of each row that the trainer trains on.

        The fake server's logprobs depend on the pictures, so they tell rows with equal ids apart.
        """
        want = {
            (*row["token_ids"], *row["logprobs"][row["prompt_len"] :]): want_of(row, tensors)
            for row, _, tensors in self.seen()
        }
        got = {(*map(int, ids), *map(float, logprobs)): tensors for ids, logprobs, tensors in got}
        self.assertEqual(got.keys(), want.keys())
        for key, tensors in got.items():
            torch.testing.assert_close(tensors, want[key], atol=0, rtol=0)
