"""Gives each update of miles' engines a label of its own.

Under Megatron, miles' label is the actor's count of optimizer steps. So an update after a round without such a step
repeats the label. `Versions` would miss that update, and a job would take it for a restart, because it erases the
job's mark.

In such a training, the plug-in puts zeros before miles' label. A label without them then shows an update, and miles
still reads the same number.
"""

from __future__ import annotations

import collections
import functools
import http.client
import json
import urllib.request
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor

from ..._protocol._wire import JobError
from .._slime import engines


def can_repeat(args: Namespace) -> bool:
    """Says whether a round can end without an optimizer step of the actor."""
    if args.train_backend != "megatron":
        return False  # The other backends count the updates.
    trainers = [args.raw_megatron.base_args | one.overrides for one in args.raw_megatron.trainers]
    # Without this check, miles skips a step whose gradient is not finite. Megatron switches it off for fp16.
    skips_steps = any(one.get("fp16") or not one.get("check_for_nan_in_loss_and_grad", True) for one in trainers)
    return bool(args.num_critic_only_steps or args.debug_disable_optimizer or skips_steps)


class Labels:
    """The labels of one process of the trainer."""

    def __init__(self) -> None:
        self._updates: collections.Counter[str] = collections.Counter()  # by miles' label

    def distinguish(self, found: engines.Engines) -> None:
        """Gives the engines a new label if miles has updated them since the last call. The jobs must be paused."""
        is_of_miles = found.label.isdecimal() and found.label == str(int(found.label))
        if not is_of_miles:
            return
        self._updates[found.label] += 1
        label = "0" * self._updates[found.label] + found.label
        with ThreadPoolExecutor(32) as threads:
            list(threads.map(functools.partial(_set, label), found.urls))


def _set(label: str, url: str) -> None:
    body = json.dumps({"new_version": label, "abort_all_requests": False}).encode()
    request = urllib.request.Request(f"{url}/update_weight_version", body, {"Content-Type": "application/json"})
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        direct.open(request, timeout=engines.TIMEOUT_SECONDS).close()
    except (OSError, http.client.HTTPException) as error:
        raise JobError(f"the engine {url} does not take a label for its weights: {error}") from error
