"""Pictures for the tests, and a fake server that takes them."""

import contextlib
import io
import json
import shutil
import subprocess

import numpy
import runs
from focus_rollouts._running import _program
from PIL import Image

MARKS = ["<|vision_start|>", "<|vision_end|>", "<|image_pad|>", "<|video_pad|>"]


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


def tokenizer(parent):
    """Returns a folder with the embedded model, with Qwen's tokens for pictures."""
    folder = shutil.copytree(
        runs.REPOSITORY / "policy/tinylm/model",
        parent / "model",
        ignore=shutil.ignore_patterns("*.safetensors", "config.json"),
    )
    tokenizer = json.loads((folder / "tokenizer.json").read_bytes())
    last = max(*tokenizer["model"]["vocab"].values(), *(token["id"] for token in tokenizer["added_tokens"]))
    tokenizer["added_tokens"] += [
        {"id": number, "content": token, "special": True} for number, token in enumerate(MARKS, last + 1)
    ]
    (folder / "tokenizer.json").write_text(json.dumps(tokenizer))
    (folder / "chat_template.jinja").write_text(
        "{% for m in messages %}<|im_start|>{{ m.role }}\n{% if m.content is string %}{{ m.content }}{% else %}{% for part in m.content %}"
        "{{ part.text if part.type == 'text' else '<|vision_start|><|image_pad|><|vision_end|>' }}{% endfor %}{% endif %}<|im_end|>\n{% endfor %}"
        "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
    )
    return folder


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
