"""`gae`, the packs and the converters on real runs. test_critic_oracle.py shows that the rule is right."""

import os
import tempfile
import unittest
import warnings

import numpy as np
import runs
from focus_rollouts import Job, JobError, Run, filled, gae, info, pack, play, trainable, trainers, weighted, whitened
from focus_rollouts.credit import _optimised_reward
from focus_rollouts.groups import _rollouts
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._samples import scored

CRITIC, ALONE = "credit=critic", "search.size=1"


def values_for(rows):
    generator = np.random.default_rng(0)
    return [generator.normal(size=len(row["token_ids"])) for row in rows]


def by_definition(values, target, lam):
    """Returns the λ-weighted mean of the n-step advantages, which is how the paper of GAE defines it."""
    found = []
    for t, value in enumerate(values):
        later = values[t + 1 :]
        bootstrapped = sum((1 - lam) * lam**n * other for n, other in enumerate(later))
        found.append(bootstrapped + lam ** len(later) * target - value)
    return np.array(found)


class GaeTest(unittest.TestCase):
    def setUp(self):
        self.rows = list(Run(runs.flaky_folds()).rows())
        self.values = values_for(self.rows)

    def test_each_sequence_ends_in_its_return(self):
        self.assertTrue(any(trainable(row) and row["return"] != row["reward"] for row in self.rows), "no penalty")
        self.assertFalse(all(map(trainable, self.rows)))
        for row, values, found in zip(self.rows, self.values, gae(self.rows, self.values, 0.9, 0.7), strict=True):
            if not trainable(row):
                self.assertIsNone(found)
                continue
            advantages, returns = found
            mask = np.array(row["loss_mask"], bool)
            own = values[mask]
            np.testing.assert_allclose(advantages[mask], by_definition(own, row["return"], 0.9), atol=1e-12)
            np.testing.assert_allclose(returns[mask], own + by_definition(own, row["return"], 0.7), atol=1e-12)
            self.assertFalse(advantages[~mask].any() or returns[~mask].any())

    def test_both_lambdas_are_1_by_default(self):
        rows = list(filter(trainable, self.rows))
        for row, values, (advantages, returns) in zip(rows, values_for(rows), gae(iter(rows), values_for(rows))):
            np.testing.assert_allclose(returns, row["return"] * np.array(row["loss_mask"]), atol=1e-12)
            np.testing.assert_allclose(advantages, (row["return"] - values) * row["loss_mask"], atol=1e-12)

    def test_only_the_values_of_trained_tokens_are_read(self):
        holes = [np.where(row["loss_mask"], own, np.nan) for row, own in zip(self.rows, self.values)]
        holes = [own.tolist() if trainable(row) else None for row, own in zip(self.rows, holes)]
        np.testing.assert_equal(gae(self.rows, holes, 0.5), gae(self.rows, self.values, 0.5))

    def test_a_pack_gives_the_same_numbers(self):
        def critic(ids):
            return np.sin(np.cumsum(ids))

        want = gae(self.rows, [np.roll(critic(row["token_ids"]), 1) for row in self.rows], 0.9, 0.7)
        packs = pack(self.rows, max_tokens=600)
        self.assertTrue(len(packs) > 1 and any(len(set(one.rows)) > 1 for one in packs))
        for one in packs:
            values = np.sin(one.mask() @ one.ids)[one.predictors]
            advantages, returns = one.gae(values, 0.9, 0.7)
            for number in set(one.rows):
                mask = np.array(self.rows[number]["loss_mask"], bool)
                np.testing.assert_allclose(advantages[one.rows == number], want[number].advantages[mask], atol=1e-12)
                np.testing.assert_allclose(returns[one.rows == number], want[number].returns[mask], atol=1e-12)
            with self.assertRaisesRegex(ValueError, f"pass {len(values)}, one for each term"):
                one.gae(values[1:])

    def test_bad_arguments_are_named(self):
        row = next(filter(trainable, self.rows))
        size = len(row["token_ids"])
        unknown = {key: value for key, value in row.items() if key != "method"}
        for why, arguments in {
            f"sequence 1: .* pass {size}, one for each token": ([row, row], [[0] * size, [0] * (size - 1)]),
            rf"shape \({size}, 1\)": ([row], [[[0]] * size]),
            "not a finite number": ([row], [[np.inf] * size]),
            "its values cannot be None": ([row], [None]),
            "1 sequences and 0 lists": ([row], []),
            "^lam is 1.5": ([], [], 1.5),
            "^critic_lam is nan": ([], [], 1, np.nan),
            "lacks the key `method`": ([unknown], [[0] * size]),
            "no `return`": ([row | {"return": None}], [[0] * size]),
        }.items():
            with self.subTest(why), self.assertRaisesRegex(ValueError, why):
                gae(*arguments)
        for wrong in row, pack([row]):
            with self.assertRaisesRegex(TypeError, "takes a list of training sequences"):
                gae(wrong, [[0] * size])


# Each job that a critic cannot train, with the key that the error must name.
UNFIT = {
    "search={kind: pairs, roots: 2}": "search: {?(kind: )?group",
    "search.proposal=[{name: anchor}, {name: hot, temperature: 1.3}]": "proposal",
    "search.pilot=2": "pilot",
    "search.until_spread=9": "until_spread",
    "credit={kind: KIND, overlong: soft, soft_overlong: {max: 16, buffer: 12}}": "overlong.*soft",
    "credit={kind: KIND, drop_zero_spread: true}": "drop_zero_spread",
    "credit={kind: KIND, singleton: drop}": "singleton",
}


