"""A fake server with routed experts and sampling masks, and what it gives for each id and position."""

import contextlib
import json
import shutil
import subprocess

import numpy
import runs
from focus_rollouts._running import _program

LAYERS, PER_TOKEN = 3, 2
VLLM, SGLANG = ("--masks", "--generate=ids"), ("--sglang",)
_MODEL = runs.REPOSITORY / "policy/tinylm/model"
_TOKENIZER = json.loads((_MODEL / "tokenizer.json").read_bytes())
_IDS = 1 + max(*_TOKENIZER["model"]["vocab"].values(), *(token["id"] for token in _TOKENIZER["added_tokens"]))


@contextlib.contextmanager
def server(*flags, count=300):
    """Yields its URL."""
    command = [
        _program.find(None),
        "fake-server",
        f"--tokenizer={_MODEL}",
        "--reply=chain:8",
        f"--experts={LAYERS},{PER_TOKEN},{count}",
        *flags,
    ]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline().strip()
        finally:
            process.terminate()


def model(folder):
    """Returns a folder that tells the shape of the experts, which SGLang does not send."""
    made = shutil.copytree(_MODEL, folder / "moe", ignore=shutil.ignore_patterns("*.safetensors"))
    (made / "config.json").write_text(
        json.dumps(
            json.loads((made / "config.json").read_text())
            | {"num_hidden_layers": LAYERS, "num_experts_per_tok": PER_TOKEN}
        )
    )
    return str(made)


def experts(ids, positions=None, count=300):
    first = 31 * numpy.asarray(ids) + 7 * numpy.asarray(range(len(ids)) if positions is None else positions)
    return (first[:, None, None] + numpy.arange(LAYERS * PER_TOKEN).reshape(LAYERS, PER_TOKEN)) % count


def kept(token, position):
    return sorted((int(token) + k) % _IDS for k in range(position % 4 + 1))


def assert_experts(ids, got, count=300):
    """Compares the rows for all ids but the last. got may have one more."""
    assert len(got) - len(ids) in (-1, 0), (len(got), len(ids))
    numpy.testing.assert_array_equal(numpy.asarray(got)[: len(ids) - 1], experts(numpy.asarray(ids)[:-1], count=count))


def assert_sets(ids, trained, got):
    """trained and got have an entry for each of the last ids."""
    for at, (counts, one) in enumerate(zip(trained, got, strict=True), len(ids) - len(trained)):
        assert not counts or [int(i) for i in one] == kept(ids[at], at), (at, one)
