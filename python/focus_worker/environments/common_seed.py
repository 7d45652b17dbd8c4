"""Sees whether `reset` draws random numbers that the rollouts of a task should not share."""

from __future__ import annotations

import random
from typing import Any

from ..runtime.calls import Randomness, numpy_random
from ..runtime.objects import GIVEN
from .shared import Globals

WORDS = 624  # a generator makes its numbers in blocks of this size
BLOCKS = 64  # that are searched


class SeedWatch:
    """Is made before a session is opened."""

    def __init__(self, environment: Any) -> None:
        self.environment = environment
        # The variables of a caller also change for other reasons.
        needs_own = environment.tasks == "seeds" and not environment.watch and not GIVEN
        self.globals = Globals(environment.kind) if needs_own and environment.convention == "gymnasium" else None

    def doubtful_generator(self, randomness: Randomness) -> str:
        """Returns the module that `reset` has drawn from, unless it may have just made up its task."""
        drawn = generator_used(randomness)
        return drawn if drawn and (self.environment.tasks == "rows" or self.has_outside_state()) else ""

    def has_outside_state(self) -> bool:
        if self.globals:
            return bool(self.globals.changed() or self.globals.handle())
        return bool(self.environment.watch and self.environment.watch.why)


def generator_used(randomness: Randomness) -> str:
    """Returns the module that has given numbers of focus's seed. Code that sets a seed itself knows what it gets."""
    if randomness.python is not None:
        own = random.Random(randomness.seed)
        for _ in range(BLOCKS):
            own.getrandbits(32 * WORDS)
            if own.getstate()[1][:WORDS] == randomness.python[1][:WORDS]:
                return "random"
    if (state := randomness.numpy) is not None and (numpy := numpy_random()):
        words = list(state["state"].get("key", ()) if isinstance(state, dict) else state[1])
        other = numpy.RandomState(randomness.seed % 2**32)
        for _ in range(BLOCKS):
            other.bytes(4 * WORDS)
            if list(other.get_state()[1]) == words:
                return "numpy.random"
    return ""
