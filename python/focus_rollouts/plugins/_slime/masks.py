"""Checks that SGLang can return sampling masks, which slime's loss needs with top-p.

The SGLang 0.5.15 in slime's container image cannot return them to a job.
"""

from __future__ import annotations

import importlib
import inspect
from argparse import Namespace

_NO_MASKS = (
    "with top-p, the job needs return_sampling_mask, which the installed SGLang lacks: "
    "set --rollout-top-p 1. For less random replies, lower --rollout-temperature"
)


def mask_problems(args: Namespace) -> dict[str, object]:
    """Returns a problem for `refuse` if top-p needs sampling masks that the installed SGLang lacks.

    The job itself checks an external engine.
    """
    starts_engines = not args.rollout_external_engine_addrs
    return {_NO_MASKS: args.rollout_top_p < 1 and starts_engines and _sglang_lacks_masks()}


def _sglang_lacks_masks() -> bool:
    """Says whether the installed SGLang lacks the request field `return_sampling_mask`.

    It asks the class of requests, because the version of a patched SGLang does not tell which fields it has.
    """
    try:
        request = importlib.import_module("sglang.srt.managers.io_struct").GenerateReqInput
    except (ImportError, AttributeError):
        return False  # The job then checks the engines themselves.
    return "return_sampling_mask" not in inspect.signature(request).parameters
