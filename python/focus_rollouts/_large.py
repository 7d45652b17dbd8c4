"""The pickles of runs, and of rows with large values, that earlier releases wrote have this path."""

from ._protocol._large import _in_memory, _Info, resolved

__all__ = ["_Info", "_in_memory", "resolved"]
