"""Unchanged models of transformers compute for a pack what they compute for each row alone."""

import functools
import os
import unittest
from unittest import mock

import numpy as np
import torch
from accelerate.hooks import AlignDevicesHook, add_hook_to_module
from accelerate.utils import convert_outputs_to_fp32
from focus_rollouts import hf, pack
from focus_rollouts._models import _head
from focus_rollouts.named import Sets
from peft import LoraConfig, get_peft_model
from test_packing import random_rows
from torch.nn.attention.flex_attention import create_block_mask, flex_attention
from transformers import AutoConfig, AutoModelForCausalLM, LlamaForCausalLM

LINEAR = {
    "layer_types": ["linear_attention", "full_attention"],
    "linear_key_head_dim": 4,
    "linear_value_head_dim": 4,
    "linear_num_key_heads": 2,
    "linear_num_value_heads": 4,
    "num_experts_per_tok": 2,
}


def small(kind, attention="eager", **changes):
    torch.manual_seed(1)
    sizes = {
        "vocab_size": 260,
        "hidden_size": 32,
        "intermediate_size": 32,
        "num_hidden_layers": 2,
        "num_attention_heads": 4,
        "num_key_value_heads": 2,
        "head_dim": 16,
        "pad_token_id": 0,
        "bos_token_id": 1,
        "eos_token_id": 2,
        "initializer_range": 0.2,
        "moe_intermediate_size": 16,
    }
    usual = AutoConfig.for_model(kind)
    optional = {
        "sliding_window": 4,
        "use_sliding_window": True,
        "layer_types": ["sliding_attention", "full_attention"],
        "num_local_experts": 8,
        "num_experts": 8,
        "n_routed_experts": 8,
        "shared_expert_intermediate_size": 16,
    }
    if hasattr(usual, "linear_num_key_heads"):
        optional |= LINEAR
    sizes |= {key: value for key, value in optional.items() if hasattr(usual, key) and kind in hf.MODELS}
    return AutoModelForCausalLM.from_config(
        AutoConfig.for_model(kind, **sizes | changes), attn_implementation=attention
    ).eval()


def with_lora(model):
    return get_peft_model(model, LoraConfig(target_modules=["q_proj"], task_type="CAUSAL_LM")).requires_grad_()


