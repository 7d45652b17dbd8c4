"""With each kernel, a model computes for a tree the logprobs and gradients of its single sequences."""

import copy
import functools
import itertools
import unittest
from unittest import mock

import flash_on_cpu
import numpy as np
import torch
from focus_rollouts import hf, pack
from focus_rollouts._models import _attention, _tree
from focus_rollouts._models._tree import attention, plan, twin
from focus_rollouts._models._tree.tree import Tree
from peft import LoraConfig, get_peft_model
from test_packed_models import small
from torch.distributed.algorithms._checkpoint.checkpoint_wrapper import checkpoint_wrapper

CAPPED = {"attn_logit_softcapping": 1.0, "query_pre_attn_scalar": 4}


def sequences(seed):
    """Two roots, forks of forks, a branch of one token, a duplicate, and a sequence that begins another."""
    rng = np.random.default_rng(seed)
    found = [rng.integers(3, 260, 20), rng.integers(3, 260, 9)]
    for old in 0, 2, 1:
        found.append(np.append(found[old][: rng.integers(1, len(found[old]))], rng.integers(3, 260, 9)))
    return [*found, np.append(found[0][:11], [3, 4]), found[0], found[0][:6]]


def packed(seed, limit=None):
    rows = [
        {"valid": 1, "token_ids": ids.tolist(), "loss_mask": [0] + [1] * (len(ids) - 1), "anchor_logprobs": None}
        | dict.fromkeys(("logprobs", "advantages", "weights"), [0.0] * len(ids))
        for ids in sequences(seed)
    ]
    return pack(rows, limit)[0]


def alone(model, seed):
    """Returns the logprobs of the pack's terms from the model's own pass. Padding on the right changes none of them."""
    rows = [torch.as_tensor(sequences(seed)[number]) for number in dict.fromkeys(packed(seed).rows)]
    table = model(torch.nn.utils.rnn.pad_sequence(rows, batch_first=True), use_cache=False).logits.log_softmax(-1)
    return torch.cat([of_row[torch.arange(len(ids) - 1), ids[1:]] for of_row, ids in zip(table, rows)])


def gradient(model, logprobs):
    model.zero_grad()
    (logprobs @ torch.arange(len(logprobs)).sin()).backward()
    return torch.cat([weight.grad.flatten() for weight in model.parameters() if weight.grad is not None])


def trainable(kind, **changes):
    model = small(kind, **changes).train()
    for name, weight in model.named_parameters():
        if name.endswith("A_log"):  # Otherwise, the state would forget a parent within a few tokens.
            torch.nn.init.constant_(weight, -3)
    return model


def checkpointed(model, **how):
    model.gradient_checkpointing_enable(how)
    return model


class Case(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.object(twin, "BLOCK", 7))
        self.enterContext(mock.patch.object(plan, "GATHERED", 0.75))

    def check(self, model, *changes, seeds=(0,)):
        """Compares the packs of all seeds, in one backward pass, after each change of the model."""
        want = torch.cat([alone(model, seed) for seed in seeds])
        wanted = gradient(model, want)
        for change in changes or [lambda same: same]:
            change(model)
            packs = [packed(seed) for seed in seeds]
            self.assertLess(sum(len(one.ids) for one in packs), 0.7 * len(want), "too few tokens are shared")
            got = torch.cat([hf.logprobs(model, one) for one in packs])
            torch.testing.assert_close(got, want, atol=1e-4, rtol=0)
            self.assertLess((gradient(model, got) - wanted).norm() / wanted.norm(), 1e-4)


