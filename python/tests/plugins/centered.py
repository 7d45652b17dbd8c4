"""The plain computation of score centering (arXiv 2609.20807), over the whole vocabulary.

With the trainer's distribution p and the sampler's q, the token a with the advantage A has the loss
-A (log p(a) - sum over v of q(v) log p(v)), in which q gets no gradient.
"""

import functools

import off_policy
import routed
import torch
from contract import take_gradient, weight
from focus_rollouts import arrays


class Centered(off_policy.Oracles):
    def table(self, weights, row):
        """Returns for each trained token of a row the logprobs of the whole vocabulary."""
        ids = torch.tensor(row["token_ids"])
        logits = torch.func.functional_call(self.model, dict(weights), ids[None]).logits
        return logits[0, trained(row) - 1].log_softmax(-1)

    def distributions(self, row, logprobs):
        """Returns log p and q of each trained token. logprobs: the trainer's, before any filter."""
        raise NotImplementedError

    def gradient(self, rows, step, weights, loss, share=1):
        """share: 0 leaves the centering out."""
        self.model.load_state_dict(weights, strict=False)
        for row in rows:
            at = trained(row)
            p, q = self.distributions(row, self.table({}, row))
            ids, advantages, shares = (torch.tensor(row[name])[at] for name in ("token_ids", "advantages", "weights"))
            scores = p.gather(1, ids[:, None])[:, 0] - share * (q.detach() * p).sum(1)
            (-(advantages * shares * scores).sum() / weight(rows)).backward()
        return take_gradient(self.model)


class WithTail(Centered):
    """q comes from the weights that have sampled each token. Beyond the recorded ids, it is in proportion to p."""

    def distributions(self, row, logprobs):
        at = trained(row)
        versions = [version for start, end, version in off_policy.spans(row) for _ in range(start, end)]
        with torch.no_grad():
            of_version = functools.cache(lambda version: self.table(self.versions[int(version)], row))
            q = torch.stack([of_version(versions[place])[i] for i, place in enumerate(at)]).exp()
            # Rounding could order two tokens differently here, so the row says which ones are the likeliest.
            head = torch.tensor(arrays(row)["top_ids"])[at].long()
            torch.testing.assert_close(q.gather(1, head), q.topk(head.shape[1]).values, atol=1e-4, rtol=0)
            is_tail = torch.ones_like(q).scatter(1, head, 0)
            tail = logprobs.exp() * is_tail
            tail *= (q * is_tail).sum(1, keepdim=True) / tail.sum(1, keepdim=True)
        return logprobs, q * (1 - is_tail) + tail


class WithinFakeMasks(Centered):
    """p is normalised within each mask. The fake server spreads what the sampled token leaves evenly over the mask."""

    def distributions(self, row, logprobs):
        q, is_kept = torch.zeros_like(logprobs), torch.zeros_like(logprobs, dtype=torch.bool)
        for i, place in enumerate(trained(row).tolist()):
            token, own = row["token_ids"][place], torch.tensor(row["logprobs"][place]).exp()
            kept = routed.kept(token, place)
            is_kept[i, kept] = True
            q[i, kept] = (1 - own) / max(len(kept) - 1, 1)
            q[i, token] = own
        return logprobs.masked_fill(~is_kept, -torch.inf).log_softmax(-1).masked_fill(~is_kept, 0), q


def trained(row):
    return torch.tensor(row["loss_mask"]).nonzero()[:, 0]


def assert_centering_counts(training):
    """The last update of a training must be far from the plain gradient without centering."""
    rows = [row for row in training.rows_of(training.trained()[-1]) if any(row["loss_mask"])]
    plain = training.oracles().gradient(rows, None, training.weights_before_updates()[-1], None, share=0)
    training.assertGreater(float((training.updates()[-1].gradient - plain).norm() / plain.norm()), 0.01)
