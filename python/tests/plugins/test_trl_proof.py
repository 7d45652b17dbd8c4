"""A training compares its first pack with single sequences, and goes on without packs if they differ."""

import dataclasses
import itertools
import warnings
from unittest import mock

import test_trl_packing as packing
import torch
import two_ranks
from accelerate.utils import gather_object
from focus_rollouts._models._tree import attention, plan
from focus_rollouts.plugins._trl import loss
from peft import LoraConfig
from plugged import PluginTest
from test_packed_models import small
from test_trl_packing import rewritten

RIGHT = attention.attend


def losing(name):
    return lambda *args, **more: RIGHT(*args, **more | {name: None})


def at_the_top_left(module, query, key, value, tree, *, scaling, **_):
    """Aligns the new tokens of each leaf with the start of its path, as `is_causal` does."""
    tree.follow(attention.STEP, 1, key.size(2))
    found = []
    for call in plan.calls(tree.ends, None):
        for queries, keys in zip(
            itertools.pairwise(call.start + call.query_bounds), itertools.pairwise(call.key_bounds)
        ):
            path = call.keys[slice(*keys)]
            given = query[:, :, slice(*queries)], key[:, :, path], value[:, :, path]
            found.append(
                torch.nn.functional.scaled_dot_product_attention(*given, is_causal=True, scale=scaling, enable_gqa=True)
            )
    return torch.cat(found, 2).transpose(1, 2), None


class ProofTest(PluginTest):
    trainer = packing.Packing.trainer
    train = packing.Packing.train

    def setUp(self):
        super().setUp()
        self.enterContext(packing.without_fixed_costs())
        self.caught = self.enterContext(warnings.catch_warnings(record=True, action="always"))

    def told(self):
        return [text for one in self.caught if "[packs-off]" in (text := str(one.message))]

    def assert_falls_back(self, model, wrong, rows=None, **config):
        """The training is that of `pack_tokens=0` in every bit."""
        rows = rows or rewritten()
        want = self.train(model(), rows, pack_tokens=0, max_steps=2, **config)
        with mock.patch.object(attention, "attend", wrong):
            got = self.train(model(), rows, max_steps=2, **config)
        self.assertFalse(got.proof.holds)
        self.assertEqual(got.tokens, want.tokens)
        self.assertTrue(torch.equal(got.change, want.change))

    def test_a_wrong_attention_falls_back_and_is_told_once(self):
        script = {"rows": rewritten(rollouts=8, turns=1), "whole": True}
        for name, model, wrong, config in [
            ("window", lambda: small("mistral"), losing("sliding_window"), script),
            ("cap", lambda: small("gemma2", attn_logit_softcapping=0.1), losing("softcap"), {}),
            ("sinks", lambda: small("gpt_oss"), losing("s_aux"), {}),
            ("top left", lambda: small("llama"), at_the_top_left, {}),
            ("top left, in 16 bits", lambda: small("llama"), at_the_top_left, {"bf16": True}),
            ("NaN", lambda: small("llama"), lambda *args, **more: (RIGHT(*args, **more)[0] * torch.nan, None), {}),
        ]:
            with self.subTest(name):
                self.caught.clear()
                self.assert_falls_back(model, wrong, **config)
                [text] = self.told()
                self.assertRegex(text, "single sequences.*differs from single sequences by")

    def test_right_packs_hold_in_16_bits_with_experts_and_few_tokens(self):
        trainer = self.trainer(small("qwen3_moe", "sdpa").bfloat16(), bf16=True, per_device_train_batch_size=2)
        trainer._cheaper = lambda *_: True
        for prompt, reply in itertools.product(range(20, 25), (2, 40)):
            trainer.pack_proof = None
            trainer._deal(rewritten(turns=2, prompt=prompt, reply=reply), 1, 2)
            self.assertTrue(trainer.pack_proof.holds, trainer.pack_proof)
            self.assertGreater(trainer.pack_proof.noise, 0)

    def test_it_changes_nothing_in_a_training_with_dropout(self):
        def train():
            lora = LoraConfig(target_modules="all-linear", lora_dropout=0.5, init_lora_weights=False)
            return self.train(small("qwen3"), rewritten(), peft=lora, max_steps=2, gradient_checkpointing=True)

        got = train()
        with mock.patch.object(loss, "proof_of", return_value=None):
            want = train()
        self.assertLess(got.proof.difference + got.proof.noise, 1e-4)
        self.assertTrue(torch.equal(got.change, want.change))
        self.assertEqual(got.metrics, want.metrics)

    def test_it_takes_three_passes_and_few_of_a_hundred_sequences(self):
        rows = rewritten(rollouts=1, turns=100)
        got = self.train(small("llama"), rows, max_steps=2, per_device_train_batch_size=2)
        self.assertEqual([count for count, _ in got.proof_shapes], [1, 2, 3])
        self.assertTrue(got.proof.holds)

    def test_code_that_is_replaced_when_the_training_starts(self):
        """transformers applies Liger in `train`, after the trainer has judged the model."""

        def replacing(name, change):
            def apply(model, _):
                module = getattr(model.model.layers[0], name)
                usual = module.forward
                module.forward = lambda *args, **more: change(usual(*args, **more))

            return mock.patch("transformers.trainer.apply_liger_kernel", apply)

        with replacing("mlp", lambda hidden: hidden):
            self.assertTrue(self.train(small("llama"), rewritten(), use_liger_kernel=True).proof.holds)
        with replacing("mlp", lambda hidden: hidden.roll(1, 1)):
            self.assertFalse(self.train(small("llama"), rewritten(), use_liger_kernel=True).proof.holds)
        with replacing("self_attn", lambda out: out), mock.patch.object(attention, "attend") as attend:
            self.assertIsNone(self.train(small("llama"), rewritten(), use_liger_kernel=True).proof)
            attend.assert_not_called()

    def test_two_ranks_reach_one_verdict_though_only_one_has_a_pack(self):
        rows = rewritten(rollouts=16, turns=1, tasks=1)
        rows[:8] = [dataclasses.replace(row, prompt=[4 + at, *row.prompt]) for at, row in enumerate(rows[:8])]
        config = {"rows": rows, "whole": True, "gradient_accumulation_steps": 1, "per_device_train_batch_size": 8}

        def train():
            got = self.train(small("llama"), **config, **two_ranks.CONFIG)
            self.assertTrue(got.proof.holds)
            self.assertEqual(gather_object([(len(got.proof_shapes), got.proof)]), [(3, got.proof)] * 2)
            first, second = gather_object([sum(got.tokens)])
            self.assertGreater(first, 2 * second)
            self.assert_falls_back(lambda: small("llama"), at_the_top_left, **config, **two_ranks.CONFIG)

        two_ranks.run(self.dir, train)
