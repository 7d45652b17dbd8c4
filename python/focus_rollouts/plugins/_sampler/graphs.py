"""Replays a decoding step as a CUDA graph. Without one, a small model waits for Python to launch its kernels.

A graph is used only after it has given exactly the logits of the step itself.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

import torch
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

from ..._protocol._warnings import warn

if TYPE_CHECKING:
    from transformers import PreTrainedModel

type Step = Callable[[], torch.Tensor]
# These take values from the host, or can bring some to it from within their kernels.
_WAITING = ("lift_fresh", "_grouped_mm", "bincount", "histc")


class Graphs:
    """Captures the steps of one model. `possible` becomes false for good when a step turns out not to allow it."""

    def __init__(self, model: PreTrainedModel) -> None:
        self._device = model.device
        self.possible: bool = (
            self._device.type == "cuda"
            and getattr(model, "_can_compile_fullgraph", False)
            and all(weight.device == self._device for weight in model.parameters())
            and not torch.are_deterministic_algorithms_enabled()
        )
        self._examined = False
        self._stream: Any = None
        self._last: Any = None  # A new graph takes over the memory of the last one.

    def first(self, step: Step) -> torch.Tensor:
        """Runs the first step of a batch. Once, it also looks whether a step needs the host, which no graph can."""
        if self._examined or not self.possible:
            return step()
        with HostWatch() as watch:
            logits = step()
        self._examined = True
        self.possible = not watch.waits
        return logits

    def captured(self, step: Step, states: Sequence[torch.Tensor]) -> tuple[torch.Tensor, Step]:
        """Runs a later step. Returns its logits, and the function for further steps, which may be `step` itself.

        The function overwrites its last result, and must not be used after the next call of `captured`.
        states: the tensors that change again if the step is repeated.
        """
        before = [state.clone() for state in states]
        with self._own_stream():
            # This also lets the libraries prepare for the stream, which they cannot do during a capture.
            wanted = step()
        after = [state.clone() for state in states]
        _restore(states, before)
        try:
            replay = self._replay(step)
            if torch.equal(replay(), wanted):
                return wanted, replay
            self._give_up("its logits differ from those of the model")
        except torch.OutOfMemoryError:
            pass  # During a capture, PyTorch cannot free the memory that it has cached.
        except RuntimeError as error:
            self._give_up(str(error).partition("\n")[0])
        _restore(states, after)
        return wanted, step

    def _replay(self, step: Step) -> Step:
        graph = torch.cuda.CUDAGraph()
        # `torch.cuda.graph` would give all cached memory back to the driver, which is slow.
        with self._own_stream():
            graph.capture_begin(pool=self._last and self._last.pool(), capture_error_mode="thread_local")
            try:
                logits = step()
            finally:
                graph.capture_end()
        self._last = graph

        def replay() -> torch.Tensor:
            graph.replay()
            return logits

        return replay

    @contextlib.contextmanager
    def _own_stream(self) -> Iterator[None]:
        """Runs a block on another stream than the default one, which cannot be captured, but in the same order."""
        self._stream = self._stream or torch.cuda.Stream(self._device)
        usual = torch.cuda.current_stream(self._device)
        self._stream.wait_stream(usual)
        try:
            with torch.cuda.stream(self._stream):
                yield
        finally:
            usual.wait_stream(self._stream)

    def _give_up(self, reason: str) -> None:
        self.possible = False
        advice = "The results are the same, but sampling is slower. For speed, set use_vllm=True"
        warn("sampler-no-graph", f"the trainer's model samples without a CUDA graph: {reason}. {advice}", stacklevel=1)


class HostWatch(TorchDispatchMode):  # type: ignore[misc, unused-ignore]
    """Lists the operations of this thread in which the host and a device would exchange values."""

    def __init__(self) -> None:
        super().__init__()
        self.waits: list[str] = []

    def __torch_dispatch__(self, operation: Any, _: object, args: Any = (), kwargs: Any = None) -> Any:
        result = operation(*args, **kwargs or {})
        tensors = [leaf for leaf in tree_leaves((args, kwargs, result)) if isinstance(leaf, torch.Tensor)]
        name = operation.overloadpacket.__name__
        # An index gives a result of unknown shape only if it is a mask.
        has_fixed_shape = name == "index" and not any(tensor.dtype == torch.bool for tensor in tensors[1:-1])
        reads = {torch.Tag.data_dependent_output, torch.Tag.dynamic_output_shape} & set(operation.tags)
        # Other operations take a single number from the host without a copy. Attention returns its seed as one.
        places = {tensor.device for tensor in tensors if tensor.dim() or name in ("_to_copy", "copy_")}
        if reads and not has_fixed_shape or name in _WAITING or len(places) > 1:
            self.waits.append(name)
        return result


def _restore(states: Sequence[torch.Tensor], saved: Sequence[torch.Tensor]) -> None:
    for state, values in zip(states, saved, strict=True):
        state.copy_(values)
