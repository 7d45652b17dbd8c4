"""Reads the episodes of a run or a batch from its rows."""

from __future__ import annotations

import copy
import functools
import itertools
import json
from collections.abc import Iterable, Iterator
from typing import cast

import pyarrow as pa

from .._episodes import Json, from_outline, messages_in
from .._protocol._large import Resolver, Tasks, from_opened_run
from ..scoring import Episode, TreeNode
from ._stored_earlier import StoredRow, outline_of

_IDS = ("rollout_id", "group_id", "task_id")
_COLUMNS = (*_IDS, "branch", "kind", "reward", "stop_reason", "truncated", "messages", "info", "span_context_version")


def episodes_of(batches: Iterable[pa.RecordBatch], resolve: Resolver = from_opened_run) -> Iterator[Episode]:
    """Yields the episodes of whole groups, without probes. It holds the rows of one rollout at a time."""
    return (episode for episode, _ in episodes_with_rows(batches, resolve))


def episodes_with_rows(
    batches: Iterable[pa.RecordBatch], resolve: Resolver
) -> Iterator[tuple[Episode, list[StoredRow]]]:
    for _, rows in itertools.groupby(_rows(batches, Tasks(resolve)), lambda row: row["group_id"]):
        group = _Group()
        for _, of_rollout in itertools.groupby(rows, lambda row: row["rollout_id"]):
            own = list(of_rollout)
            episode = group.episode(own)  # also a probe can have the columns of the task
            if not episode.probe:
                yield episode, own


def _rows(batches: Iterable[pa.RecordBatch], tasks: Tasks) -> Iterator[StoredRow]:
    for batch in batches:
        columns = {name: batch[name] for name in (*_COLUMNS, "agent") if name in batch.schema.names}
        for i, logprobs in enumerate(batch["logprobs"]):
            row = {name: column[i].as_py() for name, column in columns.items()}
            yield cast(StoredRow, row | {"info": tasks.shared_info(row["info"]), "logprobs": logprobs.values})


class _Group:
    """Has what the rollouts of a group share."""

    def __init__(self) -> None:
        self.columns: Json = {}
        self.nodes: dict[int, TreeNode] = {}

    def episode(self, rows: list[StoredRow]) -> Episode:
        last = rows[-1]
        info = last["info"]
        volatile = info.get("volatile", {})
        messages_of = functools.cache(lambda row: json.loads(rows[row]["messages"] or "[]"))
        outline = volatile.get("outline") or outline_of(rows, messages_of)
        self.columns = outline.get("row", self.columns)
        self._add_nodes(last["branch"], info)
        # With scores for agents, the column `reward` and the values of the parts belong to the row's agent.
        has_agents = "agent_rewards" in info
        reward = info.get("rollout_reward") if has_agents else last["reward"]
        parts = info.get("rewards", ())
        return from_outline(
            Episode,
            outline,
            messages_in(outline, messages_of),
            functools.partial(self._sampled, rows),
            functools.partial(_prompt_tokens, rows),
            row=self._row(info["task"].get("meta")),
            truth=copy.deepcopy(info["task"].get("truth")),
            reward=_as_float(reward),
            rewards={
                part["name"]: _as_float(outline.get("rewards", {}).get(part["name"]) if has_agents else part["value"])
                for part in parts
            },
            extras={part["name"]: part["extra"] for part in parts if "extra" in part},
            truncated=bool(last["truncated"]),
            probe=last["kind"] == "value-probe",
            hinted=info.get("hinted", False),
            stop_reason=last["stop_reason"],
            output=volatile.get("output", ""),
            partial="outline" not in volatile,
            rollout_id=last["rollout_id"],
            group_id=last["group_id"],
            task_id=last["task_id"],
        )

    def _add_nodes(self, branch: list[int], info: Json) -> None:
        node = None
        hinted = False
        for number in branch:
            hinted = hinted or number == info.get("volatile", {}).get("hinted_at")
            node = self.nodes.setdefault(number, TreeNode(number, node, None, hinted=hinted))
        if node:
            node.value = _as_float(info.get("estimate"))

    def _row(self, meta: object) -> Json:
        """The task's meta has most of the columns that the outline leaves out."""
        row = dict(self.columns)
        for name, value in meta.items() if isinstance(meta, dict) else ():
            row.setdefault(name, value)
        return copy.deepcopy(row)  # it shares the texts, so a document is in memory once for its group

    def _sampled(self, rows: list[StoredRow], segment: Json) -> tuple[int, list[float], TreeNode]:
        row = rows[segment.get("row", 0)]
        turn = row["info"]["turns"][segment.get("turn", 0)]
        return turn["n"], row["logprobs"].slice(turn["at"], turn["n"]).to_numpy().tolist(), self.nodes[turn["node"]]


def _prompt_tokens(rows: list[StoredRow], segment: Json) -> int:
    """A row begins with the whole prompt of each of its turns, so the place of a turn is the length of its prompt."""
    return int(rows[segment.get("row", 0)]["info"]["turns"][segment.get("turn", 0)]["at"])


def _as_float(number: float | None) -> float | None:
    return None if number is None else float(number)
