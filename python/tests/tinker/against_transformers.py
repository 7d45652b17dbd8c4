"""Compares a training on SkyRL's server with transformers: against_transformers.py NOTES FOLDER

NOTES are those of crashing.py, and FOLDER is the one that skyrl.sh has made. It needs torch and peft, and not the SDK.
"""

import collections
import functools
import json
import pathlib
import sys
import tarfile
import tempfile

import torch
from peft import LoraConfig, PeftModel
from transformers import AutoModelForCausalLM

MAX_LOGPROB_GAP = 2e-4
MAX_NORM_GAP = 0.01


@functools.cache
def model_of(folder, version):
    """Loads the adapter that the server has saved as tinker://MODEL/…/NAME."""
    model, *_, name = version.removeprefix("tinker://").split("/")
    archive = pathlib.Path(folder, "checkpoints", model, "sampler_weights", f"{name}.tar.gz")
    with tarfile.open(archive) as file, tempfile.TemporaryDirectory() as adapter:
        file.extractall(adapter, filter="data")
        saved = json.loads(pathlib.Path(adapter, "adapter_config.json").read_text())
        # The server's file names no modules, so PEFT would silently load only q_proj and v_proj.
        config = LoraConfig(r=saved["r"], lora_alpha=saved["lora_alpha"], target_modules="all-linear")
        base = AutoModelForCausalLM.from_pretrained(pathlib.Path(folder, "tinylm"), dtype=torch.float32)
        return PeftModel.from_pretrained(base, adapter, config=config, is_trainable=True).eval()


def logprobs(model, row):
    """Returns one value for each token, and 0 for the first."""
    ids = torch.tensor(row["token_ids"])
    rest = model(ids[None]).logits[0, :-1].log_softmax(-1).gather(1, ids[1:, None])[:, 0]
    return torch.cat([torch.zeros(1), rest])


def sampled_by_version(row):
    """Returns the positions of the tokens that each version has sampled."""
    positions = collections.defaultdict(list)
    ends = [*row["span_start"][1:], len(row["token_ids"])]
    for start, end, version in zip(row["span_start"], ends, row["span_version"], strict=True):
        positions[version] += [at for at in range(start, end) if row["sampled_mask"][at]]
    return {version: found for version, found in positions.items() if found}


@torch.no_grad()
def gap(model, row, positions):
    return float((logprobs(model, row) - torch.tensor(row["logprobs"]))[positions].abs().max())


def check_logprobs(folder, rows, first):
    """Yields a sentence and a verdict for the first weights, the later ones, and a control."""
    parts = [(row, version, positions) for row in rows for version, positions in sampled_by_version(row).items()]
    before = [part for part in parts if part[1].endswith("/step-0")]
    after = [part for part in parts if not part[1].endswith("/step-0")]
    for when, chosen in ("before", before), ("after", after):
        largest = max(gap(model_of(folder, version), row, positions) for row, version, positions in chosen)
        folds = sum(row["kind"] == "fold" for row, _, _ in chosen)
        shared = sum(not {0, 1}.issuperset(row["weights"]) for row, _, _ in chosen)
        yield f"{when} an update: {len(chosen)} sequences, {folds} of folds, {shared} of trees", folds and shared
        yield f"{when} an update: logprobs differ by at most {largest:.1e}", largest <= MAX_LOGPROB_GAP
    control = max(gap(model_of(folder, first), row, positions) for row, _, positions in after)
    yield f"control: the first weights differ from the later logprobs by {control:.1e}", control > 100 * MAX_LOGPROB_GAP


def gradient_norm(model, rows):
    for row in rows:
        factors = torch.tensor([row["advantages"], row["weights"], row["loss_mask"]]).prod(0)
        (-(factors * logprobs(model, row)).sum()).backward()
    return float(torch.cat([one.grad.flatten() for one in model.parameters() if one.grad is not None]).norm())


def same_weights(one, other):
    return all(torch.equal(a, b) for a, b in zip(one.parameters(), other.parameters(), strict=True))


def verdicts(notes, folder):
    calls = collections.defaultdict(list)
    for note in map(json.loads, pathlib.Path(notes).read_text().splitlines()):
        calls[note["call"]].append(note)
    versions = [note["path"] for note in calls["save_weights_for_sampler"]]
    yield from check_logprobs(folder, [row for batch in calls["batch"] for row in batch["rows"]], versions[0])

    theirs = calls["optim_step"][0]["metrics"]["skyrl.ai/grad_norm"]
    plain = gradient_norm(model_of(folder, versions[0]), calls["batch"][0]["rows"])
    yield (
        f"the first gradient has the norm {theirs:.4f}, and {plain:.4f} from the rows",
        (plain > 0 and abs(theirs / plain - 1) <= MAX_NORM_GAP),
    )

    saved, loaded = (model_of(folder, version) for version in versions if version.endswith("/step-1"))
    yield "after the crash, the training has the weights of step 1", same_weights(saved, loaded)


if __name__ == "__main__":
    results = list(verdicts(*sys.argv[1:]))
    for text, holds in results:
        print(text if holds else f"WRONG: {text}")
    sys.exit(not all(holds for _, holds in results))
