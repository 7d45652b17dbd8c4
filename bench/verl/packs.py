"""Measures the CPU time of verl's update on two ranks, with packs and with single sequences.

    python bench/verl/packs.py [--rounds 3] [--only prompts]

It runs verl's real FSDP workers as the tests do, without Ray. README.md has the command that sets them up.
"""

import argparse
import statistics
import sys
import time
from typing import Any

import verl_batches
from steps_verl_packs import FSDP1, WithWorkers

FLOOR = 2.5
VOCABULARY = 4096
MODEL = {
    "vocab_size": VOCABULARY,
    "hidden_size": 256,
    "intermediate_size": 768,
    "num_hidden_layers": 4,
    "num_attention_heads": 4,
    "num_key_value_heads": 2,
    "head_dim": 64,
    "initializer_range": 0.02,
}
# Without flash attention, each of verl's ways wastes something. Packs are compared with the fastest.
SINGLE: dict[str, dict[str, Any]] = {
    "end to end": {},
    "padded": {"use_remove_padding": False},
    "one in each pass": {"use_dynamic_bsz": False, "micro_batch_size_per_gpu": 1},
}


def cpu_seconds(bench: Any, groups: Any, switches: dict[str, Any]) -> float:
    """Returns the time that the trainer takes to deal a batch, and that both ranks take for the update."""

    def of_ranks() -> float:
        return float(sum(bench.ranks.run(lambda _: time.process_time())))

    batch = verl_batches.put(bench.verl, bench.queue, groups)
    began = time.process_time()
    batch = bench.verl._balance_batch(batch, {})
    dealing = time.process_time() - began
    for fields in bench.queue.fields.values():
        fields["old_log_probs"] = fields["rollout_log_probs"] - 8
    batch = verl_batches.with_advantages(bench.queue, batch, groups)
    batch.extra_info.update(switches, temperature=1.0)
    began = of_ranks()
    bench.verl._update_actor(batch, {})
    return dealing + of_ranks() - began


def measure(bench: Any, groups: Any, rounds: int) -> float:
    """Prints the times of one batch, and returns how many times as fast packs are."""
    bench.save(**MODEL)
    sizes = f"actor={{ppo_max_token_len_per_gpu: 1024, ppo_mini_batch_size: {len(groups)}}}"
    bench.begin(FSDP1, "model.use_fused_kernels=true", sizes, f"rollout.n={len(groups[0])}")
    cpu_seconds(bench, [verl_batches.Shapes(VOCABULARY).long_prompt(2, 8, 4)], {})  # torch loads code on its first use
    single = {}
    for name, switches in SINGLE.items():
        single[name] = statistics.median(cpu_seconds(bench, groups, switches) for _ in range(rounds))
        print(f"  {name}: {single[name]:.2f} s", flush=True)
    want = bench.ranks.updates()[-1].gradient
    bench.packs.start(bench.verl)
    first, *later = (cpu_seconds(bench, groups, {}) for _ in range(1 + rounds))
    packed, tokens = statistics.median(later), bench.packs.take_metrics()
    ratio = tokens["focus/packs/actor/sequence_tokens"] / tokens["focus/packs/actor/computed_tokens"]
    error = (bench.ranks.updates()[-1].gradient - want).norm() / want.norm()
    gain = min(single.values()) / packed
    print(f"  packs: {packed:.2f} s, and {first:.2f} s with the first comparison")
    print(f"  token ratio {ratio:.2f}, {gain:.2f} times as fast, gradients differ by {error:.0e}", flush=True)
    return gain


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", choices=["prompts", "history"])
    options = parser.parse_args()
    shapes = verl_batches.Shapes(VOCABULARY)
    batches = {
        "prompts": [shapes.long_prompt(8, 300, 48) for _ in range(2)],
        "history": [shapes.rewritten_history(2, 100, 8, 24, 48) for _ in range(2)],
    }
    gains = []
    for name in [options.only] if options.only else batches:
        print(name, flush=True)
        bench = WithWorkers()
        bench.setUp()
        try:
            gains.append(measure(bench, batches[name], options.rounds))
        finally:
            bench.doCleanups()
    if min(gains) < FLOOR:
        sys.exit(f"packs are less than {FLOOR} times as fast")


if __name__ == "__main__":
    main()
