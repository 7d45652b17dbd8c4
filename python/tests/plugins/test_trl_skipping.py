"""Rows without a gradient skip the model. The oracle is `GRPOTrainer`, which computes all of the same rows."""

import dataclasses
import random
import types
from unittest import mock

import numpy as np
import test_trl_packing as packing
import torch
import trl
import two_ranks
from accelerate.utils import DistributedType
from focus_rollouts.plugins._samples import Sample
from focus_rollouts.plugins._trl import dealing, skipping
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import PluginTest
from test_packed_models import small
from test_trl_sampler import config, trainer_of
from test_trl_terms import in_two, tree_and_group
from trl import GRPOTrainer

flat = torch.nn.utils.parameters_to_vector
PROMPT = 20
ADAM = {"optim": "adamw_torch", "learning_rate": 0.01, "weight_decay": 0.1, "adam_epsilon": 1e-3}


def groups(*varies: bool) -> list[Sample]:
    """Returns groups of four rollouts. The first id of a prompt is 10 plus the number of its group."""
    rng, rows = random.Random(0), []
    for group, has_gradient in enumerate(varies):
        prompt = [10 + group, *rng.choices(range(100, 260), k=PROMPT - 1)]
        for number in range(4):
            ids = rng.choices(range(100, 260), k=rng.randint(3, 8))
            advantages = [rng.uniform(-1, 1) * has_gradient] * len(ids)
            numbers = [1] * len(ids), [-5.0] * len(ids), advantages, len(ids)
            rows.append(Sample(prompt, ids, *numbers, group=str(group), number=number))
    return rows


class Theirs(GRPOTrainer):
    """Gets its rows from `_samples`, as `FocusTrainer` does."""

    def __init__(self, model, job, pack_tokens, **more):
        super().__init__(model, lambda **_: None, **more)

    def _generate_and_score_completions(self, inputs):
        everyone = self._samples(inputs)
        rows = everyone[self.accelerator.process_index * len(inputs) :][: len(inputs)]

        def padded(name, dtype=torch.long):
            tensors = [torch.tensor(getattr(s, name), dtype=dtype) for s in rows]
            return torch.nn.utils.rnn.pad_sequence(tensors, batch_first=True)

        prompts, responses = padded("prompt"), padded("response")
        batch = {
            "prompt_ids": prompts,
            "prompt_mask": torch.ones_like(prompts),
            "completion_ids": responses,
            "completion_mask": padded("mask"),
            "advantages": padded("advantages", torch.float32)[:, 0],
            "num_items_in_batch": torch.tensor(sum(s.weight for s in everyone)),
        }
        ids = torch.cat([prompts, responses], 1)
        with torch.no_grad():
            old = self._get_per_token_logps_and_entropies(self.model, ids, torch.ones_like(ids), responses.size(1))
        return batch | {"old_per_token_logps": old[0]}


