"""Measures memory with the routed experts of 48 layers, 8 for a token, in rows of 32,000 tokens. It needs Linux.

    python bench/loop/experts.py [vllm|sglang] [STEPS]

Each step delivers a batch of 16 rollouts, which all play at once. The exit code is 1 if memory grows with the steps.
"""

import json
import re
import shutil
import sys
import tempfile
from pathlib import Path

from focus_rollouts import Job, Run, arrays, pack
from rig import MODEL, fake_server, write_job

LAYERS, PER_TOKEN, GROUPS, SIZE = 48, 8, 2, 8


def peak(process: int | str | None = "self") -> int:
    """Returns the most megabytes that a process has had in memory."""
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{process}/status").read_text())[0]) * 1024 // 10**6


def measure(folder: Path, engine: str, steps: int) -> bool:
    model = shutil.copytree(MODEL, folder / "model", ignore=shutil.ignore_patterns("*.safetensors"))
    (model / "config.json").write_text(json.dumps({"num_hidden_layers": LAYERS, "num_experts_per_tok": PER_TOKEN}))
    settings = {"arrays": ["routed_experts"], "policy.tokenizer": model, "run.concurrency": GROUPS * SIZE}
    with fake_server(
        "--reply=steady:2000", f"--experts={LAYERS},{PER_TOKEN},128", *["--sglang"] * (engine == "sglang")
    ) as url:
        path = write_job(folder, [url], tasks=GROUPS * steps, size=SIZE, max_tokens=2000, reward="1")
        (folder / "tasks.jsonl").write_text(
            "".join(json.dumps({"prompt": f"{n} " + "7" * 29_990}) + "\n" for n in range(GROUPS * steps))
        )
        program, python, empty = [], [], peak()
        with Job(path, set=settings) as job:
            for _ in range(steps):
                batch = job.batch(GROUPS)
                shapes = {experts.shape for experts in batch.arrays("routed_experts")}
                size = sum(experts.nbytes for experts in batch.arrays("routed_experts")) // 10**6
                program.append(peak(job.pid))
                python.append(peak() - empty)
                del batch
    print(f"a batch has {size} MB of experts, in {GROUPS * SIZE} arrays of {shapes}")
    print(f"peak MB after each step: the program {program}; Python with batch.arrays {python} more than at its start")
    Path("/proc/self/clear_refs").write_text("5")  # the peak starts again
    empty = peak()
    for group in Run(folder / "run").groups():
        assert all(len(arrays(row)["routed_experts"]) == len(row["token_ids"]) - 1 for row in group)
        pack(group)
    print(f"Python with Run.groups and pack: {peak() - empty} more, with the file that it maps")
    return all(peaks[-1] < 1.25 * peaks[len(peaks) // 2 - 1] for peaks in (program, python))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        sys.exit(
            not measure(
                Path(temporary), sys.argv[1] if sys.argv[1:] else "vllm", int(sys.argv[2]) if sys.argv[2:] else 6
            )
        )
