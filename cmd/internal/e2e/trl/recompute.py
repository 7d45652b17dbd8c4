"""Computes the rewards, advantages and weights of a run with `search: pairs` again, and compares them with the stored ones.

    python cmd/internal/e2e/trl/recompute.py RUN

As a program, it knows the rewards of the TRL script in docs/guides/training.md.
"""

import collections
import math
import statistics
import sys
from collections.abc import Callable

from focus_rollouts import Episode, Run, trainable


def penalty_of(episode: Episode, written: int) -> float:
    """The first unusable notes after which a rollout goes on cost 0.1, and each further one half as much."""
    unusable = written - len(episode.notes) - (episode.stop_reason == "fold_failed")
    return sum(0.1 / 2**earlier for earlier in range(unusable))


def check_pairs(run: Run, reward_of: Callable[[Episode], float]) -> None:
    rewards = {}
    notes = collections.Counter(row["rollout_id"] for row in run.rows() if row["kind"] == "fold")
    for episode in run.episodes():
        rewards[episode.rollout_id] = reward_of(episode)
        assert episode.reward is not None, episode.rollout_id
        assert math.isclose(episode.reward, rewards[episode.rollout_id], abs_tol=1e-6), episode.rollout_id
        rewards[episode.rollout_id] -= penalty_of(episode, notes[episode.rollout_id])

    nonzero: collections.Counter[str] = collections.Counter()
    for group in run.groups():
        below = collections.defaultdict(set)  # the rollouts through each node
        for sequence in group:
            for node in sequence["branch"]:
                below[node].add(sequence["rollout_id"])
        value = {node: statistics.mean(rewards[rollout] for rollout in rollouts) for node, rollouts in below.items()}
        trunks = {sequence["branch"][1] for sequence in group}  # the node after the shared turns of each pair

        for sequence in filter(trainable, group):
            assert sequence["advantages"] and sequence["weights"]
            trunk = sequence["branch"][1]
            others = statistics.mean(value[other] for other in trunks - {trunk})
            for start, node, tag in zip(
                sequence["span_start"], sequence["span_node"], sequence["span_tag"], strict=True
            ):
                if not sequence["loss_mask"][start]:
                    continue
                twin = [rewards[rollout] for rollout in below[trunk] - below[node]]  # empty before the fork
                advantage = value[node] - statistics.mean([others, *twin])
                assert math.isclose(sequence["advantages"][start], advantage, abs_tol=1e-4), sequence["rollout_id"]
                assert sequence["weights"][start] == (1 if twin else 2), sequence["rollout_id"]
                nonzero[tag] += abs(advantage) > 1e-4
    assert nonzero["task"] and nonzero["fold"], f"replies with an advantage: {nonzero}"
    print(len(rewards), "rewards agree, and so do the advantages and weights of", dict(nonzero))


def reward_of_guide(episode: Episode) -> float:
    # A call after max_tool_calling_iterations is stored too, but has not run.
    answers = [call.arguments["answer"] for call in episode.calls if call.name == "submit" and call.result == "done"]
    return (answers[-1:] == [episode.truth]) - 0.01 * len(episode.turns)


if __name__ == "__main__":
    check_pairs(Run(sys.argv[1]), reward_of_guide)
