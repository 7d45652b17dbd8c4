"""What the sampler asks of a device."""

from __future__ import annotations

import os

import torch
from numpy.typing import ArrayLike

# Where a device does not tell its free memory, the sampler assumes that this share of the main memory is free.
_ASSUMED_FREE = 0.125


def sent(values: ArrayLike, device: torch.device) -> torch.Tensor:
    """Returns numbers as a tensor on a device. The host does not wait for the work that the device has queued."""
    # CUDA has read the source when the call returns. Apple's GPUs may read it later, when it has been freed.
    return torch.as_tensor(values).to(device, non_blocking=device.type != "mps")


def free_bytes(device: torch.device) -> float:
    """Returns how much memory new tensors can take on a device."""
    if device.type != "cuda":
        return _ASSUMED_FREE * os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    free, total = torch.cuda.mem_get_info(device)
    allowed = total * torch.cuda.get_per_process_memory_fraction(device)
    return float(min(free + torch.cuda.memory_reserved(device), allowed) - torch.cuda.memory_allocated(device))
