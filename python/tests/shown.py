"""Pictures for the tests, and a fake server that takes them."""

import contextlib
import io
import subprocess

import numpy
from focus_rollouts import _program
from PIL import Image


def noise(seed, width=96, height=64):
    """Returns a picture. The fake server and the tiny Qwen3-VL give it one token for each 32 × 32 pixels."""
    return Image.fromarray(numpy.random.default_rng(seed).integers(0, 256, (height, width, 3), numpy.uint8))


def file_of(image, kind="PNG", **options):
    file = io.BytesIO()
    image.save(file, kind, **options)
    return file.getvalue()


def pixels(images):
    """Returns what can be compared."""
    return [(image.mode, image.size, image.tobytes()) for image in images]


@contextlib.contextmanager
def server(model):
    """Yields its URL."""
    command = [
        _program.find(None),
        "fake-server",
        f"--tokenizer={model}",
        f"--model={model}",
        "--reply=chain:4",
        "--generate=ids",
    ]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline().strip()
        finally:
            process.terminate()
