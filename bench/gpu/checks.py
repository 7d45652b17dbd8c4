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


# The untimed checks come first, so that the timed ones do not hold memory while they wait for them.
FIRST_PART = [
    Check("memory-loop", "peaks:compare", ("loop",), gib=32, small_gib=16),
    Check("memory-trl", "peaks:compare", ("trl",), gib=34, small_gib=18),
    Check("readme", "trainings:readme", gib=2, seconds=300),
    Check("train-bfloat16", "trainings:two_steps", ("dense", "bfloat16"), gib=7),
    Check("train-float16", "trainings:two_steps", ("dense", "float16"), gib=11),
    Check("train-lora", "trainings:two_steps", ("lora", "autocast"), needs=("peft",)),
    Check("train-experts", "trainings:two_steps", ("experts", "bfloat16"), gib=11),
    Check("train-window", "trainings:two_steps", ("window", "bfloat16"), gib=11),
    Check("train-linear", "trainings:two_steps", ("linear", "bfloat16"), gib=10),
    Check("gradient-dense", "gradients:compare", ("dense",), gib=8),
    Check("gradient-lora", "gradients:compare", ("lora",), needs=("peft",)),
    Check("gradient-experts", "gradients:compare", ("experts",), gib=13),
    Check("gradient-window", "gradients:compare", ("window",), gib=12),
    Check("gradient-linear", "gradients:compare", ("linear",), gib=11),
    Check("step-short", "steps:compare", (100, 1.0), gib=22, small_gib=10),
    Check("step-long", "steps:compare", (4000, 0.5), gib=46, small_gib=20),
    Check("packs-dense", "packs:beside_flash", ("Qwen3-1.7B", 28), gib=22, small_gib=20),
    Check("packs-linear", "packs:beside_flash", ("Qwen3.5-9B", 4), gib=20, small_gib=16),
    Check("packs-padded", "packs:beside_padding", ("Qwen3-1.7B", 28), gib=20),
]

WITH_VLLM = [
    Check("vllm-agent", "agents:on_vllm", gib=30, small_gib=19, seconds=600, needs=("vllm",)),
    Check("vllm-simulated", "agents:on_the_simulation", gib=0, needs=("vllm",)),
    Check("vllm-doctor", "with_vllm:doctor", gib=9, seconds=400, needs=("vllm",)),
    Check("vllm-colocated", "with_vllm:colocated", gib=40, small_gib=20, seconds=400, needs=("vllm",)),
    Check("vllm-loop", "with_vllm:loop", gib=26, small_gib=22, seconds=600, needs=("vllm",)),
]

CHECKS = FIRST_PART + WITH_VLLM
