"""Batches of random tokens in verl's queue, for the tests and the benchmark of packs. No job generates them."""

import numpy as np
import torch
from focus_rollouts.plugins._samples import Sample
from test_verl_plugin import Carried, KVBatchMeta


class Shapes:
    """Makes groups. A group is a list of rollouts, and a rollout is a list of sequences."""

    def __init__(self, vocabulary, seed=0):
        self.vocabulary, self.rng = vocabulary, np.random.default_rng(seed)

    def words(self, usual):
        """Returns between half and one and a half times the usual number of tokens."""
        return self.rng.integers(8, self.vocabulary, self.rng.integers(usual // 2, usual * 3 // 2 + 1))

    def sequence(self, prompt, response, mask=None):
        mask = np.ones(len(response), bool) if mask is None else mask
        advantages = self.rng.normal() * mask
        return Sample(prompt, response, mask, np.zeros(len(mask)), advantages, weight=float(mask.sum()))

    def long_prompt(self, size, prompt, reply):
        ids = self.words(prompt)
        return [[self.sequence(ids, self.words(reply))] for _ in range(size)]

    def rewritten_history(self, size, prompt, turns, reply, kept):
        """The template drops each reply's reasoning, so each turn is a sequence. kept: what a turn adds to the history."""
        ids, group = self.words(prompt), []
        for _ in range(size):
            history = ids
            group.append([])
            for _ in range(turns):
                group[-1].append(self.sequence(history, self.words(reply)))
                history = np.append(history, self.words(kept))
        return group


def put(trainer, queue, groups):
    """Stores the fields that verl's workers read, and returns the batch as verl's replay buffer would."""
    samples = {
        f"{number}_{rollout}_{turn}": sample
        for number, group in enumerate(groups)
        for rollout, sequences in enumerate(group)
        for turn, sample in enumerate(sequences)
    }
    for key, sample in samples.items():
        ids, mask = torch.tensor(sample.ids).long(), torch.tensor(sample.mask).long()
        queue.fields[key] = {
            "uid": key,
            "input_ids": ids,
            "position_ids": torch.arange(len(ids)),
            "prompts": ids[: len(sample.prompt)],
            "responses": ids[len(sample.prompt) :],
            "response_mask": mask,
            "loss_mask": mask,
            "rollout_log_probs": torch.zeros(len(mask)),
        }
        queue.tags["train"][key] = {"seq_len": len(ids)}
    trainer.agent_loop_manager._note({key: Carried.of(sample) for key, sample in samples.items()})
    return KVBatchMeta("train", list(samples), [queue.tags["train"][key] for key in samples])


def with_advantages(queue, batch, groups):
    """Adds the advantages of the groups to the queue, and returns the batch with all its fields."""
    for key in batch.keys:
        fields = queue.fields[key]
        fields["advantages"] = torch.zeros(len(fields["responses"]))
        if not key.startswith("pad"):
            number, rollout, turn = map(int, key.split("_"))
            fields["advantages"] = torch.tensor(groups[number][rollout][turn].advantages)
    return KVBatchMeta("train", batch.keys, batch.tags)