class Chunks(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.object(_head, "CHUNK_SIZES", (9, 9)))
        self.packed = max(pack(random_rows(2, count=8, longest=70), 1), key=lambda one: len(one.targets))

    def widest(self, model, error=1e-5):
        """Compares with the model's own logits. Returns the most tokens that the output layer got at once."""

        def computed(logprobs):
            grads = torch.autograd.grad(
                logprobs @ torch.as_tensor(self.packed.advantages), list(model.parameters()), materialize_grads=True
            )
            return logprobs, torch.cat([grad.flatten() for grad in grads])

        want, sizes = computed(hf.picked([self.packed], *hf.distributions(model, self.packed, 0.7))), []
        hf._unwrapped(model).lm_head.register_forward_hook(lambda _, __, logits: sizes.append(logits.size(1)))
        for ours, theirs in zip(computed(hf.logprobs(model, self.packed, 0.7)), want):
            self.assertLess((ours - theirs).norm() / theirs.norm(), error)
        return max(sizes)

    def test_every_listed_model_with_its_scale_or_cap(self):
        with_pictures = {"idefics3", "qwen2_5_vl", "qwen3_vl", "qwen3_vl_moe", "qwen3_5", "qwen3_5_moe"}
        changes = {
            "gemma4_text": {"vocab_size_per_layer_input": 260, "hidden_size_per_layer_input": 4, "global_head_dim": 16},
            "granitemoehybrid": {"layer_types": ["attention"] * 2, "shared_intermediate_size": 16, "mamba_n_heads": 8},
        }
        for kind in sorted({*_head.PLAIN, *_head.CAPPED, *_head.SCALED} - with_pictures):
            with self.subTest(kind):
                model = small(kind, final_logit_softcapping=2.0, logits_scaling=3.0, **changes.get(kind, {}))
                self.assertEqual(self.widest(model), 9)

    def test_branches_and_sampling_masks(self):
        [self.packed] = pack(random_rows(2, count=12, longest=20))
        sets = [[target, 5, 6][: at % 4] for at, target in enumerate(self.packed.targets)]
        self.packed.arrays["sampling_mask"] = Sets(
            np.concatenate(sets).astype(np.int32), np.cumsum([0, *map(len, sets)])
        )
        self.assertEqual(self.widest(small("qwen3")), 9)

    def test_autocast_within_the_forward_pass(self):
        model = small("qwen3")
        model.forward = convert_outputs_to_fp32(torch.autocast("cpu", torch.bfloat16)(model.forward))
        self.assertEqual(self.widest(model, error=0.02), 9)

    def test_lora_and_a_device_map(self):
        self.assertEqual(self.widest(with_lora(add_hook_to_module(small("llama"), AlignDevicesHook()))), 9)

    def test_a_learned_temperature_that_starts_at_one(self):
        def tempered(model, _, out):
            return type(out)(logits=out.logits / model.temperature)

        class Own(LlamaForCausalLM):
            @torch.enable_grad()  # a known wrapper around unknown code
            @functools.wraps(LlamaForCausalLM.forward)
            def forward(self, **given):
                return tempered(self, (), super().forward(**given))

        hooked = small("llama")
        hooked.register_forward_hook(tempered)
        for model in hooked, Own(hooked.config):
            model.temperature = torch.nn.Parameter(torch.ones(()))
            self.assertGreater(self.widest(model), 9)
            self.assertGreater(self.widest(with_lora(model)), 9)

    # Cohere stands for a listed model that begins to scale its logits.
    @mock.patch.object(_head, "PLAIN", ("llama", "cohere"))
    def test_other_models_compute_their_own_logits(self):
        sharded = small("llama")
        sharded.lm_head.weight.ds_id = 1
        for model in small("gemma"), small("cohere"), sharded, torch.nn.DataParallel(small("llama")):
            self.assertGreater(self.widest(model), 9)

    def test_the_backward_pass_gets_no_logits_of_a_chunk(self):
        model, shapes = small("qwen3"), []
        with torch.autograd.graph.saved_tensors_hooks(lambda saved: shapes.append(saved.shape), lambda _: None):
            hf.logprobs(model, self.packed)
        self.assertEqual(
            {shape[0] for shape in shapes if shape[1:] == (260,)} - {model.config.hidden_size}, {_head.FIRST}
        )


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

    def test_a_model_with_sdpa(self):
        self.check(small("qwen3", "sdpa"))

    def test_dropout_is_off_in_evaluation_and_on_in_training(self):
        [packed] = pack(random_rows(2))
        for kind in "llama", "gemma2":
            model = small(kind, attention_dropout=0.5)
            self.check(model)
            self.assertFalse(torch.allclose(hf.logprobs(model, packed), hf.logprobs(model.train(), packed)))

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
        self.check(small("qwen3", "flex_attention"), judge=small("qwen3"))

    def test_blocks_between_branches_are_skipped(self):
        [packed] = pack(random_rows(1, count=6, longest=300))
        q, k, v = torch.randn(3, 1, 2, len(packed.ids), 16, generator=torch.Generator().manual_seed(1))
        blocks = packed.block_mask(window=150)
        self.assertLess(blocks.to_dense().sum(), torch.ones_like(blocks.to_dense()).tril().sum())
        theirs = create_block_mask(packed.block_mask().mask_mod, None, None, len(packed.ids), len(packed.ids), "cpu")
        self.assertEqual(blocks.to_dense().tolist(), theirs.to_dense().tolist())
        # Compiling takes half a minute.
        kernel = torch.compile(flex_attention) if "FOCUS_COMPILE" in os.environ else flex_attention
        want = torch.nn.functional.scaled_dot_product_attention(q, k, v, torch.from_numpy(packed.mask(window=150)))
        torch.testing.assert_close(kernel(q, k, v, block_mask=blocks), want)
