"""The worker of each release knows `Tools` by this path, so pickle looks for the class here too."""

from ._settings._keys import Tools

__all__ = ["Tools"]
