"""Lets an unchanged model of transformers read a prefix tree, so that it computes each shared token once.

    model(input_ids=ids, position_ids=positions, use_cache=False, **_tree.inputs(model, packed.ends))

1. The tokens are in depth-first order, and token i is seen by the tokens i to `ends[i] - 1`.
2. The tree is an argument of each call, so a checkpoint repeats a layer with the tree of its own pass.
3. A call without a tree computes what the model computed before.
4. A layer that does not follow the tree raises.
5. `torch.compile` leaves out the steps that read the tree, or it would trace their planning again for each pack.

`plan` says what to compute. `attention` and `linear` compute it, and `layers` puts them into a model.
"""

from . import plan
from .attention import has_fast_kernel
from .layers import KEYWORD, inputs
from .support import MROPE_MODELS, TEXT_MODELS, WRAPPER_MODELS, obstacle, rope_problem, unsupported

__all__ = [
    "KEYWORD",
    "MROPE_MODELS",
    "TEXT_MODELS",
    "WRAPPER_MODELS",
    "has_fast_kernel",
    "inputs",
    "obstacle",
    "plan",
    "rope_problem",
    "unsupported",
]
