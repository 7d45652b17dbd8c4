"""What the trainer's own sampler computes, casts and waits for on a second device."""

import collections
import random
import unittest

import pretend
import torch
from focus_rollouts.plugins._sampler.requests import Distribution, Queue, Request
from focus_rollouts.plugins._sampler.transformers import TransformersEngine
from peft import LoraConfig, get_peft_model
from sampler_models import of_kind
from test_sampler_engine import made, shapes_of, tokenizer
from test_sampler_prefixes import next_turn, run
from torch.utils._python_dispatch import TorchDispatchMode


def setUpModule() -> None:
    pretend.register()


class Counts(TorchDispatchMode):  # type: ignore[misc, unused-ignore]
    """Counts the operations at which the host waits for a GPU, and the large casts."""

    def __init__(self) -> None:
        super().__init__()
        self.found: collections.Counter[str] = collections.Counter()

    def __torch_dispatch__(self, operation, _, args=(), kwargs=None):  # type: ignore[no-untyped-def]
        kwargs = kwargs or {}
        result = operation(*args, **kwargs)
        name = operation.overloadpacket.__name__
        tensors = pretend._tensors_in((args, result))
        on_device = [tensor.device.type == pretend.TYPE for tensor in tensors]
        is_queued = name == "_to_copy" and kwargs.get("non_blocking") and on_device[-1]
        reads = name in ("_local_scalar_dense", "nonzero", "equal") or not all(on_device)
        self.found["waits"] += any(on_device) and reads and not is_queued
        self.found["casts"] += name == "_to_copy" and result.dtype == torch.bfloat16 and result.numel() >= 1024
        self.found["float64"] += any(
            one.dtype == torch.float64 and one.size(-1) >= 2048 for one in tensors if one.dim()
        )
        self.found["cuDNN"] += torch.backends.cuda.cudnn_sdp_enabled()
        self.found["operations"] += 1
        return result


class SamplerCountsTest(unittest.TestCase):
    def test_thirty_turns_compute_each_prompt_token_about_once(self) -> None:
        for kind, device in ("qwen3", pretend.DEVICE), ("gemma3_text", "cpu"), ("qwen3_5_text", "cpu"):
            with self.subTest(kind):
                self.assertLess(self.passes_per_token(of_kind(kind).to(device)), 1.2)

    def passes_per_token(self, model: torch.nn.Module) -> float:
        """Plays four conversations whose tools answer at different times. Padding counts as computed."""
        rng, queue = random.Random(0), Queue()
        engine = TransformersEngine(model, tokenizer(), 4)
        shapes = shapes_of(model)
        prompt = rng.choices(range(5, 250), k=60)
        turns = [[Request(list(prompt), 1, seed)] for seed in range(4)]
        for conversation in turns:
            queue.add(conversation[0])
        while queue.pending() or any(len(conversation) < 30 for conversation in turns):
            engine.run(queue)
            for conversation in turns:
                if len(conversation) < 30 and conversation[-1].finish and rng.random() < 0.7:
                    conversation.append(next_turn(conversation[-1], rng.choices(range(5, 250), k=rng.randint(20, 40))))
                    queue.add(conversation[-1])
        distinct = len(prompt) + sum(len(conversation[-1].prompt) - len(prompt) for conversation in turns)
        return sum(rows * width for rows, width in shapes) / distinct

    def counts(self, model: torch.nn.Module, rows: int, tokens: int) -> collections.Counter[str]:
        engine = TransformersEngine(
            model, tokenizer(), rows, masks=True, autocast=lambda: torch.autocast(model.device.type, torch.bfloat16)
        )
        kinds = Distribution(0.7, top_k=5, top_p=0.9), Distribution(top_k=3)
        prompts = [5] * 40, [6] * 33
        counts = Counts()
        with counts:
            run(engine, [Request(prompts[seed % 2], tokens, seed, kinds[seed % 2], top=2) for seed in range(rows)])
        return counts.found

    def of_two_tokens(self, model: torch.nn.Module, rows: int) -> collections.Counter[str]:
        return self.counts(model, rows, 4) - self.counts(model, rows, 2)

    def test_a_token_costs_one_wait_and_no_work_for_each_row(self) -> None:
        model = of_kind("gemma3_text").to(pretend.DEVICE)
        found = self.of_two_tokens(model, 2)
        self.assertEqual((found["waits"], found["float64"], found["cuDNN"]), (2, 0, 0))
        self.assertEqual(self.of_two_tokens(model, 6)["operations"], found["operations"])

    def test_a_token_casts_no_weights_and_no_keys(self) -> None:
        model = get_peft_model(made(), LoraConfig(target_modules=["q_proj"]))
        self.assertGreater(self.counts(model, 2, 1)["casts"], 0)
        self.assertEqual(self.of_two_tokens(model, 2)["casts"], 0)
        self.assertFalse(model.get_output_embeddings().weight.requires_grad)