class SkippingTest(PluginTest):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(skipping, "_CHECKED_TOKENS", 1))
        self.enterContext(packing.without_fixed_costs())

    def trainer(self, model=None, **settings):
        return packing.Packing.trainer(self, model or small("qwen3"), **{"gradient_accumulation_steps": 4} | settings)

    def train(self, *batches, whole=True, **settings):
        trainer, passes, waiting = self.trainer(**settings), [], list(batches)
        trainer._samples = lambda _: list(waiting.pop(0))
        trainer._whole_rollouts = whole
        trainer._trains_trees = any(row.weights is not None for row in batches[0])
        trainer.model.get_input_embeddings().register_forward_pre_hook(
            lambda module, args: passes.append(args[0]) if module.training or not trainer.is_in_train else None
        )
        before = flat(trainer.model.parameters())
        trainer.train()
        return types.SimpleNamespace(
            change=flat(trainer.model.parameters()) - before,
            log=trainer.state.log_history[:-1],
            passes=passes,
            groups={one - 10 for ids in passes for one in ids.flatten().tolist() if 10 <= one < 20},
        )

    def assert_same_update(self, got, want):
        self.assertLess((got.change - want.change).norm() / want.change.norm(), 1e-4)
        for name in "loss", "grad_norm":
            np.testing.assert_allclose(*([line[name] for line in one.log] for one in (got, want)), 1e-4, 1e-5)

    def compare(self, *batches, whole=True, **settings):
        got = self.train(*batches, whole=whole, **settings)
        self.assert_same_update(got, self.train(*batches, kind=Theirs, **settings))
        return got

    def test_each_loss_makes_the_update_of_trl(self):
        for loss in skipping._LOSSES:
            with self.subTest(loss):
                got = self.compare(groups(False, True, False, True), loss_type=loss, num_iterations=2, max_steps=2)
                self.assertEqual(got.groups, {1, 3})

    def test_single_rows_and_the_rows_of_a_job(self):
        for settings in {"pack_tokens": 0}, {"whole": False}, {"whole": False, "pack_tokens": 0, "loss_type": "grpo"}:
            with self.subTest(settings):
                self.assertEqual(self.compare(groups(True, False, True, True), **settings).groups, {0, 2, 3})

    def test_each_update_of_a_generation_keeps_its_rows(self):
        settings = {"steps_per_generation": 4, "gradient_accumulation_steps": 2, "max_steps": 2}
        got = self.compare(groups(True, False, True, False), importance_sampling_level="sequence", **settings)
        self.assertEqual(got.groups, {0, 2})

    def test_two_ranks(self):
        def train():
            settings = {"per_device_train_batch_size": 2, **two_ranks.CONFIG}
            # TRL gives all rows with a gradient to the second rank.
            self.assertEqual(self.compare(groups(False, False, False, True), **settings).groups, {3})
            settings |= {"steps_per_generation": 4, "gradient_accumulation_steps": 2, "max_steps": 4, **ADAM}
            self.compare(groups(True, True, False, True), groups(*[False] * 4), pack_tokens=0, **settings)

        two_ranks.run(self.dir, train)

    def test_a_batch_without_a_gradient_still_steps_the_optimizer(self):
        silent = groups(*[False] * 4)
        masked = [dataclasses.replace(row, mask=[0] * len(row.mask), weight=0) for row in groups(*[True] * 4)]
        got = self.compare(groups(*[True] * 4), silent, masked, max_steps=3, **ADAM)
        self.assertEqual([line["entropy"] > 0 for line in got.log], [True, True, False])

    def test_folds_and_trees_keep_their_divisors(self):
        # The second group has other ids than the first, so a pack cannot compute it for free.
        silent = [dataclasses.replace(row, group="other") for row in groups(True, False)[4:]]
        for rows, loss in (in_two(groups(True) + silent), "grpo"), (tree_and_group()[0] + silent, "dapo"):
            with self.subTest(loss):
                got = self.train(rows, whole=False, loss_type=loss)
                with mock.patch.object(dealing, "may_skip", return_value=False):
                    want = self.train(rows, whole=False, loss_type=loss)
                self.assert_same_update(got, want)
                self.assertLess(*(sum(ids.numel() for ids in one.passes) for one in (got, want)))

    def test_a_prompt_is_computed_once_and_other_steps_make_no_pass(self):
        rows = groups(False, True, False, False)
        [ids] = self.train(rows, per_device_train_batch_size=2, gradient_accumulation_steps=8).passes
        prefixes = {tuple(row.response[:n]) for row in rows[4:8] for n in range(1, len(row.response))}
        self.assertEqual(ids.numel(), PROMPT + len(prefixes))

    def test_sharded_weights_get_a_pass_in_each_step(self):
        for kind in DistributedType.FSDP, DistributedType.DEEPSPEED:
            self.assertFalse(skipping.may_idle(types.SimpleNamespace(distributed_type=kind)))
        with mock.patch.object(dealing, "may_idle", return_value=False):
            self.assertEqual(len(self.compare(groups(False, True, False, False)).passes), 4)

    def test_the_metrics_are_those_of_the_computed_rows(self):
        rows, settings = groups(True, False, False, False), {"num_iterations": 2, "max_steps": 2, "learning_rate": 0}
        got = self.train(rows, **settings)
        want = self.train(rows[:4], kind=Theirs, gradient_accumulation_steps=1, **settings)
        self.assertAlmostEqual(got.log[0]["entropy"], want.log[0]["entropy"], places=5)

    def test_an_evaluation_computes_all_rows(self):
        trainer = self.trainer()
        trainer.model.eval()
        [parts] = trainer._deal(groups(True, False), 1, 8)
        self.assertEqual(sum(len(part["samples"]) for part in parts), 8)

    def test_what_needs_all_rows(self):
        class Loss(GRPOTrainer):
            def _compute_loss(self, model, inputs):
                return super()._compute_loss(model, inputs)

        class Mixed(FocusTrainer, Loss):
            pass

        class Harmless(FocusTrainer):
            def log(self, *args):
                pass

        separate = small("qwen3")
        separate.model.layers[0].mlp.experts = torch.nn.ModuleList()
        methods = "compute_loss _compute_loss _get_per_token_logps_and_entropies training_step _prepare_inputs"
        for settings in [
            {"beta": 0.1},
            {"entropy_coef": 0.1},
            {"use_adaptive_entropy": True},
            {"top_entropy_quantile": 0.5},
            {"loss_type": "bnpo"},
            {"neftune_noise_alpha": 5},
            {"model": small("mixtral"), "router_aux_loss_coef": 0.1},
            {"model": separate},
            {"kind": Mixed},
            *({"kind": type("Own", (FocusTrainer,), {name: lambda *_: None})} for name in methods.split()),
        ]:
            with self.subTest(settings):
                self.assertFalse(skipping.may_skip(self.trainer(**settings)))
        trainer = self.trainer(small("mixtral"), kind=Harmless)
        self.assertTrue(skipping.may_skip(trainer))
        for patch in mock.patch.object(trainer, "compute_loss"), mock.patch.object(trl, "__version__", "1.99.0"):
            with patch:
                self.assertFalse(skipping.may_skip(trainer))

    def test_a_term_that_needs_all_rows_gets_them(self):
        got = self.train(groups(False, True, False, False), entropy_coef=0.5)
        self.assertEqual(got.groups, {0, 1, 2, 3})


