"""FocusTrainer and the loops of the examples make the CPU's update on a second device."""

import argparse
import contextlib
import inspect
import itertools
import os
import tempfile
import textwrap
import unittest
import warnings
import zlib
from collections.abc import Callable, Sequence
from unittest import mock

import grpo
import pretend
import runs
import torch
from datasets import Dataset
from focus_rollouts import Run, Summarize, trainable, weighted
from focus_rollouts._models._tree import twin
from focus_rollouts.context import Turns
from focus_rollouts.plugins._sampler import devices, logits
from focus_rollouts.plugins._sampler.decoding import Decoding
from focus_rollouts.plugins._trl import width
from focus_rollouts.plugins._trl.loss import RowsTrainer
from focus_rollouts.plugins._trl.packing import Packed
from focus_rollouts.plugins.trl import FocusTrainer
from peft import LoraConfig
from test_loop import loop
from torch.nn.attention import SDPBackend, sdpa_kernel
from transformers import (
    AutoConfig,
    AutoModelForCausalLM,
    AutoModelForSequenceClassification,
    AutoTokenizer,
    PrinterCallback,
)
from trl import GRPOConfig
from unpacked import unpacked

MODEL = str(runs.REPOSITORY / "policy/tinylm/model")
# With small random weights no id is rare, so the job's test of the sampler accepts the scripted replies.
RANDOM = {
    "num_hidden_layers": 1,
    "layer_types": ["full_attention"],
    "hidden_size": 32,
    "intermediate_size": 32,
    "initializer_range": 0.05,
    "dtype": torch.float32,
}
# Only the first task folds. With all three in a batch, one pass has a long prompt and a long response.
TASKS = [{"prompt": [{"role": "user", "content": "Tell a story."}], "turns": turns} for turns in (3, 2, 2)]
ONE_STEP = {
    "shuffle_dataset": False,
    "max_steps": 1,
    "optim": "sgd",
    "learning_rate": 1.0,
    "bf16": False,
    "num_generations": 4,
    "per_device_train_batch_size": 4,
    "max_completion_length": 64,
    "dataloader_pin_memory": False,
    "save_strategy": "no",
    "report_to": "none",
    "disable_tqdm": True,
}


def setUpModule() -> None:
    pretend.register()
    drawn = logits._drawn

    def scripted(logprobs: torch.Tensor, draws: Sequence[float]) -> torch.Tensor:
        """Draws evenly from the possible ids. Rounding depends on which requests share a batch, and would change replies."""
        return drawn(logprobs.masked_fill(logprobs.isfinite(), 0), draws)

    for context in (
        mock.patch.object(logits, "_drawn", scripted),
        mock.patch("transformers.training_args.is_torch_bf16_gpu_available", lambda: True),
        # The rows here are too short for the estimate to choose packs.
        mock.patch.object(RowsTrainer, "_cheaper", lambda _, found, parts, ranks: bool(parts)),
        # The second device has only this kernel, and the CPU's usual one rounds differently.
        sdpa_kernel(SDPBackend.MATH),
        warnings.catch_warnings(action="ignore"),
    ):
        unittest.enterModuleContext(context)


class Story:
    def reset(self, turns: int) -> None:
        self.turns = turns
        self.replies: list[str] = []

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.replies.append(reply)
        return "And then?", zlib.crc32(reply.encode()) / 2**32, len(self.replies) == self.turns


def weights(model: torch.nn.Module) -> torch.Tensor:
    return torch.cat([weight.detach().cpu().flatten() for weight in model.parameters()])


def update(device: str, config: dict[str, object], **more: object) -> torch.Tensor:
    """Returns what a training with FocusTrainer adds to the weights."""
    torch.manual_seed(0)
    with tempfile.TemporaryDirectory() as out, mock.patch.dict(os.environ, ACCELERATE_TORCH_DEVICE=device):
        trainer = FocusTrainer(
            AutoModelForCausalLM.from_config(AutoConfig.from_pretrained(MODEL, **RANDOM)),
            args=GRPOConfig(out, use_cpu=device == "cpu", **ONE_STEP | config),
            train_dataset=Dataset.from_list(TASKS),
            processing_class=AutoTokenizer.from_pretrained(MODEL),
            **more,
        )
        trainer.remove_callback(PrinterCallback)
        assert trainer.model.device == torch.device(device)
        before = weights(trainer.model)
        with contextlib.closing(trainer):
            trainer.train()
        return weights(trainer.model) - before


def folds(device: str, config: dict[str, object], **more: object) -> torch.Tensor:
    notes = Summarize(trigger=Turns(2), max_folds=1, max_reply_tokens=2, instruction="Take notes.")
    return update(device, config, job={"env": Story, "agent": {"max_tokens": 2}}, context=notes, **more)


