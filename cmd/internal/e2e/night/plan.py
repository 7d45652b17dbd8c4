"""Which faults a seed has, and at which moments."""

import random
from typing import NamedTuple

# The moments of a step, in their order. "update" comes while a server loads weights, and "tool" during a tool call.
MOMENTS = ("step", "tool", "batch", "update", "updated")
TARGETS = ("trainer", "focus", "worker", "servers", "nats")
ACTIONS = ("kill", "suspend", "restart")
# These happen to one replica, which stays up: it answers nothing, its engine hangs, its load hangs, or its load fails.
ILLNESSES = ("silence", "jam", "stall", "unmount")


class Fault(NamedTuple):
    action: str
    target: str
    moment: str

    @property
    def needs_nats(self) -> bool:
        """A second coordinator cannot listen at the address of the first."""
        return self.target == "nats" or self.action == "replace"

    def __str__(self) -> str:
        return f"{self.action} {self.target} at {self.moment}"


def parse(text: str) -> Fault:
    kind, _, moment = text.partition(" at ")
    action, _, target = kind.partition(" ")
    return Fault(action, target, moment)


def faults(seed: int) -> list[Fault]:
    """Returns the faults of a night. An even seed and the next one have every kind of fault between them.

    The even seed has those that need a cluster of NATS. The odd one has none, and uses the queue in the coordinator.
    """
    draw = random.Random(seed // 2)
    kinds = {(action, target): draw.choice(MOMENTS) for action in ACTIONS for target in TARGETS}
    # These faults are worst at certain moments, which chance would seldom choose.
    kinds["raise", "trainer"] = "batch"
    kinds["suspend", "worker"] = "tool"
    kinds["kill", "servers"] = "update"
    kinds["restart", "servers"] = "tool"
    kinds["kill", "servers and worker"] = draw.choice(("step", "batch"))
    kinds[draw.choice(("kill", "restart")), "focus"] = "update"
    kinds["replace", "trainer"] = draw.choice(("batch", "update"))
    chosen = [Fault(*kind, moment) for kind, moment in kinds.items()]
    of_nats = [one for one in chosen if one.needs_nats]
    others = [one for one in chosen if not one.needs_nats]
    draw.shuffle(others)
    halves = [of_nats + others[:5], others[5:]]
    sick = [Fault(illness, "replica", "batch") for illness in draw.sample(ILLNESSES, len(ILLNESSES))]
    halves = [halves[0] + sick[:2], halves[1] + sick[2:]]
    for half in halves:
        draw.shuffle(half)
        # The first fault comes before the first checkpoint, when the servers already have new weights.
        half.insert(0, Fault("kill", draw.choice(("trainer", "focus")), draw.choice(("update", "updated"))))
    return halves[seed % 2]


def steps(plan: list[Fault]) -> int:
    """Returns the length of a training that is sure to outlast these faults."""
    # The groups of two steps may be ready before the next tool call. The script also watches some faults for longer.
    waits_for_call = sum(2 for one in plan if one.moment == "tool")
    is_watched = sum(2 for one in plan if one.needs_nats or (one.target, one.moment) == ("servers", "tool"))
    is_sick = sum(2 for one in plan if one.action in ILLNESSES)
    return 2 * len(plan) + waits_for_call + is_watched + is_sick + 3
