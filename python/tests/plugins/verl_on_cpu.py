"""Makes the CPU verl's device, with gloo between the ranks. verl imports this module if VERL_USE_EXTERNAL_MODULES names it."""

import contextlib

import torch
from verl.plugin.platform.platform_cuda import PlatformCUDA
from verl.plugin.platform.platform_manager import set_platform


def nothing(*_: object, **__: object) -> int:
    return 0


class Device:
    """Stands for torch.cuda."""

    is_available = manual_seed = set_device = synchronize = empty_cache = nothing
    memory_allocated = max_memory_allocated = memory_reserved = max_memory_reserved = nothing

    def current_device(self) -> torch.device:
        return torch.device("cpu")

    def get_device_name(self, *_: object) -> str:
        return "CPU"

    def mem_get_info(self, *_: object) -> tuple[int, int]:
        return 1, 1


class Platform(Device, PlatformCUDA):
    device_name = "cpu"
    device_module = Device()
    set_allocator_settings = nothing

    def communication_backend_name(self) -> str:
        return "gloo"

    def nvtx_range(self, _: str) -> contextlib.nullcontext[None]:
        return contextlib.nullcontext()


set_platform(Platform())
