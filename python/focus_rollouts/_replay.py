"""The pickles of routed experts for SkyRL that earlier releases wrote have this path."""

from ._rows._replay import _Routes

__all__ = ["_Routes"]
