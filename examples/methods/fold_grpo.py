"""FoldGRPO (arXiv 2510.11967): a turn that uses the context badly loses its rollout's reward, which is 0 or 1."""

from __future__ import annotations

from statistics import mean, stdev

from focus_rollouts.scoring import Rollout, Turn


def advantages(rollouts: list[Rollout], main_tokens: int, opened: str = "You are in the branch") -> list[list[float]]:
    rewards = [rollout.reward for rollout in rollouts]
    middle = mean(rewards)
    scale = 1 / (stdev(rewards) + 1e-6) if len(set(rewards)) > 1 else 0.0
    result = []
    for rollout in rollouts:
        bad = punished(rollout.turns, main_tokens, opened)
        result.append([((0.0 if turn in bad else rollout.reward) - middle) * scale for turn in rollout.turns])
    return result


def punished(turns: list[Turn], main_tokens: int, opened: str) -> list[Turn]:
    """`opened` begins the result of a call that has opened a branch."""
    if not any(turn.observation.startswith(opened) for turn in turns):
        return turns
    main, failed, in_branch = [], [], False
    for turn in turns:
        if not in_branch:
            main.append(turn)
            in_branch = turn.observation.startswith(opened)
        elif turn.kind == "fold":  # the report of a full branch
            in_branch = False
        elif not turn.calls or calls(turn, "branch") or turn.observation.startswith("error:"):
            failed.append(turn)
        else:
            in_branch = not calls(turn, "return")
    if main[-1].prompt_tokens + main[-1].tokens - main[0].prompt_tokens <= main_tokens:
        return failed
    return failed + [turn for turn in main[:-1] if not calls(turn, "branch")]  # the last turn is the answer


def calls(turn: Turn, name: str) -> bool:
    return any(call.name == name for call in turn.calls)
