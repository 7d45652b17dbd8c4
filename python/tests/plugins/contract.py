"""The suite that each plug-in runs: a batch must make the updates that a plain computation from its stored rows makes.

A trainer joins with a subclass of `Contract` and `PluginTest` that lists its cases and implements `run_batch`.
"""

import collections
import dataclasses
import itertools
import os
import pathlib
import statistics
from collections.abc import Iterable, Sequence

import torch
from focus_rollouts import Row, info, trainable
from plugged import FOLDS, MODEL, TASKS, TREE, mean_reward

SIZE = 4  # of a group
KL, ENTROPY = 0.7, 0.3  # large coefficients, so that a wrong term cannot hide behind the policy gradient
# The reference model has the logits of the policy times this. Below 1, rare tokens would reach verl's limit for KL.
REFERENCE = 1.3
HERE = pathlib.Path(__file__).parent
JOBS = {
    "groups": [],
    "folds": [FOLDS[3]],
    "tree": [TREE],
    "subagents": [f"context={HERE / 'delegating.py'}"],
    "history": [],  # its chat template rewrites the history, which a plug-in cannot know at the start
}
Key = tuple[tuple[int, ...], tuple[int, ...]]


@dataclasses.dataclass(frozen=True)
class Case:
    """averaging: `tokens` is one mean, `groups` and `rollouts` are means of means, and `sums` is a mean of sums of rollouts.

    `batch` divides each update by an equal part of the tokens of the batch.
    """

    job: str
    updates: int
    averaging: str
    terms: str = "plain"  # `kl` adds KL with the estimator k3, and `penalties` adds entropy too


@dataclasses.dataclass
class Update:
    sequences: list[Key]
    gradient: torch.Tensor


class Bigrams(torch.nn.Sequential):
    """A cheap policy, for trainers whose own workers do not run here."""

    def __init__(self) -> None:
        torch.manual_seed(0)
        super().__init__(torch.nn.Embedding(1152, 8), torch.nn.Linear(8, 1152))


def every(jobs: Iterable[str], averagings: Iterable[str], terms: Iterable[str] = ("plain",)) -> list[Case]:
    return [Case(*values) for values in itertools.product(jobs, (1, 2), averagings, terms)]


def key(ids: Iterable[int], response_mask: Iterable[int]) -> Key:
    return tuple(map(int, ids)), tuple(map(int, response_mask))


def key_of(row: Row) -> Key:
    return key(row["token_ids"], row["loss_mask"][row["prompt_len"] :])


def scores(model: torch.nn.Module, ids: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor, torch.Tensor]:
    """Returns the logprobs, those of the reference, and the entropies, for all tokens but the first."""
    out = model(ids[None])
    logits = getattr(out, "logits", out)[0, :-1]
    policy = torch.distributions.Categorical(logits=logits)
    reference = torch.distributions.Categorical(logits=REFERENCE * logits.detach())
    return policy.log_prob(ids[1:]), reference.log_prob(ids[1:]), policy.entropy()


def take_gradient(model: torch.nn.Module) -> torch.Tensor:
    gradient = torch.cat([one.grad.flatten() for one in model.parameters()])
    model.zero_grad()
    return gradient


def weight(rows: Iterable[Row]) -> float:
    return sum(w for one in rows for w in itertools.compress(one["weights"], one["loss_mask"]))


def divisor(case: Case, row: Row, update: Sequence[Row], batch: Sequence[Row]) -> float:
    groups = len(TASKS) / case.updates
    return {
        "tokens": weight(update),
        "batch": weight(batch) / case.updates,
        "groups": groups * weight(one for one in update if one["group_id"] == row["group_id"]),
        "rollouts": groups * SIZE * weight(one for one in update if one["rollout_id"] == row["rollout_id"]),
        "sums": groups * SIZE,
    }[case.averaging]


class Contract:
    usual: Sequence[Case]
    further: Sequence[Case]  # they run with FOCUS_ALL_CASES=1
    model: torch.nn.Module

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        for case in [*cls.usual, *(cls.further if os.environ.get("FOCUS_ALL_CASES") else ())]:
            name = "_".join(map(str, ["test", *dataclasses.astuple(case)]))
            setattr(cls, name, lambda self, case=case: self.check(case))

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        """Trains `model` on TASKS with a learning rate of 0. Returns the updates and the reward of the trainer's own log.

        settings: those of the job. folder: that of the model which samples.
        """
        raise NotImplementedError

    def divisors(self, case: Case, row: Row, update: Sequence[Row], batch: Sequence[Row]) -> tuple[float, float]:
        """Returns what the trainer divides the policy gradient and KL by, and what it divides the entropy by."""
        both = divisor(case, row, update, batch)
        return both, both

    def plain_gradient(self, case: Case, update: Sequence[Row], batch: Sequence[Row]) -> torch.Tensor:
        for row in update:
            logprobs, reference, entropy = scores(self.model, torch.tensor(row["token_ids"]))
            advantages, weights, mask = (torch.tensor(row[name][1:]) for name in ("advantages", "weights", "loss_mask"))
            of_policy, of_entropy = self.divisors(case, row, update, batch)
            losses = -advantages * logprobs / of_policy
            if case.terms != "plain":
                losses += KL * ((reference - logprobs).exp() - (reference - logprobs) - 1) / of_policy
            if case.terms == "penalties":
                losses -= ENTROPY * entropy / of_entropy
            (losses * weights)[mask.bool()].sum().backward()
        return take_gradient(self.model)

    def check(self, case: Case) -> None:
        folder = self.rewriting()[0] if case.job == "history" else MODEL
        updates, reward = self.run_batch(case, [f"env={HERE / 'guessing.py'}", "reward=[]", *JOBS[case.job]], folder)
        rows = list(filter(trainable, self.rows()))
        self.assert_telling(case, rows)
        self.assertEqual(len(updates), case.updates)
        self.assertAlmostEqual(reward, mean_reward(self.rows()), places=5)
        trained = [[one for one in update.sequences if any(one[1])] for update in updates]
        self.assertCountEqual(itertools.chain(*trained), map(key_of, rows))
        by_key = {key_of(row): row for row in rows}
        for update, keys in zip(updates, trained):
            own = [by_key[one] for one in keys] if case.job == "groups" else self.whole_groups(case, rows, keys)
            want = self.plain_gradient(case, own, rows)
            self.assertLess(float((update.gradient - want).norm() / want.norm()), 1e-4)

    def whole_groups(self, case: Case, rows: list[Row], keys: list[Key]) -> list[Row]:
        """Returns the rows of an update, which must be its share of the groups."""
        outside = {row["group_id"] for row in rows if key_of(row) not in keys}
        own = [row for row in rows if row["group_id"] not in outside]
        self.assertEqual(len(own), len(keys), "a group is divided")
        self.assertEqual(len({row["group_id"] for row in own}), len(TASKS) / case.updates)
        return own

    def assert_telling(self, case: Case, rows: list[Row]) -> None:
        """The batch must have what its case is about."""
        sequences = collections.Counter(row["rollout_id"] for row in rows)
        if case.job == "tree":
            self.assertGreater(len(sequences), len(TASKS) * SIZE)
            self.assertGreater(max(max(row["weights"]) for row in rows), 1)
            return
        self.assertEqual(len(sequences), len(TASKS) * SIZE)
        if case.job != "groups":
            self.assertNotAlmostEqual(statistics.fmean(row["reward"] for row in rows), mean_reward(rows), places=2)
        if case.job == "subagents":
            self.assertTrue(any(info(row).get("volatile", {}).get("sub_agent") for row in rows))
