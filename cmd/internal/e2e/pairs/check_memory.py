"""Checks what the search in Python has seen of earlier groups. It counts them, and notes the counts in its state."""

import json
from collections import Counter

from findings import Findings
from rollouts import Run, grouped
from server import Json


def batch_of(row: Json) -> int:
    """Returns the number of a training's batch. Each batch has its own weights, and the first have no number."""
    return max(int(version) if version.isdigit() else 0 for version in row["span_version"])


def check(found: Findings, run: Run) -> None:
    firsts = [rows[0] for rows in grouped(run.rows, lambda row: row["tree_id"]).values()]
    visits: Counter[tuple[str, str]] = Counter()
    for row in sorted(firsts, key=lambda row: row["info"]["task"].get("draw", 0)):
        task = row["info"]["task"].get("source", ""), row["task_id"]
        visits[task] += 1
        state = json.loads(row["info"].get("credit_state", "{}")).get("0", {})
        # A batch job of fewer than 32 groups sees nothing that is shared.
        is_training = run.job.features["mode"] == "train"
        earlier = sum(batch_of(other) < batch_of(row) for other in firsts) if is_training else 0
        found.equal("memory of a search", (state.get("visits"), state.get("saw")), (visits[task], earlier))
        found.equal(
            "shared_additions", row["info"].get("shared_additions"), [{"name": "groups", "amount": 1, "keep": 1}]
        )
        found.met["groups with a memory"] += 1
        found.met["groups that see earlier batches"] += earlier > 0