def single_rows(device: str) -> torch.Tensor:
    return folds(device, {"top_k": 4, "num_generations": 2, "per_device_train_batch_size": 6}, pack_tokens=0)


def packs(device: str) -> torch.Tensor:
    return folds(device, {"top_k": 4})


def planted(owner: object, name: str, right: str, wrong: str) -> contextlib.AbstractContextManager[object]:
    """Replaces a text in the source of a function."""
    function = getattr(owner, name)
    source = textwrap.dedent(inspect.getsource(function))
    assert right in source, f"{name} has changed: plant the mix-up in its new text"
    defined: dict[str, object] = {}
    # The hints of the function may use names that are imported only for type checkers.
    changed = "from __future__ import annotations\n" + source.replace(right, wrong)
    exec(changed, function.__globals__, defined)  # noqa: S102
    return mock.patch.object(owner, name, defined[name])


class DevicesTest(unittest.TestCase):
    def check(self, train: Callable[[str], torch.Tensor]) -> torch.Tensor:
        want = train("cpu")
        error = (train(pretend.DEVICE) - want).norm() / want.norm()
        self.assertLess(error, 1e-4)
        return want

    def test_folds_with_sampling_masks(self) -> None:
        self.check(single_rows)
        self.check(packs)

    def test_a_tree_with_lora_and_kl(self) -> None:
        config = {"beta": 0.5, "num_iterations": 2, "max_steps": 2, "learning_rate": 0.05}
        config |= {"entropy_coef": 0.1, "use_adaptive_entropy": True, "entropy_target": 99}
        search = {"kind": "tree-grpo"}
        self.check(lambda on: folds(on, config, search=search, peft_config=LoraConfig(target_modules="all-linear")))

    def test_bfloat16(self) -> None:
        self.check(lambda device: folds(device, {"bf16": True}))
        rounded = self.check(lambda device: folds(device, {"bf16": True}, pack_tokens=0))
        exact = folds("cpu", {}, pack_tokens=0)
        self.assertGreater((rounded - exact).norm() / exact.norm(), 1e-3, "nothing was computed in 16 bits")

    def test_a_script_with_a_reward_model(self) -> None:
        def train(device: str) -> torch.Tensor:
            torch.manual_seed(0)
            config = AutoConfig.from_pretrained(MODEL, num_labels=1, **RANDOM)
            judge = AutoModelForSequenceClassification.from_config(config)
            return update(device, {"max_completion_length": 3, "scale_rewards": "batch"}, reward_funcs=judge)

        self.check(train)

    def test_planted_mix_ups_are_found(self) -> None:
        for train, *mix_up in [
            (packs, Decoding, "__init__", "= model.device", "= torch.device('cpu')"),
            (packs, devices, "sent", ".to(device, ", ".to('cpu', "),
            (packs, RowsTrainer, "_tensors", "self.accelerator.device", "'cpu'"),
            (packs, Packed, "scores", "(x, device=device)[None]", "(x)[None]"),
            (packs, twin, "_runs", "on_device(call.keys, device)", "torch.as_tensor(call.keys)"),
            (packs, twin, "_masks", "_ALIGNMENT, dtype=dtype, device=device", "_ALIGNMENT, dtype=dtype"),
            (single_rows, width, "_moved_sets", ", device=ids.device", ""),
        ]:
            with self.subTest(mix_up[1]), planted(*mix_up), self.assertRaises(pretend.MixedDevices):
                train(pretend.DEVICE)

    def check_loop(self, run: str, learn: Callable[..., object]) -> None:
        rows = list(itertools.islice((row for row in Run(run).rows() if trainable(row) and any(weighted(row))), 4))

        def train(device: str) -> torch.Tensor:
            model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32).to(device)
            before = weights(model)
            learn(model, torch.optim.SGD(model.parameters(), lr=1.0), rows)
            return weights(model) - before

        self.check(train)

    def test_the_loop_of_the_tutorial(self) -> None:
        args = argparse.Namespace(passes=1, steps=1, clip=0.2, entropy=0.15)
        self.check_loop(runs.proposal(), lambda *given: grpo.train(*given, args, grpo.packed))
        self.check_loop(runs.proposal(), lambda *given: grpo.train(*given, args, unpacked))

    def test_the_loop_of_the_recipe(self) -> None:
        def learn(model: torch.nn.Module, *given: object) -> None:
            loop.learn(model, *given, argparse.Namespace(device=model.device.type, dtype="bfloat16", pack_tokens=128))

        self.check_loop(runs.play("train/job", "tasks.count=6"), learn)
