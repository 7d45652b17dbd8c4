"""A second type of device for PyTorch, which keeps its values on the CPU.

An operation that mixes its tensors with those of the CPU fails, as on a GPU. It works in all threads and has autocast,
so a whole trainer can run on it. It has no streams or collectives, and code that asks for CUDA by name does not see it.

`register` uses an experimental interface of PyTorch and cannot be undone, so its tests need a process of their own.
"""

import contextlib
import functools
from typing import Any

import torch
from torch.utils import backend_registration
from torch.utils._pytree import tree_leaves, tree_map_only

TYPE = "pretend"
DEVICE = f"{TYPE}:0"
_aten = torch.ops.aten
_Key = torch._C.DispatchKey
# These get no tensor, so they do not reach the class below.
_FACTORIES = "empty.memory_format", "empty_strided.default", "arange.default", "arange.start", "arange.start_step"
_AUTOCAST = "linear", "matmul", "mm", "bmm", "addmm", "scaled_dot_product_attention"


class MixedDevices(RuntimeError):
    """An operation got tensors of both devices."""


class _Tensor(torch.Tensor):  # type: ignore[misc, unused-ignore]
    on_cpu: torch.Tensor
    __torch_function__ = torch._C._disabled_torch_function_impl

    @classmethod
    def around(cls, values: torch.Tensor) -> Any:
        layout = values.shape, values.stride(), values.storage_offset()
        with torch.inference_mode(values.is_inference()):
            tensor = torch.Tensor._make_wrapper_subclass(cls, *layout, dtype=values.dtype, device=DEVICE)
        tensor.on_cpu = values
        return tensor

    def tolist(self) -> Any:
        return self.on_cpu.tolist()

    def untyped_storage(self) -> Any:
        return self.on_cpu.untyped_storage()

    def data_ptr(self) -> Any:
        return self.on_cpu.data_ptr()

    @classmethod
    def __torch_dispatch__(cls, operation: Any, _: object, args: Any = (), kwargs: Any = None) -> Any:
        # In inference mode, an operation such as `to` arrives before PyTorch has split it into simpler ones.
        if torch.is_inference_mode_enabled() and operation.has_kernel_for_dispatch_key(_Key.CompositeImplicitAutograd):
            return operation._op_dk(_Key.CompositeImplicitAutograd, *args, **kwargs or {})
        return _compute(operation, *args, **kwargs or {})


def _values(tensor: torch.Tensor) -> torch.Tensor:
    return tensor.on_cpu if isinstance(tensor, _Tensor) else tensor


def _tensors_in(arguments: object) -> list[torch.Tensor]:
    return [leaf for leaf in tree_leaves(arguments) if isinstance(leaf, torch.Tensor)]


def _refuse_a_mix(operation: Any, args: tuple[object, ...], tensors: list[torch.Tensor]) -> None:
    """Allows what CUDA takes from the CPU: a copy, indices and a single number."""
    if operation.overloadpacket is _aten.copy_:
        return
    if operation.overloadpacket in (_aten.index, _aten.index_put, _aten.index_put_, _aten._index_put_impl_):
        tensors = _tensors_in((args[0], args[2:]))
    if any(tensor.dim() > 0 and not isinstance(tensor, _Tensor) for tensor in tensors):
        raise MixedDevices(f"{operation} got tensors on two devices")


def _compute(operation: Any, *args: Any, **kwargs: Any) -> Any:
    tensors = _tensors_in((args, kwargs))
    _refuse_a_mix(operation, args, tensors)
    args, kwargs = tree_map_only(_Tensor, _values, (args, kwargs))
    if target := kwargs.get("device"):
        if target.type != TYPE:
            return operation(*args, **kwargs)
        kwargs["device"] = torch.device("cpu")

    def placed(result: torch.Tensor) -> Any:
        for tensor in tensors:
            if _values(tensor) is result:  # the operation has worked in place
                return tensor
        return _Tensor.around(result)

    return tree_map_only(torch.Tensor, placed, operation(*args, **kwargs))


def _autocast(operation: Any, *args: Any, **kwargs: Any) -> Any:
    def rounded(tensor: torch.Tensor) -> torch.Tensor:
        return tensor.to(torch.get_autocast_dtype(TYPE)) if tensor.is_floating_point() else tensor

    with torch.autocast(TYPE, enabled=False):
        args, kwargs = tree_map_only(torch.Tensor, rounded, (args, kwargs))
        return operation(*args, **kwargs)


def _copy_from(source: torch.Tensor, target: torch.Tensor, *_: object) -> torch.Tensor:
    _values(target).copy_(_values(source))
    return target


def _device_module() -> object:
    """Returns the counterpart of `torch.cuda`. The random numbers are those of the CPU."""
    module = backend_registration._DummyBackendModule()
    vars(module).update(
        device=contextlib.nullcontext,
        set_device=lambda _: None,
        get_amp_supported_dtype=lambda: [torch.float16, torch.bfloat16],
        get_rng_state=lambda *_: torch.get_rng_state(),
        set_rng_state=lambda state, *_: torch.set_rng_state(state),
    )
    return module


@functools.cache
def register() -> object:
    """Makes DEVICE known. The cache keeps the result alive, because PyTorch drops the kernels of a freed library."""
    backend_registration._setup_privateuseone_for_python_backend(TYPE, _device_module())
    # The device has neither an allocator nor a thread for backward passes.
    torch._C._accelerator_isAllocatorInitialized = lambda: False
    torch.autograd.set_multithreading_enabled(False)
    # Otherwise a move to the device would untie the embeddings from the output layer.
    torch.__future__.set_swap_module_params_on_conversion(True)

    kernels = torch.library.Library("aten", "IMPL")
    kernels.impl("_copy_from", _copy_from, "PrivateUse1")
    for name in _FACTORIES:
        factory = functools.reduce(getattr, name.split("."), _aten)
        kernels.impl(factory, functools.partial(_compute, factory), "PrivateUse1")
    # Without a kernel, PyTorch splits this into several steps, and in bfloat16 each of them rounds.
    kernels.impl("silu_backward", functools.partial(_compute, _aten.silu_backward.default), "PrivateUse1")
    for name in _AUTOCAST:
        kernels.impl(name, functools.partial(_autocast, getattr(_aten, name).default), "AutocastPrivateUse1")
    uncast = torch.library.Library("_", "IMPL")
    uncast.fallback(torch.library.fallthrough_kernel, "AutocastPrivateUse1")
    return kernels, uncast
