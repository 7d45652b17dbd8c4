"""Shows where the trees of runs branch, and what the branches find: branches.py RUN...

Each later child of a checkpoint is compared with the first. Both are followed through first children to their end.
"""

import collections
import sys
from typing import Any

from focus_rollouts import Run


def ending(node: dict[str, Any]) -> tuple[list[int], float | None]:
    ids, reward = ending(node["children"][0]) if node["children"] else ([], node["reward"])
    return node["ids"] + ids, reward


for path in sys.argv[1:]:
    nodes = {
        (node["tree"], node["node"]): node | {"children": []}
        for batch in Run(path).batches("nodes")
        for node in batch.to_pylist()
    }
    for (tree, _), node in sorted(nodes.items()):
        if node["parent"] is not None:
            nodes[tree, node["parent"]]["children"].append(node)
    found = collections.defaultdict(list)
    for node in nodes.values():
        ends = [end for end in map(ending, node["children"]) if end[1] is not None]
        for ids, reward in ends[1:]:
            for place in (f"depth {min(node['depth'], 3)}", "below the root")[: 2 if node["depth"] else 1]:
                found[place].append((ids == ends[0][0], reward != ends[0][1]))
    print(path)
    for place, pairs in sorted(found.items()):
        repeats, differ = (sum(column) / len(pairs) for column in zip(*pairs))
        print(
            f"  {place.replace('3', '3+')}: {len(pairs)} branches, {repeats:.0%} repeat, {differ:.0%} get another reward"
        )