class SampleTest(PluginTest):
    def test_a_batch_without_a_gradient_is_still_checked(self):
        args = config(self.dir, max_completion_length=24, gradient_checkpointing=False)
        trainer = trainer_of(args, None, reward_funcs=lambda completions, **_: [0.0] * len(completions))
        trainer.model.model.norm.register_forward_hook(lambda norm, _, hidden: -hidden if norm.training else hidden)
        self.assertRaisesRegex(ValueError, "logprobs differ", trainer.train)

    def test_the_sample_fills_an_update_up_to_128_trained_tokens(self):
        def row(advantage, trained=1):
            return Sample([1], [2] * 64, [0, trained] * 32, [0.0] * 64, [0.0, advantage] * 32)

        live, silent, masked = row(-1.0), row(0.0), row(1.0, trained=0)
        for lives, silents in (0, 4), (3, 1), (4, 0), (6, 0):
            kept = skipping.needed([masked] + [silent] * 9 + [live] * lives)
            self.assertEqual(kept, [live] * lives + [silent] * silents)

    def test_one_picture_stays(self):
        live, silent = groups(*[True] * 8), [dataclasses.replace(row, pictures=[{}]) for row in groups(False)]
        self.assertEqual(skipping.needed(live + silent), live + silent[:1])
        live[0] = dataclasses.replace(live[0], pictures=[{}])
        self.assertEqual(skipping.needed(live + silent), live)
