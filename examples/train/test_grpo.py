"""Rows that share their tokens give what transformers computes for each row alone."""

import random
import unittest

import torch
from flags import EMBEDDED
from grpo import logprobs, parts
from transformers import AutoModelForCausalLM


def alone(model, row):
    ids, trained = torch.tensor(row["token_ids"]), torch.tensor(row["loss_mask"][1:]) == 1
    choice = torch.distributions.Categorical(logits=model(ids[None]).logits[0, :-1][trained])
    return choice.log_prob(ids[1:][trained]), choice.entropy()


class Sharing(unittest.TestCase):
    def test_values_and_gradients(self):
        model, rng = AutoModelForCausalLM.from_pretrained(EMBEDDED, dtype=torch.float32), random.Random(1)
        # With two tokens, rows repeat, branch, and begin with each other.
        rows = [{"token_ids": rng.choices((70, 71), k=n + 2), "loss_mask": [0, *rng.choices((0, 1), k=n), 1]} for n in rng.choices(range(8), k=40)]

        def joined(results):
            values = torch.cat([torch.stack(result) for result in results], dim=1)
            return values, torch.autograd.grad(values.mean(), model.parameters())

        want = joined(alone(model, row) for row in sorted(rows, key=lambda row: row["token_ids"]))
        for limit in (1, 20, 512):
            torch.testing.assert_close(joined(logprobs(model, part) for part in parts(rows, limit)), want, atol=1e-4, rtol=1e-3)


if __name__ == "__main__":
    unittest.main()
