"""Converts training sequences into the form that trainers want: a prompt, a response, and per-token advantages."""

from __future__ import annotations

import dataclasses
import statistics
from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .._models._pixels import Shown, span
from .._protocol._large import stored_info
from .._rows import _sampling, _top
from .._rows._agents import agent_rewards, rollout_reward
from .._rows._pictures import Entries, moved
from .._rows._teacher import taught
from ..groups import _rollouts
from ..named import Sets, _replayed
from ..row import Row, old_logprobs, trainable

_TYPES = {
    "prompt": np.int32,
    "response": np.int32,
    "mask": np.bool_,
    "logprobs": np.float32,
    "advantages": np.float32,
    "weights": np.float32,
}


@dataclasses.dataclass(frozen=True, eq=False)
class Sample:
    """One training sequence. The arrays after `prompt` have one entry for each token of the response.

    The arrays may be read-only views of the batch. A plug-in converts an array to a list only if its trainer needs a
    list.
    """

    prompt: NDArray[np.int32]
    response: NDArray[np.int32]
    mask: NDArray[np.bool_]
    logprobs: NDArray[np.float32]
    advantages: NDArray[np.float32]  # Each advantage is already multiplied by its token's weight and importance ratio.
    weight: float = 0.0  # The sum of the weights of the trained tokens.
    reward: float = 0.0
    # What a critic learns: the row's `return`. Unlike `reward`, it has the penalties of folds and is the agent's own.
    target: float = 0.0
    rewards: dict[str, float] = dataclasses.field(default_factory=dict)
    # The reward of each agent, if the agents have their own rewards.
    agents: dict[str, float | None] = dataclasses.field(default_factory=dict)
    turns: int = 0
    sampled: int = 0  # The number of tokens that the model has sampled in the whole rollout.
    truncated: bool = False
    ends_cut: bool = False  # True if a training sequence of the rollout ends with a truncated reply.
    scored: bool = False  # True if `reward` is the rollout's own reward, and not a mean that stands in for it.
    estimated: bool = False  # True if `reward` makes up for the paths that a lot has stopped. `rewards` never do.
    # The routed experts of each token of the prompt and the response, except for the last token.
    experts: NDArray[Any] | None = None
    kept: Sets | None = None  # the sampling mask of the response
    top: _top.Top | None = None  # The top logprobs of the response. A blank sequence has none.
    # The teacher's arrays, which cover the prompt and the response.
    teacher: dict[str, Any] = dataclasses.field(default_factory=dict)
    pictures: Entries = ()  # The images of the sequence. Their positions count from the start of the prompt.
    # The sampling parameters under which the logprobs were computed. Their positions count from the start of the
    # prompt.
    spans: Sequence[_sampling.Span] | None = None
    # The weight of each token, which is 0 for an untrained token. It is None if each trained token has the weight 1.
    weights: NDArray[np.float32] | None = None
    group: str = ""
    number: int = 0  # The number of the rollout within its group.

    def __post_init__(self) -> None:
        for name, dtype in _TYPES.items():
            if (values := getattr(self, name)) is not None:
                object.__setattr__(self, name, np.asarray(values, dtype))

    @property
    def ids(self) -> NDArray[np.int32]:
        """A copy of prompt and response together."""
        return np.concatenate([self.prompt, self.response])

    @property
    def trained(self) -> int:
        """The number of trained tokens."""
        return int(np.count_nonzero(self.mask))

    @property
    def sampling(self) -> _sampling.Parameters | None:
        """The sampling parameters of each token of the response, or None if they are unknown."""
        if self.spans is None:
            return None
        return _sampling.expanded(self.spans, len(self.prompt) + len(self.response))[len(self.prompt) :]

    @property
    def shown(self) -> Shown:
        return Shown(self.ids.data, self.pictures)

    def recorded_top(self, width: int) -> _top.Top:
        """Returns `top`, for a loss that needs so many top logprobs. A blank sequence gets -1 and minus infinity."""
        top = self.top or _top.unsampled(len(self.response), width)
        if not top.covers(self.mask):
            raise ValueError("a trained token lacks the top logprobs that score centering needs")
        return top

    def listed_mask(self) -> list[int]:
        """Returns the mask as 0 and 1."""
        listed: list[int] = self.mask.astype(np.int8).tolist()
        return listed

    def untrained(self) -> Sample:
        """Returns a copy of the sequence in which no token is trained."""
        return dataclasses.replace(self, mask=np.zeros_like(self.mask), weight=0.0)


