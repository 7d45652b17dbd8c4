"""What the chunks of the output layer cost, and how exactly their gradients are added up."""

import collections
import unittest
from unittest import mock

import torch
from accelerate.utils import convert_outputs_to_fp32
from focus_rollouts import hf, pack
from focus_rollouts._models import _head
from torch.utils._python_dispatch import TorchDispatchMode
from transformers import AutoConfig, AutoModelForCausalLM

SIZES = {"vocab_size": 50, "hidden_size": 16, "intermediate_size": 16, "num_hidden_layers": 1, "head_dim": 8}


def small():
    torch.manual_seed(1)
    config = AutoConfig.for_model("qwen3", num_attention_heads=2, num_key_value_heads=2, **SIZES)
    return AutoModelForCausalLM.from_config(config)


def reply(ids):
    unused = dict.fromkeys(("logprobs", "advantages", "weights"), [0.0] * len(ids))
    mask = [0] + [1] * (len(ids) - 1)
    return pack([{"valid": 1, "token_ids": ids, "loss_mask": mask, "anchor_logprobs": None, **unused}])[0]


class Counts(TorchDispatchMode):
    """Counts the casts of one matrix, and the operations whose result the host must wait for on an accelerator."""

    def __init__(self, matrix):
        super().__init__()
        self.address, self.found = matrix.data_ptr(), collections.Counter()

    def __torch_dispatch__(self, operation, types, args=(), kwargs=None):
        name = operation.overloadpacket.__name__
        if name == "_to_copy" and args[0].data_ptr() == self.address:
            self.found["casts"] += 1
        by_mask = name == "index" and any(one is not None and one.dtype == torch.bool for one in args[1])
        if by_mask or name in ("_local_scalar_dense", "nonzero", "equal", "_unique2", "lift_fresh"):
            self.found["waits"] += 1
        return operation(*args, **kwargs or {})


@mock.patch.object(_head, "CHUNK_SIZES", (4, 4))
class OutputLayer(unittest.TestCase):
    def test_more_chunks_bring_no_cast_and_no_wait(self):
        model, found = small(), []
        model.forward = convert_outputs_to_fp32(torch.autocast("cpu", torch.bfloat16)(model.forward))
        for length in 20, 80:
            with Counts(model.lm_head.weight) as counts:
                hf.logprobs(model, reply([3] * length)).sum().backward()
            found.append(counts.found)
        self.assertEqual(found[0], found[1])
        self.assertEqual(found[0]["casts"], 2)  # one for the model's own first logits, and one for all chunks

    def test_the_gradients_of_many_chunks_are_added_up_in_32_bits(self):
        packed, found = reply([3] * 1600), []
        for model in small().bfloat16(), small().bfloat16().float():
            hf.logprobs(model, packed).sum().backward()
            found.append(model.lm_head.weight.grad.float())
        self.assertLess((found[0] - found[1]).norm() / found[1].norm(), 0.01)

    def test_a_frozen_matrix_gets_no_gradient(self):
        model = small()
        model.lm_head.requires_grad_(False)
        hf.logprobs(model, reply(list(range(30)))).sum().backward()
        self.assertIsNone(model.lm_head.weight.grad)
        self.assertGreater(model.model.norm.weight.grad.norm(), 0)
