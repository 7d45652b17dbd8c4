"""Sees whether `reset` draws random numbers that the rollouts of a task should not share."""

from __future__ import annotations

import random

from ..adapters.environments.base import Environment
from ..runtime.calls import Randomness, numpy_random
from ..runtime.objects import GIVEN
from .shared import Globals

WORDS = 624  # a generator makes its numbers in blocks of this size
BLOCKS = 64  # so many blocks after the seed are compared with a generator's state


class SeedWatch:
    """Finds out whether an environment draws from a global random generator. It must be made before a session opens."""

    def __init__(self, environment: Environment) -> None:
        self.environment = environment
        # In the caller's process, global variables also change for other reasons, so they are not watched there.
        needs_own = environment.tasks == "seeds" and not environment.watch and not GIVEN
        self.globals = Globals(environment.kind) if needs_own and environment.convention == "gymnasium" else None

    def shared_generator(self, randomness: Randomness) -> str:
        """Returns the module whose random numbers `reset` has used.

        It is "" if they may only have made the task from its seed.
        """
        drawn = generator_used(randomness)
        return drawn if drawn and (self.environment.tasks == "rows" or self.has_outside_state()) else ""

    def has_outside_state(self) -> bool:
        if self.globals:
            return bool(self.globals.changed() or self.globals.handle())
        return bool(self.environment.watch and self.environment.watch.why)


def generator_used(randomness: Randomness) -> str:
    """Returns "random" or "numpy.random" if code has drawn from focus's seed there.

    It is "" if the code has set its own seed.
    """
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
