"""Measures eight rollouts of the gallery's MemAgent over one long document, against a fake server.

    python bench/folds/document.py [--only memory growth trainer]

It fails if the job takes more than 600 MB, or if ten times the chunks cost more than 12 times as much
with the default `output`. It needs Linux, the program in $FOCUS or on the path, 6 GB of disk, and TRL for `trainer`.
"""

import argparse
import contextlib
import json
import os
import pathlib
import random
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import NamedTuple

MOST_MB = 600
MOST_GROWTH = 12
CHUNK_CHARS = 20_000
FOCUS = os.environ.get("FOCUS", "focus")
TOKENIZER = "HuggingFaceTB/SmolLM2-135M-Instruct"
REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
GALLERY = REPOSITORY / "examples/methods"
WORDS = ["the", "ferry", "has", "two", "decks", "and", "a", "red", "funnel", "it", "crossed", "bay", "since", "1931"]


class Cost(NamedTuple):
    cpu_s: float
    disk_mb: float
    memory_mb: float


def task(chunks: int) -> dict[str, str]:
    size = chunks * CHUNK_CHARS
    document = " ".join(random.Random(1).choices(WORDS, k=size // 2))[:size]
    return {"prompt": "Where was the builder of the Heron born?", "answer": "Tarn", "document": document}


def megabytes(folder: pathlib.Path) -> float:
    return sum(file.stat().st_size for file in folder.rglob("*") if file.is_file()) / 1e6


def check_folds(folder: pathlib.Path, chunks: int) -> None:
    shards = [shard for file in folder.rglob("manifest.json") for shard in json.loads(file.read_text())["shards"]]
    folds = sum(shard.get("kinds", {}).get("fold", 0) for shard in shards)
    if folds != 8 * chunks:
        sys.exit(f"the rollouts have not read each chunk: they have {folds} folds")


@contextlib.contextmanager
def fake_policy() -> Iterator[str]:
    command = [FOCUS, "fake-server", "--tokenizer", TOKENIZER, "--reply", "steady:50"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout
        try:
            yield json.dumps({"kind": "server", "url": server.stdout.readline().strip(), "tokenizer": TOKENIZER})
        finally:
            server.terminate()


def job(chunks: int, mode: str) -> Cost:
    """The CPU time includes the Python workers. The memory is the peak of the largest process."""
    with tempfile.TemporaryDirectory() as name, fake_policy() as policy:
        folder = pathlib.Path(name)
        (folder / "tasks.jsonl").write_text(json.dumps(task(chunks)))
        command = [FOCUS, "run", str(GALLERY / "memagent.yaml"), "--quiet", "--set", f"policy={policy}"]
        command += ["--out", str(folder / "run"), "--set", f"tasks.path={folder / 'tasks.jsonl'}"]
        command += ["--set", f"context.args.chunk_chars={CHUNK_CHARS}"]
        command += ["--set", "output.large_columns=repeat"] if mode == "repeat" else []
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            _, status, usage = os.wait4(process.pid, 0)
        if status:
            sys.exit("the job has failed")
        check_folds(folder, chunks)
        return Cost(usage.ru_utime + usage.ru_stime, megabytes(folder / "run"), usage.ru_maxrss * 1024 / 1e6)


def step(chunks: int) -> Cost:
    """One step with the embedded model, and the start and the end of its job. The memory is that of this process."""
    import torch
    from datasets import Dataset
    from focus_rollouts.plugins.trl import FocusTrainer
    from trl import GRPOConfig

    def cpu() -> float:
        return time.process_time() + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    def reward(completion: str) -> float:
        return len(completion) % 2

    torch.set_num_threads(1)
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        # The model sees only the start of each chunk. Otherwise its own time would hide that of the rows.
        manager = folder / "memagent.py"
        manager.write_text((GALLERY / "memagent.py").read_text().replace("\n{chunk}\n", "\n{chunk:.20}\n"))
        args = GRPOConfig(
            str(folder / "out"),
            use_cpu=True,
            bf16=False,
            gradient_checkpointing=False,
            max_steps=1,
            num_generations=8,
            per_device_train_batch_size=8,
            max_completion_length=4,
            report_to="none",
            disable_tqdm=True,
            save_strategy="no",
        )
        trainer = FocusTrainer(
            str(REPOSITORY / "policy/tinylm/model"),
            # With reward_funcs, the manager would not get the column `document`.
            job={"reward": reward, "tasks": {"columns": {"prompt": "prompt"}}},
            args=args,
            train_dataset=Dataset.from_list([task(chunks)]),
            context={"path": str(manager), "args": {"memory_tokens": 4}},
        )
        began = cpu()
        trainer.train()
        check_folds(folder, chunks)
        return Cost(cpu() - began, megabytes(folder / "out"), resource.getrusage(resource.RUSAGE_SELF)[2] * 1024 / 1e6)


def shown(what: str, chunks: int, mode: str) -> Cost:
    cost = step(chunks) if what == "trainer" else job(chunks, mode)
    figures = f"{cost.cpu_s:.1f} CPU s, {cost.disk_mb:.1f} MB of disk, {cost.memory_mb:.0f} MB of memory"
    print(f"{what}: {chunks} chunks, {mode}: {figures}", flush=True)
    return cost


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parts = ["memory", "growth", "trainer"]
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    parser.add_argument("--chunks", type=int, default=18, help="of the short document, for growth and trainer")
    options = parser.parse_args()
    missed = []
    for what in options.only:
        if what == "memory":
            peaks = [shown(what, 175, mode).memory_mb for mode in ("once", "repeat")]
            missed += [what] if max(peaks) > MOST_MB else []
            continue
        if what == "trainer":
            step(1)  # the first step loads libraries
        short, long = (shown(what, chunks, "once") for chunks in (options.chunks, 10 * options.chunks))
        cpu, disk = long.cpu_s / short.cpu_s, long.disk_mb / short.disk_mb
        print(f"{what}: ten times the chunks take {cpu:.1f} times the CPU time and {disk:.1f} times the disk")
        missed += [what] if max(cpu, disk) > MOST_GROWTH else []
    if missed:
        sys.exit(f"above the limit: {', '.join(missed)}")


if __name__ == "__main__":
    main()
