"""With top-p, slime's loss needs the ids that were kept. The SGLang 0.5.15 of slime's image cannot give them to a job."""

from __future__ import annotations

import importlib.util
import pathlib
from argparse import Namespace

_NO_MASKS = (
    "with top-p, the job needs return_sampling_mask, which the installed SGLang lacks: "
    "set --rollout-top-p 1. For less random replies, lower --rollout-temperature"
)


def mask_problems(args: Namespace) -> dict[str, object]:
    """Returns the problems, for `refuse`. The job itself finds out what an external engine lacks."""
    starts_engines = not getattr(args, "rollout_external_engine_addrs", None)
    return {_NO_MASKS: args.rollout_top_p < 1 and starts_engines and _sglang_lacks_masks()}


def _sglang_lacks_masks() -> bool:
    """Reads the fields of a request in the source, because the version of a patched SGLang does not tell them."""
    try:
        spec = importlib.util.find_spec("sglang")
    except ValueError:  # a stand-in for the package has no source
        return False
    folders = spec.submodule_search_locations if spec else None
    files = [pathlib.Path(folder, "srt/managers/io_struct.py") for folder in folders or ()]
    return any(file.is_file() and b"return_sampling_mask" not in file.read_bytes() for file in files)
