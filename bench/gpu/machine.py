"""Describes the machine: its GPU, its cores and the versions of its packages."""

import contextlib
import dataclasses
import importlib.metadata
import importlib.util
import os
import platform

from trial import Size

REQUIRED = ("torch", "transformers", "trl", "focus_rollouts")
PACKAGES = (
    "focus-rollouts",
    "torch",
    "triton",
    "transformers",
    "trl",
    "accelerate",
    "peft",
    "vllm",
    "flash-attn",
    "flash-linear-attention",
)
LARGE_GIB = 70  # a GPU with so much memory gets the large shapes


@dataclasses.dataclass(frozen=True)
class Machine:
    card: str
    gib: float  # the GPU's memory, or 0
    cores: int
    versions: dict[str, str]

    @property
    def size(self) -> Size:
        if not self.gib:
            return "tiny"
        return "large" if self.gib >= LARGE_GIB else "small"


def missing(modules: tuple[str, ...]) -> list[str]:
    return [name for name in modules if not importlib.util.find_spec(name)]


def problem(device: str) -> str:
    """Returns why no check can run here, or ""."""
    if absent := missing(REQUIRED):
        return f'this Python lacks {", ".join(absent)}: run pip install ".[trl]" in the clone'
    import torch

    if device == "cuda" and not torch.cuda.is_available():
        return "PyTorch finds no GPU: check CUDA_VISIBLE_DEVICES, or try tiny shapes with --device cpu"
    return ""


def describe(device: str) -> Machine:
    import torch

    versions = {"python": platform.python_version()}
    for name in PACKAGES:
        with contextlib.suppress(importlib.metadata.PackageNotFoundError):
            versions[name] = importlib.metadata.version(name)
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    if device == "cpu":
        return Machine("CPU", 0, cores, versions)
    card = torch.cuda.get_device_properties(0)
    return Machine(card.name, round(card.total_memory / 2**30, 1), cores, versions | {"cuda": str(torch.version.cuda)})
