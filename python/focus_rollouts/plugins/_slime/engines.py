"""Finds the trainer's SGLang engines, and the label that the trainer has given to their weights."""

from __future__ import annotations

import http.client
import json
import urllib.request
from argparse import Namespace
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from ..._protocol._wire import JobError
from .._jobfile import refuse

# SGLang gives this label to the weights with which it has started.
UNLABELLED = "default"
TIMEOUT_SECONDS = 60


class Engines(NamedTuple):
    """The engines that have the trainer's newest weights, and the label of those weights."""

    urls: list[str]
    label: str


def get(url: str) -> Any:
    """Returns the JSON at an address within the cluster, which no proxy can reach."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(url, timeout=TIMEOUT_SECONDS) as reply:
        return json.load(reply)


def behind_router(trainer: str, args: Namespace) -> list[str]:
    """Returns the engines that the trainer's router lists. The list changes when the trainer replaces a dead engine."""
    workers = get(f"http://{args.sglang_router_ip}:{args.sglang_router_port}/workers")["workers"]
    decodes_apart = any(worker.get("worker_type") == "decode" for worker in workers)
    refuse(trainer, {"focus calls the engines itself: do not separate prefill from decode": decodes_apart})
    # The router can list each data-parallel rank of an engine, as URL@RANK.
    return list(dict.fromkeys(_without_rank(worker["url"]) for worker in workers))


def updated(urls: Sequence[str]) -> Engines:
    """Returns the engines that have taken the trainer's last update.

    It leaves out an engine that does not answer, and one that has started since that update.
    """
    with ThreadPoolExecutor(32) as threads:
        answers = dict(zip(urls, threads.map(_label, urls)))
    labels = {url: label for url, label in answers.items() if label is not None}
    if not labels:
        raise JobError(f"none of the trainer's engines says which weights it has: {list(urls)}")
    given = set(labels.values()) - {UNLABELLED}
    if len(given) > 1:
        raise JobError(f"the trainer's engines have different weights, so an update has failed: {labels}")
    newest = given.pop() if given else UNLABELLED
    return Engines([url for url, label in labels.items() if label == newest], newest)


def _without_rank(url: str) -> str:
    engine, _, rank = url.rpartition("@")
    return engine if engine and rank.isdecimal() else url


def _label(url: str) -> str | None:
    """Returns the label of an engine's weights, or None if it does not answer."""
    try:
        label = get(f"{url}/model_info")["weight_version"]
    except (OSError, http.client.HTTPException, KeyError):
        return None
    # A job adds "~" and a mark to the label, by which it notices a restart of the engine.
    return str(label).partition("~")[0]
