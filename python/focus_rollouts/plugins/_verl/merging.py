"""Makes one forward pass of verl's FSDP engine over the prefix tree of a micro-batch.

verl lays the sequences end to end, and wants a result for each of these flat places. The model gets each shared token
once, and its output layer gets only the places that predict a trained token. All other places get the result 0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from numpy.typing import NDArray
from verl.utils.tensordict_utils import assign_non_tensor

from ..._models import _tree
from ..._models._replacing import replaced
from ..._models._tree import parts
from ..._models._tree.tree import on_device

if TYPE_CHECKING:
    from tensordict import TensorDict
    from transformers.modeling_outputs import BaseModelOutputWithPast
    from verl.workers.engine.fsdp import FSDPEngineWithLMHead

type _Keywords = dict[str, Any]

# These lists have all that `prepare_model_inputs` is known to return.
_OF_EACH_TOKEN = ("input_ids", "position_ids")
_OF_EACH_RESULT = ("shift_labels", "input_ids_rmpad_rolled", "temperature_rmpad")
_OF_THE_SEQUENCES = ("attention_mask", "cu_seqlens", "cu_seqlens_cpu")
KNOWN_INPUTS = frozenset(
    {*_OF_EACH_TOKEN, *_OF_EACH_RESULT, *_OF_THE_SEQUENCES}
    | {"temperature", "temperature_is_one", "return_dict", "pad_size"}
)


class Sequences:
    """The sequences of a batch of verl.

    ids: the token ids of each sequence.
    predictors: the places within each sequence whose next token is trained.
    needed: the ids of each sequence up to its last predictor. Without one, a token remains, so that no pass is empty.
    """

    def __init__(self, data: TensorDict) -> None:
        self.ids: list[NDArray[np.int64]] = [row.cpu().numpy() for row in data["input_ids"].unbind()]
        masks = [mask.cpu().numpy() for mask in data["loss_mask"].unbind()]  # They cover only the response.
        self.predictors = [len(ids) - len(mask) - 1 + np.flatnonzero(mask) for ids, mask in zip(self.ids, masks)]
        self.needed = [ids[: own.max(initial=0) + 1] for ids, own in zip(self.ids, self.predictors)]


def with_switches(data: TensorDict, **switches: bool) -> TensorDict:
    """Returns a batch with the same tensors and other settings. verl's engine reads its settings from each batch."""
    return assign_non_tensor(data.exclude(*switches), **switches)


def packed_step(engine: FSDPEngineWithLMHead, micro_batch: TensorDict, *args: object, **more: object) -> Any:
    """Does what the engine's `forward_step` does. The micro-batch must have `use_remove_padding`."""
    merged = _Merged(Sequences(micro_batch), engine)
    decoder = parts.decoder(engine.module)
    with (
        replaced(engine, "prepare_model_inputs", merged.inputs),
        replaced(engine, "_gather_and_unpad_packed", merged.at_flat_places),
        decoder.register_forward_pre_hook(merged.add_tree, with_kwargs=True),
        decoder.register_forward_hook(merged.keep_predictors),
    ):
        return type(engine).forward_step(engine, micro_batch, *args, **more)


class _Merged:
    """Translates between the flat places of a micro-batch and its tree."""

    def __init__(self, rows: Sequences, engine: FSDPEngineWithLMHead) -> None:
        self._usual = engine.prepare_model_inputs
        starts = np.cumsum([0, *map(len, rows.ids)])
        self._size = int(starts[-1])
        flat = np.concatenate([start + np.arange(len(ids)) for start, ids in zip(starts, rows.needed)])
        ends, places, nodes = _tree.plan.merged(rows.needed)
        self._tree = _tree.inputs(engine.module, ends)
        self._tokens = flat[places]
        self._trained = np.concatenate([start + own for start, own in zip(starts, rows.predictors)])
        if not len(self._trained):  # The other ranks wait for the backward pass of this one, so it needs a graph.
            self._trained = flat[:1]
        # A token can predict several others, and several sequences can train the same token. Each pair is one result.
        predictors = nodes[np.searchsorted(flat, self._trained)]
        labels = np.concatenate(rows.ids)[self._trained + 1]
        _, firsts, self._result_of = np.unique(predictors << 32 | labels, return_index=True, return_inverse=True)
        self._results, self._predictors = self._trained[firsts], predictors[firsts]

    def inputs(self, micro_batch: TensorDict) -> tuple[_Keywords, _Keywords]:
        """Returns the keywords for the model, and those for the engine's `prepare_model_outputs`."""
        of_model, of_outputs = self._usual(micro_batch)
        return self._merged(of_model), self._merged(of_outputs)

    def add_tree(self, _: torch.nn.Module, args: object, keywords: _Keywords) -> tuple[object, _Keywords]:
        """Gives the tree to the decoder itself, because the fused kernels of verl 0.9 hand on no unknown keyword."""
        return args, keywords | self._tree

    def keep_predictors(self, _: torch.nn.Module, __: object, output: BaseModelOutputWithPast) -> None:
        """Leaves one hidden state for each result, because verl's output layers take one label for each."""
        hidden = output.last_hidden_state
        # The gradients of a token with many results are added up in 32 bits.
        output.last_hidden_state = _at(hidden.float(), 1, self._predictors).to(hidden.dtype)

    def at_flat_places(self, results: torch.Tensor, _: int) -> torch.Tensor:
        """verl calls this for each kind of result: logprobs, entropies and values."""
        trained = on_device(self._trained, results.device)
        return results.new_zeros(self._size).index_copy(0, trained, _at(results, 0, self._result_of))

    def _merged(self, keywords: _Keywords) -> _Keywords:
        places = dict.fromkeys(_OF_EACH_TOKEN, self._tokens) | dict.fromkeys(_OF_EACH_RESULT, self._results)
        return {
            name: _at(value, -1, places[name]) if name in places else value
            for name, value in keywords.items()
            if name not in _OF_THE_SEQUENCES
        }


def _at(values: torch.Tensor, dimension: int, places: NDArray[np.integer]) -> torch.Tensor:
    return values.index_select(dimension, on_device(places, values.device))
