"""The two oracles of an asynchronous training. They use only the stored rows, the trainer's weights and transformers.

The second one does not notice a wrong version, so a test needs both.
"""

import collections
import dataclasses
import itertools
from collections.abc import Mapping, Sequence

import torch
from contract import Update, key_of, take_gradient, weight
from focus_rollouts import Row
from plugged import MODEL
from transformers import AutoModelForCausalLM

Weights = Mapping[str, torch.Tensor]


@dataclasses.dataclass(frozen=True)
class Loss:
    """PPO with a dual clip, and with truncated importance weights from the stored logprobs to the old ones."""

    stored_are_old: bool
    clip: float = 0.2
    dual_clip: float = 3.0
    cap: float = 2.0

    def gains(
        self, now: torch.Tensor, at_start: torch.Tensor, stored: torch.Tensor, advantages: torch.Tensor
    ) -> torch.Tensor:
        """Returns the objective of each trained token of a sequence. at_start: the logprobs before the step."""
        old = stored if self.stored_are_old else at_start
        ratio = (now - old).exp()
        gain = torch.minimum(ratio * advantages, ratio.clamp(1 - self.clip, 1 + self.clip) * advantages)
        gain = torch.where(advantages < 0, torch.maximum(gain, self.dual_clip * advantages), gain)
        return gain * (old - stored).exp().clamp(max=self.cap)


class Oracles:
    """versions: the trainer's weights after each number of steps."""

    def __init__(self, versions: Mapping[int, Weights], model: str = MODEL) -> None:
        self.versions = versions
        self.model = AutoModelForCausalLM.from_pretrained(model, dtype=torch.float32)

    def logprobs(self, weights: Weights, rows: Sequence[Row]) -> list[torch.Tensor]:
        """Returns the logprob of each token of each row. The first token gets 0."""
        self.model.load_state_dict(weights, strict=False)
        found = []
        for row in rows:
            ids = torch.tensor(row["token_ids"])
            following = self.model(ids[None]).logits[0, :-1].log_softmax(-1).gather(1, ids[1:, None])[:, 0]
            found.append(torch.cat([torch.zeros(1), following]))
        return found

    def logprob_gaps(self, rows: Sequence[Row]) -> list[float]:
        """Returns for each trained token how far its logprob is from that of the weights which its span names."""
        right = {}
        for version, weights in self.versions.items():
            sampled = [i for i, row in enumerate(rows) if str(version) in row["span_version"]]
            with torch.no_grad():
                right[str(version)] = dict(zip(sampled, self.logprobs(weights, [rows[i] for i in sampled])))
        gaps = []
        for i, row in enumerate(rows):
            for start, end, version in spans(row):
                trained = [at for at in range(start, end) if row["loss_mask"][at]]
                gaps += [abs(float(right[version][i][at]) - row["logprobs"][at]) for at in trained]
        return gaps

    def gradient(self, rows: Sequence[Row], step: int, weights: Weights, loss: Loss) -> torch.Tensor:
        """Returns the gradient of one update, at `weights`. step: the number of finished steps."""
        with torch.no_grad():
            recomputed = self.logprobs(self.versions[step], rows)
        total = torch.zeros(())
        for row, at_start, now in zip(rows, recomputed, self.logprobs(weights, rows)):
            mask = torch.tensor(row["loss_mask"]).bool()
            stored, advantages, shares = (
                torch.tensor(row[name])[mask] for name in ("logprobs", "advantages", "weights")
            )
            total = total - (loss.gains(now[mask], at_start[mask], stored, advantages) * shares).sum()
        (total / weight(rows)).backward()
        return take_gradient(self.model)


def spans(row: Row) -> list[tuple[int, int, str]]:
    ends = [*row["span_start"][1:], len(row["token_ids"])]
    return list(zip(row["span_start"], ends, row["span_version"]))


def replies_across_updates(rows: Sequence[Row]) -> int:
    """Counts the places at which a token of one version is followed at once by a token of another."""
    neighbours = (pair for row in rows for pair in itertools.pairwise(row["span_version"]))
    return sum(bool(first and second and first != second) for first, second in neighbours)


def groups_in(update: Update, groups: Mapping[object, list[Row]]) -> list[object]:
    """Returns the names of the groups whose sequences are all in an update."""
    trained = collections.Counter(update.sequences)
    return [name for name, rows in groups.items() if not collections.Counter(map(key_of, rows)) - trained]