class UnfitJobsTest(unittest.TestCase):
    def test_gae_refuses_each_of_their_sequences(self):
        for setting, why in (UNFIT | {"credit=fold": "write `credit: critic`"}).items():
            rows = list(Run(runs.play("train/job", setting.replace("KIND", "grpo"))).rows())
            self.assertTrue(any(map(trainable, rows)))
            for row in rows:
                with self.subTest(setting), self.assertRaisesRegex(ValueError, why):
                    gae([row], values_for([row]))
            (packed,) = pack(rows)
            with self.subTest(setting), self.assertRaisesRegex(ValueError, why):
                packed.gae(np.zeros(len(packed.rows)))

    def test_a_job_for_a_critic_does_not_start(self):
        combined = "credit={kind: combine, terms: [{method: critic}]}"
        more = {"credit={kind: KIND, gamma: 0.9}": "gamma", combined: "cannot be added"}
        for setting, why in (UNFIT | more).items():
            with self.subTest(setting), tempfile.TemporaryDirectory() as out, self.assertRaisesRegex(JobError, why):
                Job(
                    runs.REPOSITORY / "examples/train/job.yaml",
                    out=out,
                    set=[CRITIC, setting.replace("KIND", "critic")],
                )

    def test_a_plug_in_refuses_them_before_its_servers_start(self):
        more = {"credit={kind: KIND, gamma: 0.9}": "gamma", "credit=fold": "remove `credit`"}
        for setting, why in (UNFIT | more).items():
            problems = JobFile(os.devnull, [setting.replace("KIND", "grpo")]).follow_critic("--ppo")
            (problem,) = filter(problems.get, problems)
            self.assertRegex(problem, f"--ppo.*{why}")

    def test_a_plug_in_replaces_only_the_baseline(self):
        for kind in "grpo", "drgrpo", "rloo", "critic":
            file = JobFile(os.devnull, [f"credit={{kind: {kind}, overlong: mask}}"])
            self.assertFalse(any(file.follow_critic("--ppo").values()))
            self.assertEqual(
                file.training(Sampling(1, 9, 1, 1, None))["credit"], {"kind": "critic", "overlong": "mask"}
            )
            self.assertEqual(any(file.without_critic("add one").values()), kind == "critic")


class GroupsOfOneTest(unittest.TestCase):
    def test_they_are_trained_without_a_warning(self):
        keys = {"env": {"kind": "calculator", "max_ops": 3}, "tasks": {"count": 24}, "policy": "tinylm"}
        with (
            tempfile.TemporaryDirectory() as out,
            warnings.catch_warnings(action="error"),
            Job(keys, out=out, credit="critic", search={"size": 1}, agent={"max_tokens": 64}) as job,
        ):
            batch = job.batch(groups=24)
            rows = batch.rows()
            for row in rows:
                self.assertEqual(trainers.slime(row)["metadata"]["focus_advantage"], row["return"])
        self.assertEqual({row["return"] for row in rows}, {0, 1})
        self.assertEqual(batch.metrics["zero_spread"], 0)
        for row in rows:
            self.assertTrue(trainable(row))
            self.assertNotIn("zero_spread", info(row))
            self.assertEqual(weighted(row), [row["return"] * trained for trained in row["loss_mask"]])
        self.assertTrue(all(any(weighted(row)) for row in whitened(rows)))

    def test_the_only_scored_rollout_of_a_larger_group_is_trained(self):
        groups = Run(runs.flaky(CRITIC, "search.size=2", "tasks.count=24")).groups()
        lone = [row for group in groups for row in filter(trainable, group) if row["trained_rollouts"] == 1]
        self.assertIn(0, [row["return"] for row in lone])
        for row in lone:
            self.assertEqual(trainers.verl(row)["response_mask"], row["loss_mask"][row["prompt_len"] :])


class Walk:
    def reset(self, **row):
        self.room = 0

    def step(self, reply):
        self.room += 1
        return f"Room {self.room} is empty.", 1.0, self.room == 6


class PenaltyTest(unittest.TestCase):
    """The embedded model writes no structured notes, so the first fold fails. Two steps have earned 2 by then."""

    def group(self, **more):
        notes = {"kind": "summarize", "trigger": {"kind": "turns", "every": 2}, "max_reply_tokens": 8}
        job = {"env": Walk, "policy": "tinylm", "context": notes | {"structured_summary": True} | more}
        out = self.enterContext(tempfile.TemporaryDirectory())
        limits = {"max_steps": 20, "max_tokens": 8, "max_fold_failures": 1}
        (group,) = play(job, agent=limits, search={"size": 2}, tasks=["Walk on."], out=out, quiet=True).groups()
        return group

    def test_converters_and_plug_ins_keep_the_penalty(self):
        for more, sequences in ({}, 2), ({"in_place": True}, 1):
            with self.subTest(more), warnings.catch_warnings(action="ignore"):
                group = self.group(**more)
                rows = _rollouts(group)[0]
                self.assertEqual((len(rows), rows[-1]["reward"], rows[-1]["return"]), (sequences, 2, 1.8))
                self.assertEqual({trainers.slime(row)["reward"] for row in rows}, {1.8})
                self.assertEqual({one["reward_score"] for one in trainers.verl_session(group, 0, 0)}, {1.8})
                self.assertEqual(trainers.slime(filled(group, 3)[-1])["reward"], 1.8)
                self.assertEqual({(one.reward, one.target) for one in scored(group)[0]}, {(2, 1.8)})

    def test_a_program_may_still_write_its_own_reward(self):
        for row in Run(runs.play("train/job")).rows():
            self.assertEqual(trainers.verl(row | {"reward": 0.25})["reward_score"], 0.25)
        (punished,), _ = _rollouts(self.group(in_place=True))
        self.assertAlmostEqual(_optimised_reward(punished | {"reward": 5.0}), 4.8)
        self.assertEqual(_optimised_reward({"row": 0, "is_last_row": 1, "reward": 5.0}), 5)
