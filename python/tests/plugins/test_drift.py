"""The temperature of a pack, and `check_logprobs`. The oracles are the program's sampler and the warpers of transformers."""

import random
import unittest
import warnings

import runs
import torch
from focus_rollouts import Run, _drift, check_logprobs, hf, pack, trainable
from focus_rollouts._rows import _sampling
from focus_rollouts.plugins._sampler.logits import _logprobs
from focus_rollouts.plugins._sampler.requests import Distribution
from test_trl_check import disturbed
from test_trl_plugin import load

FOLD = "context={kind: summarize, in_place: true, trigger: {kind: turns, every: 1}, max_reply_tokens: 8, sampling: {temperature: 1.6}}"


def rows_of(*settings):
    return list(
        filter(
            trainable, Run(runs.play("quickstart", "tasks.count=2", "search={kind: group, size: 4}", *settings)).rows()
        )
    )


class DriftTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(torch.no_grad())
        self.enterContext(warnings.catch_warnings())
        warnings.filterwarnings("error", ".*logprobs-unchecked")

    def test_a_pack_has_the_temperature_of_its_logprobs(self):
        model = load()
        for settings in [
            ["sampling.temperature=1.5"],
            ["sampling.temperature=0"],
            ["sampling.temperature=1.5", "policy.logprobs=raw"],
            ["sampling={temperature: 1.5, top_k: 2}", "arrays=[sampling_mask]"],
            ["search.proposal=[{name: hot, temperature: 1.5}]"],
            ["sampling.temperature=0.7", "agent.max_steps=3", FOLD],
        ]:
            with self.subTest(settings):
                rows = rows_of(*settings)
                self.assertEqual(any(row["temperature"] is None for row in rows), FOLD in settings)
                [packed] = pack(rows)
                for got in hf.logprobs(model, packed), hf.picked([packed], *hf.distributions(model, packed)):
                    torch.testing.assert_close(got, torch.tensor(packed.old_logprobs), rtol=0, atol=2e-4)
                    self.assertLess(check_logprobs(packed, got), 1e-4)

    def test_one_prefix_at_two_temperatures(self):
        row = rows_of("sampling.temperature=1.5")[0]
        [packed] = pack([row, row | {"temperature": 1.0}])
        self.assertRaisesRegex(ValueError, "different temperatures", hf.logprobs, load(), packed)

    def test_the_verdicts(self):
        [packed] = pack(rows_of("sampling.temperature=1.5"))
        self.assertRaisesRegex(ValueError, "other weights", check_logprobs, packed, hf.logprobs(disturbed(0.8), packed))
        self.assertRaisesRegex(ValueError, "differ", check_logprobs, packed, packed.old_logprobs * torch.nan)
        self.assertRaisesRegex(ValueError, "shape", check_logprobs, packed, packed.old_logprobs[1:])
        self.assertRaisesRegex(UserWarning, "quantised", check_logprobs, packed, packed.old_logprobs + 0.4)
        outlier = packed.old_logprobs.copy()
        outlier[0] -= len(outlier)
        self.assertAlmostEqual(check_logprobs(packed, outlier), 1, 4)
        [packed] = pack(rows_of("sampling={temperature: 1.5, top_k: 2}"))
        self.assertGreater(check_logprobs(packed, hf.logprobs(load(), packed)), 0)
        self.assertRaisesRegex(UserWarning, "sampling_mask", check_logprobs, packed, packed.old_logprobs - 5)

    def test_short_replies_are_judged_together(self):
        packs = [
            one
            for row in rows_of("agent.max_tokens=1", "agent.max_steps=1", "agent.final_answer=false")
            for one in pack([row])
        ]
        self.assertGreater(check_logprobs(packs[0], torch.tensor([-20])), 10)
        self.assertRaisesRegex(ValueError, "over 8 tokens", check_logprobs, packs, torch.tensor([-20] * 8))

    def test_truncation_explains_its_own_difference_and_no_gross_one(self):
        for seed in range(300):
            rng = random.Random(seed)
            how = Distribution(
                rng.uniform(0.3, 2), rng.choice([0, 1, 2, 20]), rng.choice([1, 0.95, 0.3]), rng.choice([0, 0.05, 1])
            )
            logits = rng.uniform(0, 8) * torch.randn(20, 100, generator=torch.Generator().manual_seed(seed))
            whole = torch.distributions.Categorical(logits=logits / how.temperature)
            differences = (whole.logits.amax(1) - _logprobs(logits, how).amax(1)).numpy()
            sampling = _sampling.of_tokens({"token_ids": [0] * 20} | how._asdict())
            for entropies in None, whole.entropy().numpy():
                self.assertLess(_drift.measured(differences, sampling, entropies).total, 1e-3, seed)
            self.assertTrue(_drift.measured(differences - 7, sampling, entropies).exceeds(_drift.QUANTISATION), seed)
