"""A reward that reads each turn of an episode, and costs little else."""

from focus_rollouts import Episode


def score(episode: Episode) -> float:
    return sum(turn.tokens < 150 for turn in episode.turns) / len(episode.turns)