def blank(reward: float = 0.0, length: int = 1) -> Sample:
    """Returns a sequence without a trained token, for a place in a batch that a trainer cannot leave empty.

    length: the number of tokens of its response.
    """
    zeros = np.zeros(length, np.float32)
    return Sample(np.zeros(1, np.int32), zeros.astype(np.int32), zeros.astype(bool), zeros, zeros, reward=reward)


def with_a_picture(empty: Sample, batch: Iterable[Sample]) -> Sample:
    """Returns the blank sequence `empty` with an image of the batch as its prompt, if the batch has an image.

    The vision tower then runs for the blank sequence too. With a sharded model, the other ranks would wait forever
    for a rank that skips the tower.
    """
    other = next((s for s in batch if s.pictures), None)
    if other is None:
        return empty
    prompt = np.array(span(other.shown, other.pictures[0]), np.int32)
    return dataclasses.replace(empty, prompt=prompt, pictures=[moved(other.pictures[0], 0)])


def completed(samples: Iterable[Sample], batch: Iterable[Sequence[Row]]) -> list[Sample]:
    """Gives blank sequences routed experts and a sampling mask, if the other sequences of the batch have them.

    Trainers want these arrays for all sequences or for none.
    """
    experts, kept = next((_replayed(row) for group in batch for row in group if row.get("arrays")), (None, None))
    if experts is not None:  # trainers refuse a token that names one expert twice
        experts = np.indices((1, *experts.shape[1:]), experts.dtype)[-1]
    if kept is not None:
        kept = Sets(np.zeros(1, np.int32), np.arange(2, dtype=np.int32))
    return [s if s.trained else dataclasses.replace(s, experts=experts, kept=kept) for s in samples]


def estimated_reward(row: Row) -> float | None:
    """Returns `info.estimated_reward`, which a row has only if its rollout has met a lot of its search."""
    return stored_info(row).get("estimated_reward") if '"estimated_reward"' in (row.get("info") or "") else None


def counted_reward(row: Row) -> float | None:
    """Returns what the row's rollout adds to a trainer's mean reward, and shows to its filter of equal rewards.

    A survivor of a lot counts for the stopped paths too. With its own reward, a filter would drop the groups in which it
    has won like all others, and keep those in which it was stopped.
    """
    estimated = estimated_reward(row)
    return rollout_reward(row) if estimated is None else estimated


def scored(group: Sequence[Row]) -> list[list[Sample]]:
    """Returns the trainable sequences of each rollout of a group that has a reward.

    A rollout that the advantage estimator leaves out gets one blank sequence, so that the trainer still logs its
    reward. In a tree, a rollout without a reward can own tokens that it shares with other rollouts. Such a rollout
    is kept, and is logged with the mean reward of its group.
    """
    found: list[list[Sample]] = []
    ends = [counted_reward(row) for row in group if row["is_last_row"] and row["kind"] != "value-probe"]
    known = [reward for reward in ends if reward is not None]
    for rows in _rollouts(group) if group else ():
        last = rows[-1]
        # The reward of the whole rollout is only for the trainer's log. The advantages come from the rewards of the
        # agents, if they have their own.
        whole, agents = counted_reward(last), agent_rewards(last)
        trained = list(filter(trainable, rows))
        if whole is None and not trained or last["kind"] == "value-probe":
            continue
        reward = statistics.mean(known or [0.0]) if whole is None else whole
        rewards, turns = _rewards(last, agents), sum(row["span_kind"].count("generated") for row in rows)
        sampled = sum(int(np.count_nonzero(row["sampled_mask"])) for row in rows)
        samples = [sample_of(row) for row in trained] or [blank()]
        truncated, own = bool(last["truncated"]), whole is not None
        ends_cut = truncated and any(map(_ends_cut, trained))
        found.append(
            [
                dataclasses.replace(
                    s,
                    reward=reward,
                    rewards=rewards,
                    agents=agents,
                    turns=turns,
                    sampled=sampled,
                    truncated=truncated,
                    ends_cut=ends_cut,
                    scored=own,
                    estimated=estimated_reward(last) is not None,
                    group=last["group_id"],
                    number=len(found),
                )
                for s in samples
            ]
        )
    return found


