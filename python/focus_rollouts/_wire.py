"""The pickles of errors that earlier releases wrote have this path."""

from ._protocol._wire import JobError, NoTasksLeft

__all__ = ["JobError", "NoTasksLeft"]
