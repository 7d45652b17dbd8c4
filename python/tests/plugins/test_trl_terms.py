"""Updates of FocusTrainer from made-up rows. The oracle is TRL's loss for plain rollouts with the same tokens, in one pass."""

import collections
import dataclasses
import warnings

import test_trl_packing as packing
import torch
from focus_rollouts.plugins._samples import Sample
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import PluginTest
from test_packed_models import small
from test_trl_width import folded

PENALTIES = {"beta": 0.7, "entropy_coef": 0.3}
ADAPTIVE = {"use_adaptive_entropy": True, "entropy_target": 99, "entropy_coef_delta": 0.125, "entropy_coef": 0.25}


def only(row: Sample, tokens: range) -> Sample:
    mask = [trained * (at in tokens) for at, trained in enumerate(row.mask)]
    return dataclasses.replace(row, mask=mask, weight=sum(mask))


def in_two(rows: list[Sample]) -> list[Sample]:
    return [only(row, tokens) for row in rows for tokens in (range(1), range(1, len(row.mask)))]


def tree_and_group() -> tuple[list[Sample], list[Sample]]:
    """Returns rows with tokens of the weight 3, and plain rollouts that have those tokens three times."""
    first, second = folded()[:2]
    weights = [trained * (3.0 if at < 9 else 1.0) for at, trained in enumerate(first.mask)]
    advantages = [a * w for a, w in zip(first.advantages, weights)]
    shared = dataclasses.replace(first, advantages=advantages, weights=weights, weight=sum(weights))
    copies = [dataclasses.replace(only(first, range(9)), number=number) for number in (2, 3)]
    return [shared, second], [first, second, *copies]


