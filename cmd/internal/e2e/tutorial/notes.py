"""Checks that the trained tokens of each fold are the notes that the model reads after it: notes.py RUN MODEL"""

import itertools
import sys

from focus_rollouts import Run, trainable, weighted
from tokenizers import Tokenizer

PREFACE_END = "what they say is done.\n\n"
END = "<|im_end|>"


def main(run: str, model: str) -> None:
    tokenizer = Tokenizer.from_file(f"{model}/tokenizer.json")
    trained = 0
    for fold, after in itertools.pairwise(Run(run).rows()):
        if fold["kind"] != "fold" or not trainable(fold) or after["rollout_id"] != fold["rollout_id"]:
            continue
        ids = list(itertools.compress(fold["token_ids"], weighted(fold)))
        written = tokenizer.decode(ids, skip_special_tokens=False)
        # A group with zero variance trains nothing. A manager gets a reply without its tool calls and other tags.
        if not ids or "<" in written.removesuffix(END):
            continue
        prompt = tokenizer.decode(after["token_ids"], skip_special_tokens=False)
        read = prompt.partition(PREFACE_END)[2].partition(END)[0]
        if written.removesuffix(END).strip() != read.strip():
            sys.exit(f"rollout {fold['rollout_id']} trains {written!r}, but its notes are {read!r}")
        trained += 1
    print(trained, "folds have trained notes")
    if trained < 32:
        sys.exit("that is less than one batch")


if __name__ == "__main__":
    main(*sys.argv[1:])
