"""Names the defaults of a script's functions that a None of the dataset replaces, as it does in TRL."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Mapping, Sequence

from ..._hints import signature_of


def lost_defaults(functions: Sequence[Callable[..., object]], rows: Sequence[Mapping[str, object]]) -> Iterator[str]:
    """Yields a warning for each parameter with a default other than None whose column is None in some row."""
    empty = {name for row in rows for name, value in row.items() if value is None}
    for function in functions if empty else ():
        with contextlib.suppress(TypeError, ValueError):  # a built-in function may have no signature
            for name, parameter in signature_of(function).parameters.items():
                if name in empty and parameter.default is not None and parameter.default is not parameter.empty:
                    label = getattr(function, "__qualname__", type(function).__name__).rpartition("<locals>.")[2]
                    yield (
                        f"{label} gets None for an empty cell of the column {name}, and not its default {parameter.default!r:.80}. "
                        f"A dataset cannot tell a missing value from None. Fill the cells, or write `{name}=None` and replace None in the code"
                    )
