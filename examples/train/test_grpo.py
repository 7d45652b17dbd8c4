"""A step on packs has the gradient that transformers computes for each row alone."""

import argparse
import copy
import sys
import unittest

import torch
from flags import EMBEDDED, ROOT
from focus_rollouts import Run, importance, old_logprobs, trainable, weighted
from grpo import packed, train, without_loss
from transformers import AutoModelForCausalLM
from unpacked import unpacked

sys.path.append(str(ROOT / "python/tests"))
import runs

ARGS = argparse.Namespace(passes=1, steps=1, clip=0.2, entropy=0)


def by_rows(model, rows, bonus):
    size = 0
    for row in rows:
        ids, trained = torch.tensor(row["token_ids"]), torch.tensor(row["loss_mask"]) == 1
        old, factor, weight, corrected = (
            torch.tensor(x)[trained] for x in (old_logprobs(row), weighted(row), row["weights"], importance(row))
        )
        choice = torch.distributions.Categorical(logits=model(ids[None]).logits[0, :-1][trained[1:]])
        ratio = (choice.log_prob(ids[trained]) - old).exp()
        (
            -torch.min(ratio * factor, ratio.clamp(0.8, 1.2) * factor) - bonus * weight * corrected * choice.entropy()
        ).sum().backward()
        size += weight @ corrected
    whole = torch.cat([p.grad.flatten() for p in model.parameters()]).double() / size
    return whole / max(whole.norm(), 1)


class Recorder(torch.optim.SGD):
    def step(self):
        self.gradient = torch.cat([p.grad.flatten() for p in self.param_groups[0]["params"]])


class Step(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        torch.set_num_threads(1)
        torch.manual_seed(1)
        cls.model = AutoModelForCausalLM.from_pretrained(EMBEDDED, dtype=torch.float32)
        for p in cls.model.parameters():  # other weights than those that sampled, so that tokens are clipped
            p.data *= 1 + 0.15 * torch.randn_like(p)

    def check(self, run, bonus=0, forward=packed):
        groups = [list(filter(trainable, group)) for group in Run(run).groups()]
        rows = min(
            (group for group in groups if any(any(weighted(row)) for row in group)),
            key=lambda group: group[0]["task_id"],
        )
        want = by_rows(copy.deepcopy(self.model), rows, bonus)
        got = Recorder(self.model.parameters())
        result = train(self.model, got, rows, argparse.Namespace(**vars(ARGS) | {"entropy": bonus}), forward)
        self.assertLess((got.gradient - want).norm() / want.norm(), 1e-4)
        return rows, result["clipped"]

    def test_every_strategy(self):
        clipped = []
        for search in (
            "group",
            "tree-grpo",
            "treepo, size: 8",
            "treerl, chains: 2",
            "spo-tree, widths: [3, 2, 2]",
            "vineppo, chains: 3, probes: 2",
            "arpo, roots: 4, size: 8",
            "beam, keep: 2",
            "best-first",
            "puct, simulations: 8",
            "value-refinement, leaves: 8",
        ):
            with self.subTest(search):
                clipped += self.check(
                    runs.play(
                        "train/job",
                        "tasks.count=12",
                        "context={kind: segments, tokens: 2}",
                        f"search={{kind: {search}}}",
                    )
                )[1:]
        self.assertGreater(sum(clipped) / len(clipped), 0.01)

    def test_a_tree_with_tools_and_folds(self):
        rows, _ = self.check(
            runs.play(
                "notes", "env.limits.round_calls=2", runs.FOLDS, "search=tree-grpo", "tasks.count=8", "env.split=train"
            )
        )
        self.assertIn("fold", {row["kind"] for row in rows})

    def test_only_the_tokens_of_a_tag_are_left_out(self):
        row = {
            "token_ids": [7] * 6,
            "loss_mask": [0, 1, 1, 0, 1, 1],
            "span_start": [0, 1, 3, 4],
            "span_tag": ["task", "task", "fold", "fold"],
        }
        got = [without_loss(row, tag)["loss_mask"] for tag in ("fold", "task", None)]
        self.assertEqual(got, [[0, 1, 1, 0, 0, 0], [0, 0, 0, 0, 1, 1], row["loss_mask"]])

    def test_a_proposal_and_the_entropy_bonus(self):
        self.check(runs.proposal(), bonus=0.15)
        self.check(runs.proposal(), bonus=0.15, forward=unpacked)


if __name__ == "__main__":
    unittest.main()
