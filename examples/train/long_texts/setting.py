"""What a user chooses, and the job that the training and the tests share."""

import dataclasses
import functools
import pathlib

import chunks
import reader
from transformers import AutoTokenizer

JOB = {
    "context": {"path": reader.__file__},
    "reward": {"path": reader.__file__, "name": "score"},
    "agent": {"max_tokens": reader.TOKENS, "max_fold_failures": 1},
    "python": {"workers": 1},
    # The limit cuts nearly all notes and answers, on purpose.
    "warnings": {"reply-cut": "ignore", "fold-cut": "ignore"},
}


@dataclasses.dataclass(frozen=True)
class Setting:
    """`main.py --help` describes the fields."""

    data: pathlib.Path
    out: pathlib.Path
    focus: str
    model: str
    device: str
    seed: int
    credit: str
    steps: int
    groups: int
    size: int
    lr: float
    book: str
    texts: dict[int, int]


@functools.cache
def token_counter(model: str) -> chunks.Size:
    encode = AutoTokenizer.from_pretrained(model).backend_tokenizer.encode
    return functools.cache(lambda text: len(encode(f" {text}", add_special_tokens=False)))