class Models(Case):
    def test_every_listed_type_with_lora_and_checkpoints(self):
        ways = [functools.partial(checkpointed, use_reentrant=reentrant) for reentrant in (False, True)]
        for seed, kind in enumerate(hf.MODELS):
            with self.subTest(kind):
                model = trainable(kind, **CAPPED if kind == "gemma2" else {})
                self.assertEqual(_tree.unsupported(model), "")
                self.check(model, seeds=[seed % 3])
                names = [name for name, part in model.named_modules() if type(part) is torch.nn.Linear]
                lora = LoraConfig(target_modules=[name for name in names if "_attn." in name], init_lora_weights=False)
                self.check(get_peft_model(model, lora), *ways, seeds=[seed % 3])

    def test_a_checkpoint_repeats_a_layer_with_the_tree_of_its_own_pass(self):
        self.check(checkpointed(trainable("qwen3_5_text"), use_reentrant=False), seeds=(0, 1))

    def test_a_layer_that_drops_keywords_and_checkpoints_its_parts(self):
        def without_keywords(usual, hidden_states, attention_mask, **_):
            return usual(hidden_states=hidden_states, attention_mask=attention_mask)

        model = trainable("qwen3_5_text")
        linear, full = model.model.layers
        linear.linear_attn, full.self_attn = checkpoint_wrapper(linear.linear_attn), checkpoint_wrapper(full.self_attn)
        linear.linear_attn.forward = functools.partial(without_keywords, linear.linear_attn.forward)
        self.check(model)

    def test_a_layer_that_ignores_the_tree_raises(self):
        def without(name):
            return lambda _, args, more: (args, more | {name: None})

        for find, name in [
            (lambda layers: layers[0].linear_attn, "attention_mask"),
            (lambda layers: layers[1].self_attn, "attention_mask"),
            (lambda layers: layers[1], _tree.KEYWORD),
        ]:
            model = trainable("qwen3_5_text")
            find(model.model.layers).register_forward_pre_hook(without(name), with_kwargs=True)
            self.assertRaisesRegex(RuntimeError, "DecoderLayer has ignored the tree", hf.logprobs, model, packed(0))

    def test_other_code_in_a_layer_is_refused(self):
        model = trainable("llama")
        model.model.layers[1].self_attn.forward = lambda hidden_states, **_: (hidden_states, None)
        self.assertRaisesRegex(ValueError, "not that of transformers.*max_tokens=1", hf.logprobs, model, packed(0))

    def test_a_copy_of_a_model_has_its_own_layers(self):
        model = trainable("qwen3_next")
        hf.logprobs(model, packed(0))
        self.check(copy.deepcopy(model))
        self.assertTrue(all(weight.grad is None for weight in model.parameters()))

    def test_a_compiled_model_does_not_trace_the_plan(self):
        self.addCleanup(torch.compiler.reset)
        usual, traced = Tree.prepared, []

        def watched(*args):
            traced.append(torch.compiler.is_compiling())
            return usual(*args)

        self.enterContext(mock.patch.object(Tree, "prepared", watched))
        self.check(trainable("qwen3_5_text"), lambda model: model.compile(backend="eager"))
        self.assertEqual(set(traced), {False})

    def test_several_backward_passes_of_one_pack(self):
        model = trainable("gemma2")
        total = hf.logprobs(model, packed(0)).sum()
        first, second = (torch.autograd.grad(total, list(model.parameters()), retain_graph=True) for _ in range(2))
        torch.testing.assert_close(first, second)

    def test_no_attention_can_choose_cudnn(self):
        usual, allowed = torch.nn.functional.scaled_dot_product_attention, []

        def watched(*args, **more):
            allowed.append(torch.backends.cuda.cudnn_sdp_enabled())
            return usual(*args, **more)

        self.enterContext(mock.patch.object(torch.nn.functional, "scaled_dot_product_attention", watched))
        for (kind, limit), reentrant in itertools.product([("gemma", 1), ("llama", 1), ("llama", None)], (False, True)):
            model = checkpointed(small(kind, "sdpa").train(), use_reentrant=reentrant)
            allowed.clear()
            total = hf.logprobs(model, packed(0, limit)).sum()
            forward = len(allowed)
            total.backward()
            self.assertEqual(allowed, [False] * 2 * forward)
            # The user's own passes keep their kernel, also where a checkpoint repeats them.
            alone(model, 0).sum().backward()
            self.assertEqual(allowed[2 * forward :], [True] * 4)


