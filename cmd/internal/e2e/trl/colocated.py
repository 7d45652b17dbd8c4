"""Trains with a real colocated vLLM on the CPU, and compares the logprobs of its rows with transformers.

    python cmd/internal/e2e/trl/colocated.py FOLDER

vLLM refuses the sleep mode on a CPU. So it starts without it, and this file destroys its weights whenever it is put to sleep.
"""

import pathlib
import sys
from typing import Any
from unittest import mock

import torch
from datasets import Dataset
from focus_rollouts import Run, trainable
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import MODEL, TASKS
from test_trl_plugin import load, log_ratios
from test_trl_sampler import examine
from trl import GRPOConfig
from vllm import LLM


def keep_unpacked(layer: Any, **_: Any) -> None:
    """On a CPU, vLLM replaces each weight by a packed copy, into which TRL cannot load."""
    layer.cpu_linear = torch.nn.functional.linear


class Forgetful(LLM):  # type: ignore[misc, unused-ignore]
    def __init__(self, **given: Any) -> None:
        # The patch stays, because each transfer of weights packs them again.
        mock.patch("vllm.model_executor.layers.utils.dispatch_cpu_unquantized_gemm", keep_unpacked).start()
        super().__init__(**given | {"enable_sleep_mode": False, "enforce_eager": True, "dtype": "float32"})

    def sleep(self, level: int) -> None:
        super().sleep(level)
        for weight in self.llm_engine.model_executor.driver_worker.model_runner.model.parameters():
            weight.data.zero_()


def worst(model: Any, run: pathlib.Path, version: int) -> float:
    rows = [row for row in Run(run, verify=True).rows() if trainable(row) and str(version) in row["span_version"]]
    return max(float(log_ratios(model, row).abs().max()) for row in rows)


def main(out: pathlib.Path) -> None:
    out.mkdir()
    (out / "reward.py").write_text("def compute_score(solution_str):\n    return len(solution_str) % 5 / 4\n")
    (out / "job.yaml").write_text("{name: colocated, reward: reward.py, agent: {stop: [name]}}")
    args = GRPOConfig(
        str(out),
        use_cpu=True,
        bf16=False,
        report_to="none",
        disable_tqdm=True,
        max_steps=2,
        save_steps=1,
        eval_strategy="steps",
        eval_steps=1,
        num_generations=4,
        max_completion_length=12,
        learning_rate=1e-3,
        temperature=0.8,
        use_vllm=True,
        vllm_enable_sleep_mode=True,
    )
    tasks = Dataset.from_list(TASKS)
    # Otherwise vLLM opens a store that listens on all interfaces.
    torch.distributed.init_process_group("gloo", f"file://{out}/ranks", rank=0, world_size=1)
    with mock.patch("trl.generation.vllm_generation.LLM", Forgetful):
        trainer = FocusTrainer(load(), job=out / "job.yaml", args=args, train_dataset=tasks, eval_dataset=tasks)
    trainer.train()
    assert trainer.vllm_generation.llm.llm_engine.is_sleeping()
    models = [load(MODEL), load(out / "checkpoint-1"), load(out / "checkpoint-2")]
    for run, version in ("train-1", 0), ("train-1", 1), ("eval-1", 1), ("eval-1", 2):
        with torch.no_grad():
            own, other = (worst(models[at], out / "focus" / run, version) for at in (version, version - 1))
        print(
            f"{run}, weights {version}: the logprobs differ by {own:.1e}, and by {other:.1e} from those of other weights"
        )
        assert own < 2e-4 and other > 1e-2
    print(*examine(trainer), sep="\n")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
