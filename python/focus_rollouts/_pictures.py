"""The pickles of rows, batches and packs with pictures that earlier releases wrote have this path."""

from ._rows._pictures import _Entry, _in_memory, pictures

__all__ = ["_Entry", "_in_memory", "pictures"]