class Kernels(Case):
    def test_each_kernel_gets_the_window_and_the_cap_and_none_gets_sinks(self):
        calls = self.enterContext(flash_on_cpu.kernels())
        for kind, changes, own, kernels in [
            ("qwen3", {}, "sdpa", {"torch"}),
            ("granite", {"head_dim": 12, "attention_multiplier": 0.6}, "eager", {"torch"}),
            ("qwen3", {}, "flash_attention_2", {"model"}),
            ("gemma2", CAPPED, "flash_attention_2", {"model"}),
            ("gemma2", CAPPED, "eager", set()),
            ("gpt_oss", {}, "flash_attention_2", set()),
        ]:
            with self.subTest(kind=kind, own=own):
                calls.clear()
                model = trainable(kind, **changes)
                switch = functools.partial(lambda name, model: setattr(model.config, _attention.SETTING, name), own)
                self.check(model, switch, functools.partial(checkpointed, use_reentrant=False))
                self.assertEqual({call.kernel for call in calls}, kernels)
                self.assertEqual(_tree.has_fast_kernel(model, torch.device("cpu"), torch.float32), bool(kernels))


def rewritten(turns):
    """Returns the ends of a tree in which each turn keeps two tokens of its five."""
    rows = [np.append(np.arange(10 + 2 * turn), -np.arange(1, 4)) for turn in range(turns)]
    return plan.merged(rows).ends


def attended(ends, dtype=torch.float32, **more):
    """Returns the attention of random heads, and these."""
    heads = torch.randn(3, 1, len(ends), 2, 8, generator=torch.Generator().manual_seed(0)).bfloat16().to(dtype)
    given = [x.clone().transpose(1, 2).requires_grad_() for x in heads]
    return attention.attend(None, *given, Tree(ends, "sdpa"), scaling=0.3, **more)[0], given


class Costs(unittest.TestCase):
    def saved(self, turns, **more):
        """Returns the bytes that the backward pass keeps, for each token of the tree."""
        ends, memory = rewritten(turns), {}

        def count(tensor):
            memory[tensor.untyped_storage()] = tensor.untyped_storage().nbytes()

        with torch.autograd.graph.saved_tensors_hooks(count, lambda _: None):
            attended(ends, **more)
        return sum(memory.values()) / len(ends)

    def test_the_memory_of_100_rewritten_turns_grows_with_the_pack(self):
        # A token has 256 bytes in its query, key, value and result. The sequences have 22 times the tokens of the tree.
        self.assertLess(self.saved(100), 280)
        self.assertLess(self.saved(100, softcap=2.0), 280)
        with flash_on_cpu.kernels():
            self.assertLess(self.saved(100), 280)

    def test_gathered_keys_are_bounded_freed_and_attended_to_once(self):
        ends = rewritten(100)
        with flash_on_cpu.kernels() as calls:
            out, _ = attended(ends)
            self.assertEqual([call.memory_of_keys() for call in calls], [None] * 3)
            self.assertLessEqual(max(call.keys for call in calls), plan.GATHERED * len(ends))
            out.sum().backward()
            self.assertEqual(len(calls), 3)

    def test_no_keys_are_gathered_if_nothing_is_shared(self):
        with flash_on_cpu.kernels() as calls:
            _, (_, key, _) = attended(np.repeat([5, 6, 20], [5, 1, 14]))
        self.assertEqual([call.memory_of_keys() for call in calls], [key.untyped_storage()])

    def test_the_gradient_of_a_shared_key_is_summed_in_32_bits(self):
        ends = np.append([402, 402], np.arange(3, 403))
        found = []
        for dtype in torch.float32, torch.bfloat16:
            out, (_, _, value) = attended(ends, dtype)
            found.append(torch.autograd.grad(out.sum(), value)[0][:, :, :2].float())
        self.assertLess((found[1] - found[0]).norm() / found[0].norm(), 0.004)  # one rounding