def agents_differ(group: Sequence[Sequence[Sample]], tolerance: float = 0.0) -> bool:
    """Says whether any agent's rewards within a group have a standard deviation above `tolerance`."""
    for name in {name for rows in group for name in rows[0].agents}:
        rewards = [reward for rows in group if (reward := rows[0].agents.get(name)) is not None]
        if len(rewards) > 1 and statistics.stdev(rewards) > tolerance:
            return True
    return False


def has_agent_scores(group: Sequence[Sequence[Sample]]) -> bool:
    """Says whether the agents of a group have their own rewards.

    The rewards of whole rollouts can then be equal although the group teaches something, as when one player wins
    what the other loses.
    """
    return any(rows[0].agents for rows in group)


def mean_reward(groups: Sequence[Sequence[Sequence[Sample]]]) -> float:
    """Returns the mean reward of a batch's rollouts.

    A blank sequence with this reward does not move the mean that the trainer logs.
    """
    rewards = [rollout[0].reward for group in groups for rollout in group]
    if not rewards:
        raise RuntimeError("no rollout of the batch has a reward: `focus inspect` on the run says why")
    return sum(rewards) / len(rewards)


def _ends_cut(row: Row) -> bool:
    """Says whether a training sequence ends with a truncated reply.

    A sequence with a fold in place has two ends that count: its last reply to the task, and its notes.
    """
    ends = {"fold" in turn: turn["finish"] for turn in stored_info(row)["turns"]}
    return "length" in ends.values()


def _rewards(row: Row, agents: dict[str, float | None]) -> dict[str, float]:
    """Returns the value of each reward, and the other numbers that it returned, such as `acc`."""
    found: dict[str, object] = {}
    for part in stored_info(row).get("rewards", ()):
        found.update(
            part["extra"] if isinstance(part.get("extra"), dict) else {},
            **({} if agents else {part["name"]: part["value"]}),
        )
    # If the agents have their own rewards, each is listed under the agent's name. The value stored with a sequence
    # belongs to only one agent.
    found.update({f"agents/{name}": reward for name, reward in agents.items()})
    return {name: float(value) for name, value in found.items() if isinstance(value, (int, float))}


def sample_of(row: Row) -> Sample:
    """Converts a trainable sequence into a `Sample`. The fields that describe the whole rollout keep their defaults."""
    n = row["prompt_len"]
    ids = np.asarray(row["token_ids"], np.int32)
    mask = np.asarray(row["loss_mask"], np.int8).view(np.bool_)[n:]
    logprobs = np.asarray(old_logprobs(row), np.float32)[n:]
    weights = np.asarray(row["weights"], np.float32)[n:] * mask
    # The advantages are computed as in `row.weighted`. The product is rounded to float32 only once, as it is when a
    # trainer makes a tensor from the list that `row.weighted` returns.
    advantages = np.asarray(row["advantages"])[n:] * weights.astype(np.float64)
    if row["anchor_logprobs"]:
        advantages *= np.exp(logprobs - np.asarray(row["logprobs"], np.float64)[n:])
    experts, kept = _replayed(row)
    return Sample(
        ids[:n],
        ids[n:],
        mask,
        logprobs,
        advantages.astype(np.float32),
        float(weights.sum(dtype=np.float64)),
        target=row["return"] or 0.0,  # Only a tree or a teacher trains a row without a return.
        experts=experts,
        kept=kept,
        top=_top.of_response(row),
        teacher=taught(row),
        pictures=row.get("pictures") or (),
        spans=_sampling.spans(row),
        weights=None if np.array_equal(weights, mask) else weights,
    )
