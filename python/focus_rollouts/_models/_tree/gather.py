"""Runs attention on gathered keys, without keeping them for the backward pass and without a second forward pass.

The gathered keys of a tree are as many as the tokens of all its sequences. So each kernel records a graph of its own
that holds no tensor, and the backward pass gathers the keys again, for one piece at a time.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

import torch
from torch.autograd.graph import get_gradient_edge, saved_tensors_hooks


class Piece(NamedTuple):
    """One call of a kernel.

    queries, keys: Their tokens. Keys that are a slice need no copy.
    kernel: Takes the queries, keys and values, then the weights, then the constants.
    constants: Makes tensors that are cheaper to make again than to keep, such as a mask.
    """

    queries: slice
    keys: slice | torch.Tensor
    kernel: Callable[..., torch.Tensor]
    constants: Callable[[], Sequence[torch.Tensor]] = tuple

    def arguments(self, given: Sequence[torch.Tensor]) -> list[torch.Tensor]:
        query, key, value, *weights = given
        keys = self.keys
        gathered = (x[keys] if isinstance(keys, slice) else x.index_select(0, keys) for x in (key, value))
        return [query[self.queries], *gathered, *weights, *self.constants()]


def attend(pieces: Sequence[Piece], *given: torch.Tensor) -> torch.Tensor:
    """Returns the results of all pieces.

    given: The queries, keys and values, each of the shape [tokens, heads, size], and then any weights of the kernels.
    """
    first = pieces[0]
    if len(pieces) == 1 and isinstance(first.keys, slice):  # nothing is shared
        return first.kernel(*given, *first.constants())
    if torch.is_grad_enabled() and any(x.requires_grad for x in given):
        out: torch.Tensor = _Pieces.apply(pieces, *given)  # type: ignore[no-untyped-call, unused-ignore]
        return out
    return _joined([piece.kernel(*piece.arguments(given)) for piece in pieces])


def _joined(parts: list[torch.Tensor]) -> torch.Tensor:
    return parts[0] if len(parts) == 1 else torch.cat(parts)


class _Pieces(torch.autograd.Function):  # type: ignore[misc, unused-ignore]
    """Saves what the kernels need as its own tensors, so that a checkpoint around the layer can drop them."""

    @staticmethod
    def forward(ctx: Any, pieces: Sequence[Piece], *given: torch.Tensor) -> torch.Tensor:
        # Views of these tensors are made again later, so their layout must survive a hook that moves them to the CPU.
        given = tuple(x.detach().contiguous() for x in given)
        saved = list(given)
        ctx.graphs, ctx.count = [_Graph(piece) for piece in pieces], len(given)
        out = _joined([graph.forward(given, saved) for graph in ctx.graphs])
        ctx.save_for_backward(*saved)
        return out

    @staticmethod
    def backward(ctx: Any, *grads: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        saved = [x.detach() for x in ctx.saved_tensors]
        given = saved[: ctx.count]
        of_queries = []
        # Hundreds of paths add to the gradient of an early key, which 16 bits would round away.
        sums = [torch.zeros_like(x, dtype=torch.promote_types(x.dtype, torch.float32)) for x in given[1:]]
        for graph in ctx.graphs:
            of_query, *others = graph.backward(given, saved, grads[0])
            of_queries.append(of_query)
            places = [graph.piece.keys] * 2 + [slice(None)] * (len(sums) - 2)
            for total, at in zip(sums, places, strict=True):
                _add(total, at, others.pop(0))  # The list lets go of each part, which is as large as the gathered keys.
        return None, _joined(of_queries), *(total.to(x.dtype) for total, x in zip(sums, given[1:], strict=True))


def _add(total: torch.Tensor, places: slice | torch.Tensor, part: torch.Tensor) -> None:
    if isinstance(places, slice):
        total[places].add_(part)
    else:
        total.index_add_(0, places, part.to(total.dtype))


class _Start(torch.autograd.Function):  # type: ignore[misc, unused-ignore]
    """Begins a graph at tensors that it does not keep alive, as it would keep leaves. No gradient goes further."""

    @staticmethod
    def forward(ctx: Any, _: torch.Tensor, tensors: Sequence[torch.Tensor]) -> tuple[torch.Tensor, ...]:
        return tuple(x.detach() for x in tensors)


class _View(NamedTuple):
    """A saved tensor that lies within an argument of the kernel."""

    argument: int
    size: Sequence[int]
    stride: Sequence[int]
    offset: int


class _Store:
    """Stands between a graph and the tensors that it saves. It holds them only during a pass."""

    def __init__(self) -> None:
        self.arguments: Sequence[torch.Tensor] = ()
        self.saved: list[torch.Tensor] = []

    @contextlib.contextmanager
    def holding(self, arguments: Sequence[torch.Tensor], saved: list[torch.Tensor]) -> Iterator[None]:
        self.arguments, self.saved = arguments, saved
        try:
            yield
        finally:
            self.arguments, self.saved = (), []

    def put(self, tensor: torch.Tensor) -> _View | int:
        for number, argument in enumerate(self.arguments):
            offset = int(tensor.storage_offset() - argument.storage_offset())
            if tensor.untyped_storage() is argument.untyped_storage() and 0 <= offset < argument.numel():
                return _View(number, tensor.size(), tensor.stride(), offset)
        self.saved.append(tensor.detach())
        return len(self.saved) - 1

    def get(self, place: _View | int) -> torch.Tensor:
        if isinstance(place, int):
            return self.saved[place]
        argument = self.arguments[place.argument]
        return argument.as_strided(place.size, place.stride, argument.storage_offset() + place.offset)


class _Graph:
    """The graph of one piece."""

    def __init__(self, piece: Piece) -> None:
        self.piece, self._store = piece, _Store()

    def forward(self, given: Sequence[torch.Tensor], saved: list[torch.Tensor]) -> torch.Tensor:
        """Returns the kernel's result, and appends to `saved` what its gradient needs besides its arguments."""
        arguments = self.piece.arguments(given)
        hooks = saved_tensors_hooks(self._store.put, self._store.get)
        with self._store.holding(arguments, saved), hooks, torch.enable_grad():
            variables = _Start.apply(torch.empty(0, requires_grad=True), arguments[: len(given)])  # type: ignore[no-untyped-call, unused-ignore]
            out = self.piece.kernel(*variables, *arguments[len(given) :])
            self._inputs, self._output = [get_gradient_edge(x) for x in variables], get_gradient_edge(out)
        return out.detach()

    def backward(
        self, given: Sequence[torch.Tensor], saved: list[torch.Tensor], grad: torch.Tensor
    ) -> tuple[torch.Tensor, ...]:
        with self._store.holding(self.piece.arguments(given), saved):
            # The caller may retain its own graph, for several backward passes.
            found = torch.autograd.grad([self._output], self._inputs, [grad[self.piece.queries]], retain_graph=True)
        return tuple(found)
