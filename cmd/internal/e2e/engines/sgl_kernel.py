"""Replaces SGLang's compiled kernels, which PyPI does not have for the CPU.

With the backends of plain torch, SGLang calls only one of them: the hash that gives a seeded
request its random numbers. This is another hash, so a seed gives other ids than on a GPU.
"""

from collections.abc import Callable

import numpy as np
import torch


def __getattr__(name: str) -> Callable[..., None]:
    if name.startswith("__"):
        raise AttributeError(name)

    def absent(*args: object, **kwargs: object) -> None:
        raise NotImplementedError(f"sgl_kernel.{name} is not installed")

    return absent


def noise(seeds: torch.Tensor, positions: torch.Tensor, columns: torch.Tensor) -> torch.Tensor:
    out = np.empty((len(seeds), len(columns)), np.uint32)
    for row, seed, position in zip(out, seeds.tolist(), positions.tolist(), strict=True):
        row[:] = np.random.default_rng([seed % 2**64, position]).integers(2**32, size=len(row))
    return torch.from_numpy(out)


hash_op = torch.library.custom_op("sgl_kernel::murmur_hash32_cpu", noise, mutates_args=())
