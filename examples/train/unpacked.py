"""The baseline of compare.py: padded batches, in which every row is computed in full."""

from collections.abc import Iterator

import torch
from focus_rollouts import Row, pack
from grpo import Computed
from torch.nn.utils.rnn import pad_sequence
from transformers import PreTrainedModel

ROWS = 32  # of a batch


def unpacked(model: PreTrainedModel, rows: list[Row]) -> Iterator[Computed]:
    """Computes what grpo.packed does. Rows of like length go together, and only trained positions get logits."""
    alone = sorted((one for row in rows for one in pack([row])), key=lambda one: len(one.ids))
    for start in range(0, len(alone), ROWS):
        batch = alone[start : start + ROWS]
        # On the right, so that no token sees it.
        ids = pad_sequence([torch.from_numpy(one.ids) for one in batch], batch_first=True).to(model.device)
        hidden = model.base_model(input_ids=ids, use_cache=False).last_hidden_state.flatten(0, 1)
        trained = torch.cat([torch.from_numpy(one.predictors) + i * ids.shape[1] for i, one in enumerate(batch)]).to(
            model.device
        )
        yield (
            batch,
            model.get_submodule("lm_head")(hidden[trained]).log_softmax(-1),
            torch.arange(len(trained), device=model.device),
        )
