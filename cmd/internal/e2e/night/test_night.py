"""The oracle must notice each kind of wrong step, and the plans must have each kind of fault."""

import itertools
import unittest
from typing import Any

import model
import oracle
import plan
import tokens

WEIGHTS = [model.FIRST_WEIGHTS, 71, 72]


def row(task: int, version: int, *, has_parcel: bool = True) -> dict[str, Any]:
    call = tokens.call("fetch", f'{{"ticket": "t{task}"}}')
    prompt = tokens.encode(f"Fetch parcel {task}.{call}{model.PARCEL if has_parcel else 'too late'}")
    reply = tokens.encode("got 2048" if has_parcel else "lost 2048")
    return {
        "token_ids": prompt + reply,
        "loss_mask": [0] * len(prompt) + [1] * len(reply),
        "logprobs": model.logprobs(prompt + reply, WEIGHTS[version]),
        "span_start": [0, len(prompt)],
        "span_version": ["", str(version)],
        "reward": task + (1024.5 if has_parcel else 0.5),
    }


def problems(*last_step: dict[str, Any], frozen: tuple[str, ...] = ()) -> str:
    """Checks a training of three tasks, in which each of these rows is a group of the third step."""
    steps = [[[row(0, 0)]], [[row(1, 0)]], [[one] for one in last_step]]
    return "\n".join(oracle.problems({"steps": steps, "weights": WEIGHTS}, 3, 1, frozen))


class Oracle(unittest.TestCase):
    def test_accepts_right_steps(self) -> None:
        self.assertEqual(problems(row(2, 1)), "")
        self.assertEqual(problems(row(2, 2, has_parcel=False), frozen=("t1",)), "")

    def test_notices_wrong_steps(self) -> None:
        for want, got in {
            "task 2 was trained 0 times": problems(row(2, 1) | {"reward": None}),
            "task 1 was trained 2 times": problems(row(1, 1), row(2, 1)),
            "the reward is 1025.5, want 1026.5": problems(row(2, 1) | {"reward": 1025.5}),
            "other weights have sampled them": problems(row(2, 0) | {"span_version": ["", "2"]}),
            "have the version '0'": problems(row(2, 0)),
            "blamed for a suspension": problems(row(2, 1, has_parcel=False), frozen=("t2",)),
        }.items():
            self.assertIn(want, got)


class Plans(unittest.TestCase):
    def test_two_seeds_have_every_kind_of_fault(self) -> None:
        for seed in range(0, 20, 2):
            faults = plan.faults(seed) + plan.faults(seed + 1)
            kinds = {(fault.action, fault.target) for fault in faults}
            self.assertLessEqual(set(itertools.product(plan.ACTIONS, plan.TARGETS)), kinds)
            self.assertLessEqual({(illness, "replica") for illness in plan.ILLNESSES}, kinds)
            self.assertIn("update", {fault.moment for fault in faults})
