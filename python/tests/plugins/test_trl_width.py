"""A pass is as wide as its longest sequence. The oracle is TRL's own forward pass, with prompts and responses padded apart."""

import dataclasses
import random
from unittest import mock

import numpy as np
import test_trl_packing as packing
from focus_rollouts.named import Sets
from focus_rollouts.plugins._samples import Sample
from plugged import PluginTest
from test_packed_models import small

# The lengths of prompts and responses: a conversation, its notes, and two rows between them.
LENGTHS = (3, 37), (38, 4), (20, 15), (1, 2)
LONGEST = 42
ONE_PASS = {"pack_tokens": 0, "gradient_accumulation_steps": 1}


def folded() -> list[Sample]:
    rng = random.Random(0)
    rows = []
    for prompt, response in LENGTHS:
        ids = rng.choices(range(4, 260), k=prompt + response)
        mask = [int(at % 5 != 2) for at in range(response)]
        advantages = [rng.uniform(-1, 1)] * response
        rows.append(
            Sample(ids[:prompt], ids[prompt:], mask, [-5.0] * response, advantages, sum(mask), number=len(rows))
        )
    return rows


def with_sampling_mask(row: Sample) -> Sample:
    sets = [[one, *range(one % 4)] * trained for one, trained in zip(row.response, row.listed_mask())]
    return dataclasses.replace(row, kept=Sets(np.concatenate(sets).astype(np.int32), np.cumsum([0, *map(len, sets)])))


class WidthTest(PluginTest):
    trainer = packing.Packing.trainer
    train = packing.Packing.train

    def check(self, rows: list[Sample], width: int = LONGEST, kind: str = "qwen3", **config: object) -> None:
        got = self.train(small(kind), rows, **ONE_PASS, **config)
        with mock.patch("focus_rollouts.plugins._trl.loss.narrowed", lambda wide, _: wide.run()):
            want = self.train(small(kind), rows, **ONE_PASS, **config)
        self.assertEqual(set(got.tokens), {len(rows) * width})
        self.assertLess((got.change - want.change).norm() / want.change.norm(), 1e-4)
        np.testing.assert_allclose(got.losses, want.losses, atol=1e-4)

    def test_every_loss(self) -> None:
        for loss in "dapo", "cispo", "dr_grpo", "grpo", "bnpo", "sapo", "luspo", "vespo":
            with self.subTest(loss):
                self.check(folded(), loss_type=loss)

    def test_settings(self) -> None:
        for config in [
            {"beta": 0.5, "num_iterations": 2, "max_steps": 2, "importance_sampling_level": "sequence"},
            {"entropy_coef": 0.5, "top_entropy_quantile": 0.45, "off_policy_mask_threshold": 0.5},
            {"kind": "mixtral", "router_aux_loss_coef": 0.5},
            {"kind": "gemma3_text", "pad_to_multiple_of": 8, "width": 48},
            {"pad_to_multiple_of": 128, "width": 128},
        ]:
            with self.subTest(config):
                self.check(folded(), **config)

    def test_sampling_masks(self) -> None:
        self.check(list(map(with_sampling_mask, folded())), beta=0.5, entropy_coef=0.5)
        with packing.scoring_as_on_cuda():
            self.check(list(map(with_sampling_mask, folded())), beta=0.5, entropy_coef=0.5)

    def test_a_plain_script_and_neftune_keep_the_width_of_trl(self) -> None:
        self.check(folded(), 38 + 37, whole=True)
        self.check(folded(), 38 + 37, neftune_noise_alpha=5.0)

    def test_a_script_with_a_rewritten_history_is_narrow(self) -> None:
        self.check([dataclasses.replace(row, number=0) for row in folded()], whole=True, beta=0.5)
