"""The oracle for score centering (arXiv:2609.20807) under slime and miles.

It takes the sampler's distribution from the weights that each span names, and not from the stored top logprobs.
"""

import collections
from unittest import mock

import contract
import numpy
import off_policy
import torch
from async_contract import GRADIENT_ERROR
from focus_rollouts import arrays, trainable
from focus_rollouts.named import Sets
from focus_rollouts.plugins import _samples
from focus_rollouts.plugins._jobfile import JobFile


def objective(now, sampler, chosen, width, cap):
    """Returns for each token a term with the gradient w(a)·∇log p(a) − E[w·∇log p], and that term without the mean.

    now, sampler: the logprobs over the vocabulary of the trainer and of the sampler, p and q. The mean is under q.
    width: beyond so many top ids, q is taken to have the shape of p. None takes all of q.
    cap: the most of the weight w = p/q. None makes each weight 1.
    """
    p, q = now.detach().exp(), sampler.exp()
    modelled = q
    if width:
        is_top = torch.zeros_like(q, dtype=torch.bool).scatter(1, q.topk(width).indices, True)
        tail_of_p, tail_of_q = (one.masked_fill(is_top, 0).sum(1, keepdim=True) for one in (p, q))
        modelled = torch.where(is_top, q, p * tail_of_q / tail_of_p)

    def weight(under):
        return (p / under).nan_to_num().clamp(max=cap) if cap else torch.ones_like(p)

    finite = now.nan_to_num(neginf=0)
    plain = (weight(q) * finite).gather(1, chosen[:, None])[:, 0]
    return plain - (modelled * weight(modelled) * finite).sum(1), plain


def kept(row, start):
    """Returns the ids that the filters have kept for each token from `start` on, in the order of the ids."""
    ids = numpy.sort(arrays(row)["top_ids"][start:], axis=1)
    return Sets(ids[ids >= 0], numpy.append(0, (ids >= 0).sum(1).cumsum()).astype(numpy.int32))


class Centering:
    """A `SlimeTraining` inherits this, trains a scene, and calls `assert_centered`."""

    groups_in_a_step = 2
    updates_in_a_step = 1
    open_groups = 3

    def take_masks_from_top_ids(self):
        """`focus serve` returns no sampling masks. So the job asks for none, and the rows seem to have them."""
        training = JobFile.training
        self.enterContext(mock.patch.object(JobFile, "training", lambda *both: training(*both) | {"arrays": []}))
        self.enterContext(mock.patch.object(_samples, "_replayed", lambda row: (None, kept(row, row["prompt_len"]))))

    def assert_centered(self, width, cap):
        """Compares the gradient of each update. Without a width, the logprobs are those within the sampling mask."""
        of_updates = self.trained()
        rows = self.rows_of(name for names in of_updates for name in names)
        self.assertIn("fold", {row["kind"] for row in rows})
        self.oracle = off_policy.Oracles(self.versions()).model
        effects = []
        for update, names, before in zip(self.updates(), of_updates, self.weights_before_updates(), strict=True):
            want, uncentered = self._gradients(list(filter(trainable, self.rows_of(names))), before, width, cap)
            self.assertLess(float((update.gradient - want).norm() / want.norm()), GRADIENT_ERROR)
            effects.append(float((uncentered - want).norm() / want.norm()))
        self.assertGreater(max(effects), 10 * GRADIENT_ERROR, "the centering is too small to be seen")
        self.assertGreater(off_policy.replies_across_updates(rows), 0)

    def _gradients(self, rows, weights, width, cap):
        """Returns the gradients with and without centering, of the mean over the rollouts of their means over tokens."""
        tokens = collections.Counter()
        for row in rows:
            tokens[row["rollout_id"]] += contract.weight([row])
        rollouts = contract.SIZE * self.groups_in_a_step / self.updates_in_a_step
        samplers = [self._sampler(row, width) for row in rows]
        self.oracle.load_state_dict(weights, strict=False)
        totals = torch.zeros(2, dtype=torch.float64)
        for row, sampler in zip(rows, samplers):
            is_trained = torch.tensor(row["loss_mask"]).bool()
            chosen, advantages = (torch.tensor(row[name])[is_trained] for name in ("token_ids", "advantages"))
            terms = torch.stack(objective(self._logprobs(row, width), sampler, chosen, width, cap))
            totals = totals - (terms * advantages).sum(1) / tokens[row["rollout_id"]] / rollouts
        found = []
        for total in totals:
            total.backward(retain_graph=True)
            found.append(contract.take_gradient(self.oracle))
        return found

    @torch.no_grad()
    def _sampler(self, row, width):
        versions = [int(one) for start, end, one in off_policy.spans(row) for on in row["loss_mask"][start:end] if on]
        of_versions = {}
        for version in set(versions):
            self.oracle.load_state_dict(self.versions()[version], strict=False)
            of_versions[version] = self._logprobs(row, width)
        return torch.stack([of_versions[version][i] for i, version in enumerate(versions)])

    def _logprobs(self, row, width):
        """Returns the logprobs over the vocabulary for each trained token."""
        trained = torch.tensor(row["loss_mask"]).nonzero()[:, 0]
        logits = self.oracle(torch.tensor([row["token_ids"]])).logits[0, trained - 1].double()
        if not width:
            sets, outside = kept(row, 0), torch.ones_like(logits, dtype=torch.bool)
            for i, at in enumerate(trained.tolist()):
                outside[i, sets[at].tolist()] = False
            logits = logits.masked_fill(outside, -torch.inf)
        return logits.log_softmax(1)