class TermsTest(PluginTest):
    def trainer(self, rows: list[Sample], model: str = "qwen3", **config: object) -> FocusTrainer:
        trainer = packing.Packing.trainer(self, small(model), 0, **{"gradient_accumulation_steps": 1} | config)
        trainer._samples = lambda _: list(rows)
        trainer._trains_trees = any(row.weights is not None for row in rows)
        trainer.model.model.norm.weight.data *= 3  # away from the reference, and from equal entropies
        return trainer

    def change(self, trainer: FocusTrainer) -> torch.Tensor:
        before = torch.nn.utils.parameters_to_vector(trainer.model.parameters())
        trainer.train()
        return torch.nn.utils.parameters_to_vector(trainer.model.parameters()) - before

    def compare(self, rows: list[Sample], plain: list[Sample], **config: object) -> list[FocusTrainer]:
        trainers = [self.trainer(one, **config) for one in (rows, plain)]
        got, want = map(self.change, trainers)
        self.assertLess((got - want).norm() / want.norm(), 1e-4)
        return trainers

    def test_a_rollout_counts_the_same_in_two_rows(self) -> None:
        for loss in "dapo", "dr_grpo", "grpo", "sapo", "bnpo", "luspo":
            with self.subTest(loss):
                self.compare(in_two(folded()), folded(), loss_type=loss, **PENALTIES)

    def test_a_weight_counts_as_copies_also_off_policy(self) -> None:
        for loss in "dapo", "cispo", "dr_grpo":
            with self.subTest(loss):
                config = {"num_iterations": 2, "max_steps": 2, "use_bias_correction_kl": True}
                ours, _ = self.compare(*tree_and_group(), loss_type=loss, **PENALTIES, **config)
                self.assertIs(type(ours.beta), float)

    def test_the_entropy_coefficient_adapts_once_to_the_weighted_mean(self) -> None:
        for rows, plain in (in_two(folded()), folded()), tree_and_group():
            ours, theirs = self.compare(rows, plain, max_steps=2, **ADAPTIVE)
            self.assertEqual(ours.entropy_coef, 0.5)
            self.assertAlmostEqual(ours._last_world_entropy, theirs._last_world_entropy, places=4)

    def test_the_coefficient_adapts_only_to_the_tokens_above_the_quantile(self) -> None:
        plain = folded()
        doubled = [dataclasses.replace(s, weights=[2.0 * m for m in s.mask], weight=2 * s.weight) for s in plain]
        ours, theirs = (self.trainer(rows, top_entropy_quantile=0.3, **ADAPTIVE) for rows in (doubled, plain))
        ours.train()
        theirs.train()
        self.assertAlmostEqual(ours._last_world_entropy, theirs._last_world_entropy, places=4)

    def test_more_passes_add_no_load_balancing(self) -> None:
        plain = [dataclasses.replace(folded()[2], number=number) for number in range(4)]
        self.compare(in_two(plain), plain, model="mixtral", loss_type="dr_grpo", router_aux_loss_coef=0.5)

    def test_an_unknown_loss_is_told_once_and_may_adapt_beta(self) -> None:
        class Own(FocusTrainer):
            def _compute_loss(self, model: torch.nn.Module, inputs: dict) -> torch.Tensor:
                self.beta = self.beta * 2
                return model(inputs["completion_ids"]).logits.mean()

        for rows, terms in (tree_and_group()[0], ["KL", "entropy"]), (in_two(folded()[:2]), ["entropy"]):
            trainer = self.trainer(rows, kind=Own, max_steps=2, **PENALTIES)
            with warnings.catch_warnings(record=True, action="always") as caught:
                trainer.train()
            told = [str(one.message) for one in caught if "loss-unweighted" in str(one.message)]
            for term, text in zip(terms, told, strict=True):
                self.assertIn(term, text)
            self.assertEqual(trainer.beta, 4 * PENALTIES["beta"])

    def test_with_few_groups_each_iteration_trains_a_rollout_in_one_update(self) -> None:
        for rollouts, steps, accumulation in (4, 4, 2), (5, 6, 4), (4, 2, 3), (2, 4, 1):
            with self.subTest(rollouts=rollouts, steps=steps, accumulation=accumulation):
                rows = packing.rewritten(rollouts)
                dealt = self.trainer(rows, gradient_accumulation_steps=accumulation)._deal(rows, steps, 4)
                self.assertEqual(len(dealt), steps)
                trained = collections.Counter(
                    (step // steps, step // accumulation, row.number)
                    for step, parts in enumerate(dealt * 3)
                    for part in parts
                    for row in part["samples"]
                    if any(row.mask)
                )
                self.assertEqual(list(trained.values()), [len(rows) // rollouts] * 3 * rollouts)

    def test_an_update_without_a_rollout_has_no_gradient(self) -> None:
        for loss in "dapo", "dr_grpo":
            trainer = self.trainer(
                in_two(folded()[:1]), loss_type=loss, steps_per_generation=2, max_steps=2, **PENALTIES
            )
            trainer.train()
            self.assertEqual([line["grad_norm"] == 0 for line in trainer.state.log_history[:2]], [False, True])

    def test_all_steps_of_a_plain_batch_make_equally_many_passes(self) -> None:
        rows = packing.rewritten(17, turns=1)
        dealt = self.trainer(rows)._deal(rows, 4, 4)
        self.assertEqual([[len(part["samples"]) for part in parts] for parts in dealt], [[2, 3]] + [[2, 2]] * 3)

    def test_masked_rollouts_do_not_shrink_the_entropy_bonus(self) -> None:
        kept = folded()[:2]
        masked = [only(row, range(0)) for row in folded()[2:]]
        for loss in "dr_grpo", "grpo":
            with self.subTest(loss):
                trainers = self.compare(kept, kept + masked, loss_type=loss, **PENALTIES)
                self.assertAlmostEqual(*(one.state.log_history[0]["loss"] for one in trainers), places=4)

    def test_masked_rollouts_do_not_shrink_the_load_balancing(self) -> None:
        kept = folded()[:1]
        masked = [dataclasses.replace(only(kept[0], range(0)), number=number) for number in (1, 2, 3)]
        self.compare(kept, kept + masked, model="mixtral", loss_type="dr_grpo", router_aux_loss_coef=0.5)

    def test_a_partial_batch_of_an_evaluation_has_its_whole_loss(self) -> None:
        trainers = [self.trainer(folded()[:2], loss_type="dr_grpo", per_device_eval_batch_size=n) for n in (8, 2)]
        self.assertAlmostEqual(*(one.evaluate(one.train_dataset.take(1))["eval_loss"] for one in trainers), places=5)

    def test_padding_stays_out_of_the_logged_entropy_and_kl(self) -> None:
        padded, full = (self.trainer(folded()[:1], gradient_accumulation_steps=n, **PENALTIES) for n in (4, 1))
        padded.train()
        full.train()
        for name in "entropy", "kl", "entropy_coef":
            self.assertAlmostEqual(padded.state.log_history[0][name], full.state.log_history[0][name], places=5)

    def test_an_update_without_a_rollout_logs_what_one_of_masked_rollouts_does(self) -> None:
        for rows in [], [only(row, range(0)) for row in folded()]:
            trainer = self.trainer(rows, **PENALTIES)
            trainer.train()
            self.assertEqual([trainer.state.log_history[0][name] for name in ("entropy", "kl")], [0, 0])
