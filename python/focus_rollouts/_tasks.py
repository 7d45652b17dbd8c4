"""The pickles of errors in tasks that earlier releases wrote have this path."""

from ._settings._tasks import BadRows

__all__ = ["BadRows"]
