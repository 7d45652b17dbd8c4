"""Compares the stored episodes of focus with those of the plain loop."""

import math
from collections.abc import Iterator

from focus_rollouts import Episode
from loops import Case, Played, Screen


def lines_of(*texts: str) -> set[str]:
    return {line.strip() for text in texts for line in text.splitlines()} - {""}


def shows_the_same(told: list[str], want: str) -> bool:
    """Tests the last message. It has nothing that a screen hides, and the chat has all that the screen shows."""
    if isinstance(want, Screen):
        return lines_of(told[-1]) <= lines_of(want) <= lines_of(*told)
    return told[-1] == want


def same_reward(got: float | None, want: float | None) -> bool:
    """The files have float32."""
    return got is want if got is None or want is None else math.isclose(got, want, rel_tol=1e-6, abs_tol=1e-9)


def differences_of(got: Episode, want: Played) -> Iterator[str]:
    told = ["\n".join(message["content"] for message in got.prompt)]
    if not shows_the_same(told, want.opening):
        yield f"the opening is {told[0]!r}, want {want.opening!r}"
    for number, (turn, step) in enumerate(zip(got.turns, want.steps)):
        told.append(turn.observation)
        if not shows_the_same(told, step.observation):
            yield f"turn {number} answers {turn.text!r} with {turn.observation!r}, want {step.observation!r}"
        if not step.done and not same_reward(turn.reward, step.reward):
            yield f"turn {number} gives {turn.reward}, want {step.reward}"
    if [turn.text for turn in got.turns] != [reply.sampled for reply in want.replies]:
        yield f"the replies are {[turn.text for turn in got.turns]}, want {want.replies}"
    if got.stop_reason != ("env_done" if want.raised or want.steps[-1].done else "max_steps"):
        yield f"the episode ends as {got.stop_reason} after {want.steps[-1:]}"
    if not same_reward(got.reward, want.reward):
        yield f"the reward is {got.reward}, want {want.reward}, after {want.replies[-1]}"


def differences(episodes: list[Episode], case: Case) -> Iterator[str]:
    if len(episodes) != len(case.episodes):
        yield f"the run has {len(episodes)} episodes, want {len(case.episodes)}"
    got = sorted(episodes, key=lambda episode: [turn.text for turn in episode.turns])
    want = sorted(case.episodes, key=lambda played: [reply.sampled for reply in played.replies])
    for pair in zip(got, want):
        yield from differences_of(*pair)
