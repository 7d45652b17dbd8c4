"""The step of examples/gpu/loop has the gradient that transformers computes for each row alone."""

import argparse
import copy
import importlib.util
import math
import tempfile
import unittest
from unittest import mock

import runs
import tiny_qwen35
import torch
from focus_rollouts import Run, trainable, weighted
from safetensors.torch import load_file
from transformers import AutoModelForCausalLM

spec = importlib.util.spec_from_file_location("loop", runs.REPOSITORY / "examples/gpu/loop/train.py")
loop = importlib.util.module_from_spec(spec)
spec.loader.exec_module(loop)

TEMPERATURE = 1.3


def by_rows(model, rows):
    """Returns the gradient before it is clipped, and the gaps between the logprobs of the rows that have an advantage."""
    tokens, gaps = sum(sum(row["loss_mask"]) for row in rows), []
    for row in rows:
        ids, trained = torch.tensor(row["token_ids"]), torch.tensor(row["loss_mask"]) == 1
        sampled, advantage = (torch.tensor(x)[trained] for x in (row["logprobs"], weighted(row)))
        new = torch.distributions.Categorical(
            logits=model(ids[None]).logits[0, :-1][trained[1:]] / TEMPERATURE
        ).log_prob(ids[trained])
        gap = new.detach() - sampled
        (-(torch.minimum(gap.exp(), torch.tensor(2.0)) * advantage * new).sum() / tokens).backward()
        gaps += gap.tolist() if advantage.any() else []
    return torch.cat([p.grad.flatten() for p in model.parameters() if p.grad is not None]), torch.tensor(gaps)


def as_sampled_by(model, row):
    """Gives a row the logprobs of another model. Otherwise the loop would refuse to train that model on it."""
    ids = torch.tensor(row["token_ids"])
    own = torch.distributions.Categorical(logits=model(ids[None]).logits[0, :-1] / TEMPERATURE).log_prob(ids[1:])
    return row | {"logprobs": [0.0, *own.tolist()]}


class Recorder(torch.optim.SGD):
    def step(self):
        self.gradient = torch.cat(
            [p.grad.flatten() for p in self.param_groups[0]["params"] if p.grad is not None]
        ).cpu()


class Step(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        torch.manual_seed(1)
        cls.model = AutoModelForCausalLM.from_pretrained(runs.REPOSITORY / "policy/tinylm/model", dtype=torch.float32)
        for p in cls.model.parameters():  # other weights than those that sampled, so that some ratios exceed the limit
            p.data *= 1 + 0.15 * torch.randn_like(p)
        cls.rows = list(Run(runs.play("train/job", "tasks.count=6", f"sampling.temperature={TEMPERATURE}")).rows())
        cls.want, cls.gaps = by_rows(copy.deepcopy(cls.model), list(filter(trainable, cls.rows)))

    def learn(self, dtype="float32"):
        model = copy.deepcopy(self.model)
        recorder = Recorder(model.parameters())
        numbers = loop.learn(model, recorder, self.rows, argparse.Namespace(device="cpu", dtype=dtype, pack_tokens=128))
        return recorder.gradient * max(numbers["grad_norm"], 1), numbers

    def test_the_rows_have_ratios_above_the_limit_and_a_zero_variance_group(self):
        self.assertGreater(self.gaps.max(), math.log(2))
        self.assertFalse(all(any(weighted(row)) for row in self.rows))

    def test_float32(self):
        got, numbers = self.learn()
        self.assertLess((got - self.want).norm() / self.want.norm(), 1e-3)
        self.assertAlmostEqual(numbers["drift"], self.gaps.abs().mean().item(), places=4)

    def test_parts_of_a_large_batch_give_the_same_step(self):
        with mock.patch.object(loop, "PART_TOKENS", 1):
            self.assertEqual(len(list(loop.parts(self.rows))), 6)
            self.test_float32()

    def test_bfloat16_only_rounds(self):
        got, _ = self.learn(dtype="bfloat16")
        error = (got - self.want).norm() / self.want.norm()
        self.assertGreater(error, 1e-3)
        self.assertLess(error, 0.2)

    def test_a_batch_without_advantages_changes_nothing(self):
        model = copy.deepcopy(self.model)
        rows = [row for row in self.rows if not any(weighted(row))]
        numbers = loop.learn(
            model, torch.optim.AdamW(model.parameters(), fused=True), rows, argparse.Namespace(pack_tokens=128)
        )
        self.assertEqual(numbers, {"grad_norm": 0})
        torch.testing.assert_close(model.state_dict(), self.model.state_dict(), rtol=0, atol=0)

    def test_different_temperatures_are_refused(self):
        with self.assertRaisesRegex(SystemExit, "same temperature"):
            loop.learn(self.model, None, [*self.rows, self.rows[0] | {"temperature": 1.0}], None)

    def test_qwen35_is_saved_whole_and_has_the_gradient_of_single_rows(self):
        with tempfile.TemporaryDirectory() as served, tempfile.TemporaryDirectory() as saved:
            tiny_qwen35.write(served)
            self.model = loop.load(served)
            loop.save(self.model, saved, "bfloat16")
            before, after = (load_file(f"{folder}/model.safetensors") for folder in (served, saved))
        tied = {"lm_head.weight": before["model.language_model.embed_tokens.weight"]}
        torch.testing.assert_close(after, before | tied, rtol=0, atol=0)
        useful = [row for row in self.rows if any(weighted(row))]
        self.rows = [as_sampled_by(self.model, row) for row in useful[:3]]
        got, _ = self.learn()
        want, _ = by_rows(self.model, self.rows)
        self.assertLess((got - want).norm() / want.norm(), 1e-3)

    def test_a_failed_rehearsal_ends_the_recipe(self):
        with mock.patch("subprocess.call", return_value=4), self.assertRaisesRegex(SystemExit, "4"):
            loop.rehearse("job.yaml", [], "weights")

    def test_the_server_gets_bfloat16_and_the_trainer_keeps_float32(self):
        with tempfile.TemporaryDirectory() as folder:
            loop.save(self.model, folder, "bfloat16")
            saved = load_file(f"{folder}/model.safetensors")
        for name, value in self.model.named_parameters():
            self.assertEqual(value.dtype, torch.float32)
            torch.testing.assert_close(saved[name], value.detach().bfloat16(), rtol=0, atol=0)
