"""Lists the checks. They start in this order, as far as the cores and the GPU's memory allow."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Check:
    """One row of the table.

    function: "module:name". It is called in a process of its own, with a `Trial` and the arguments.
    gib: the most GPU memory that it takes with the large shapes, with its child processes.
    small_gib: the same with the small shapes, or 0 if that is no less.
    seconds: its time limit, without the time that it waits for its turn.
    needs: the modules without which it is left out.
    """

    name: str
    function: str
    arguments: tuple[object, ...] = ()
    gib: float = 6
    small_gib: float = 0
    seconds: int = 240
    needs: tuple[str, ...] = ()


FIRST_PART = [
    Check("step-short", "steps:compare", (100, 1.0), gib=24, small_gib=10),
    Check("step-long", "steps:compare", (4000, 0.5), gib=48, small_gib=20),
]

WITH_VLLM: list[Check] = []

CHECKS = FIRST_PART + WITH_VLLM
