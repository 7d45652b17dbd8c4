"""Unchanged models of transformers compute for a pack what they compute for each row alone."""

import os
import unittest

import torch
from focus_rollouts import hf, pack
from test_packing import random_rows
from torch.nn.attention.flex_attention import create_block_mask, flex_attention
from transformers import AutoConfig, AutoModelForCausalLM


def small(kind, attention="eager", **changes):
    torch.manual_seed(1)
    sizes = {
        "vocab_size": 260, "hidden_size": 32, "intermediate_size": 32, "num_hidden_layers": 2, "num_attention_heads": 2, "num_key_value_heads": 1,
        "head_dim": 16, "pad_token_id": 0, "bos_token_id": 1, "eos_token_id": 2, "initializer_range": 0.2, "moe_intermediate_size": 16,
    }
    usual = AutoConfig.for_model(kind)
    optional = {"sliding_window": 4, "use_sliding_window": True, "layer_types": ["sliding_attention", "full_attention"], "num_local_experts": 8}
    sizes |= {key: value for key, value in optional.items() if hasattr(usual, key) and kind in hf.MODELS}
    return AutoModelForCausalLM.from_config(AutoConfig.for_model(kind, **sizes | changes), attn_implementation=attention).eval()


class Models(unittest.TestCase):
    @torch.no_grad()
    def check(self, model, limit=None, judge=None):
        rows = random_rows(2, count=8, longest=14)
        for packed in pack(rows, limit):
            got = hf.logprobs(model, packed, temperature=0.7)
            for i in set(packed.rows):
                ids, at = torch.tensor(rows[i]["token_ids"]), torch.tensor(rows[i]["loss_mask"]).nonzero()[:, 0]
                want = ((judge or model)(ids[None], use_cache=False).logits[0] / 0.7).log_softmax(-1)[at - 1, ids[at]]
                torch.testing.assert_close(got[packed.rows == i], want, atol=1e-4, rtol=0)

    def test_every_listed_model_with_its_sliding_window(self):
        for kind in hf.MODELS:
            with self.subTest(kind):
                self.check(small(kind))
        self.check(small("qwen3", "sdpa"))

    def test_keys_of_the_config_that_the_model_ignores(self):
        self.check(small("llama", sliding_window=4))
        self.check(small("phi3", layer_types=["full_attention"] * 2))

    def test_a_wrapped_model(self):
        self.check(torch.nn.DataParallel(small("mistral")))

    def test_a_model_with_convolutions_gets_no_branches(self):
        model = small("lfm2", layer_types=["conv", "full_attention"])
        with self.assertRaisesRegex(ValueError, "lfm2.*max_tokens=1"):
            self.check(model)
        self.check(model, limit=1)

    def test_positions_that_depend_on_the_length(self):
        rope = {"rope_type": "dynamic", "factor": 2.0, "rope_theta": 1e4}
        self.assertIn("length", hf.unpackable(small("llama", rope_parameters=rope)))
        self.assertIn("length", hf.unpackable(small("gemma3_text", rope_scaling=rope)))

    def test_a_model_with_flex_attention(self):
        with torch.compiler.set_stance("force_eager"):
            self.check(small("qwen3", "flex_attention"), judge=small("qwen3"))

    def test_blocks_between_branches_are_skipped(self):
        [packed] = pack(random_rows(1, count=6, longest=300))
        q, k, v = torch.randn(3, 1, 2, len(packed.ids), 16, generator=torch.Generator().manual_seed(1))
        blocks = packed.block_mask(window=150)
        self.assertLess(blocks.to_dense().sum(), torch.ones_like(blocks.to_dense()).tril().sum())
        theirs = create_block_mask(packed.block_mask().mask_mod, None, None, len(packed.ids), len(packed.ids), "cpu")
        self.assertEqual(blocks.to_dense().tolist(), theirs.to_dense().tolist())
        kernel = torch.compile(flex_attention) if "FOCUS_COMPILE" in os.environ else flex_attention  # compiling takes half a minute
        want = torch.nn.functional.scaled_dot_product_attention(q, k, v, torch.from_numpy(packed.mask(window=150)))
        torch.testing.assert_close(kernel(q, k, v, block_mask=blocks), want)
