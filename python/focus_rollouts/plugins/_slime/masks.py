"""Checks that SGLang can return sampling masks, which slime's loss needs with top-p.

The SGLang 0.5.15 in slime's container image cannot return them to a job.
"""

from __future__ import annotations

import importlib.util
import pathlib
from argparse import Namespace

_NO_MASKS = (
    "with top-p, the job needs return_sampling_mask, which the installed SGLang lacks: "
    "set --rollout-top-p 1. For less random replies, lower --rollout-temperature"
)


def mask_problems(args: Namespace) -> dict[str, object]:
    """Returns a problem for `refuse` if top-p needs sampling masks that the installed SGLang lacks.

    The job itself checks an external engine.
    """
    starts_engines = not getattr(args, "rollout_external_engine_addrs", None)
    return {_NO_MASKS: args.rollout_top_p < 1 and starts_engines and _sglang_lacks_masks()}


def _sglang_lacks_masks() -> bool:
    """Says whether the installed SGLang lacks the request field `return_sampling_mask`.

    It searches the source, because the version of a patched SGLang does not tell which fields it has.
    """
    try:
        spec = importlib.util.find_spec("sglang")
    except ValueError:  # a stand-in for the package has no source
        return False
    folders = spec.submodule_search_locations if spec else None
    files = [pathlib.Path(folder, "srt/managers/io_struct.py") for folder in folders or ()]
    return any(file.is_file() and b"return_sampling_mask" not in file.read_bytes() for file in files)
