"""GiGPO (arXiv 2505.10978): a turn is also compared with all turns of its group that began in the same state."""

from collections import defaultdict
from statistics import mean, stdev

from focus_rollouts.scoring import Rollout, Turn


def centred(returns: dict[Turn, float], scale: bool) -> dict[Turn, float]:
    if len(returns) < 2:
        return dict.fromkeys(returns, 0.0)
    middle = mean(returns.values())
    spread = stdev(returns.values()) + 1e-6 if scale else 1.0
    return {turn: (own - middle) / spread for turn, own in returns.items()}


def advantages(
    rollouts: list[Rollout], gamma: float = 0.95, step_weight: float = 1.0, scale: bool = False
) -> list[list[float]]:
    by_state: dict[str, dict[Turn, float]] = defaultdict(dict)
    whole: dict[Turn, float] = {}
    for rollout in rollouts:
        moves = [turn for turn in rollout.turns if turn.kind == "task"]
        states = [str(rollout.prompt[-1]["content"])] + [move.observation for move in moves]
        to_go = 0.0
        for state, move in reversed(list(zip(states, moves))):
            to_go = move.reward + gamma * to_go
            by_state[state][move] = to_go
        # As in the authors' code, a rollout counts in the baseline once for each of its turns.
        whole |= dict.fromkeys(rollout.turns, rollout.reward)
    total = centred(whole, scale)
    for rivals in by_state.values():
        for move, lead in centred(rivals, scale).items():
            total[move] += step_weight * lead
    return [[total[turn] for turn in rollout.turns] for rollout in rollouts]
