"""focus-gradients reports the cosine that plain PyTorch computes from the rows."""

import contextlib
import io
import json
import pathlib
import unittest

import torch
from focus_rollouts import Run, trainable, weighted
from focus_rollouts.gradients.__main__ import main
from runs import REPOSITORY, TEMP
from transformers import AutoModelForCausalLM

MODEL, OUT = REPOSITORY / "policy/tinylm/model", pathlib.Path(TEMP.name, "gradients")


def command(*flags):
    with contextlib.redirect_stdout(io.StringIO()):
        main(
            [
                str(REPOSITORY / "examples/train/job.yaml"),
                f"--model={MODEL}",
                f"--out={OUT}",
                "--tasks=10",
                "--draws=2",
                "--reference=2",
                "--layers=1",
                "--set=context={kind: segments, tokens: 2}",
                "--set=sampling.temperature=1.2",
                "--set=tasks.max_rest=8",
                "--set=credit={}",
                *flags,
            ]
        )
    return json.loads((OUT / "results.json").read_text())


def gradient(model, rows):
    rows = [row for row in rows if trainable(row) and any(weighted(row))]
    ids, factors = (
        torch.nn.utils.rnn.pad_sequence([torch.tensor(of(row)) for row in rows], True)
        for of in (lambda row: row["token_ids"], weighted)
    )
    logprobs = (model(ids).logits[:, :-1] / 1.2).log_softmax(-1).gather(-1, ids[:, 1:, None])[..., 0]
    return torch.cat(
        [
            g.flatten()
            for g in torch.autograd.grad((logprobs * factors[:, 1:]).sum(), model.model.layers[-1].parameters())
        ]
    )


class Command(unittest.TestCase):
    def test_cosines_and_tokens(self):
        flags = "--search={kind: vineppo, chains: 3, probes: 1}", "--credit=grpo"
        got, model = command(*flags), AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        reference = gradient(model, (row for row in Run(*OUT.glob("group-*-rloo-*")).rows() if row["draw"] >= 2))
        self.assertEqual(len(got["results"]), 4)
        for result in got["results"][2:]:
            run = Run(*OUT.glob(f"vineppo-*-{result['credit']}-*"))
            self.assertAlmostEqual(result["tokens"] * 20, run.manifest()["counts"]["generated_tokens"])
            # 1/cosine² is linear in 1/tokens, which gives the cosine at the tokens that were played.
            one, two = (value**-2 for value, _ in result["cosines"][:2])
            played = (2 * two - one + (one - two) * got["reference"]["budgets"][0] / result["tokens"]) ** -0.5
            self.assertAlmostEqual(
                played, float(torch.cosine_similarity(gradient(model, run.rows()), reference, 0)), delta=0.015
            )
        self.assertEqual(command(*flags), got)

    def test_other_weights_are_refused(self):
        model = AutoModelForCausalLM.from_pretrained(MODEL)
        model.model.norm.weight.data /= 3
        model.save_pretrained(OUT / "other")
        with self.assertRaisesRegex(SystemExit, "name the weights that sampled"):
            command(f"--model={OUT / 'other'}")

    def test_a_smaller_vocabulary_is_refused(self):
        model = AutoModelForCausalLM.from_pretrained(MODEL)
        model.resize_token_embeddings(100)
        model.save_pretrained(OUT / "small")
        with self.assertRaisesRegex(SystemExit, "vocabulary of --model"):
            command(f"--model={OUT / 'small'}")

    def test_an_unknown_device(self):
        with self.assertRaisesRegex(SystemExit, "--device gpu"):
            command("--device=gpu")

    def test_runs_with_different_rewards_are_not_compared(self):
        reward = pathlib.Path(TEMP.name, "edited.py")
        flags = f"--out={OUT / 'edited'}", f"--set=reward={reward}", "--set=warnings.env-reward-unused=ignore"
        reward.write_text("def score(response): return 0")
        with self.assertRaisesRegex(SystemExit, "the rewards differ in 0"):
            command(*flags)
        reward.write_text("def score(response): return len(response)")
        with self.assertRaisesRegex(SystemExit, "edited.py changed"):
            command(*flags, "--credit=drgrpo")

    def test_a_named_strategy_must_start(self):
        with self.assertRaisesRegex(SystemExit, "--search bean"), contextlib.redirect_stderr(io.StringIO()):
            command("--search=bean")
