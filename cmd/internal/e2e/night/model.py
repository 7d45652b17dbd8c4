"""The model and the tasks of the night. Each logprob shows which weights gave it, and each reward which task it is for."""

import json
import random
import re
import struct
from pathlib import Path

import tokens

FIRST_WEIGHTS = 0
PARCEL = "Here is the parcel."
TOOL_LIMIT = 4  # seconds


def save(folder: Path, weights: int) -> None:
    """Writes a checkpoint, whose only tensor holds the number of the weights."""
    header = json.dumps({"number": {"dtype": "I64", "shape": [1], "data_offsets": [0, 8]}}).encode()
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "config.json").write_text('{"model_type": "night"}')
    (folder / "model.safetensors").write_bytes(struct.pack("<Q", len(header)) + header + struct.pack("<q", weights))


def load(folder: Path) -> int:
    return int(struct.unpack("<q", (folder / "model.safetensors").read_bytes()[-8:])[0])


def logprobs(ids: list[int], weights: int) -> list[float]:
    """Returns numbers that depend on the weights and on the whole prefix, and are exact in float32."""
    return [-(1 + hash((prefix, weights)) % 8191) / 4096 for prefix in tokens.hashes(ids)]


def say(prompt: str, seed: int) -> str:
    """Fetches the parcel, and then says whether it came. The last number makes the rewards of a group differ."""
    draw = random.Random(f"{seed} {prompt}")
    if "Fetch parcel" not in prompt:  # a probe of focus
        return f"{draw.randrange(10**8):08}{tokens.END}"
    if prompt.count(tokens.REPLY) == 1:
        call: str = tokens.call("fetch", f'{{"ticket": "t{draw.randrange(10**12)}"}}')
        return f"{call}{tokens.END}"
    return f"{'got' if PARCEL in prompt else 'lost'} {draw.randrange(4096)}{tokens.END}"


def task_of(text: str) -> int:
    return int(re.findall(r"Fetch parcel (\d+)", text)[0])
