"""Checks that a stored run opens whole in Python, `focus inspect` and `focus view`.

    stored.py PROGRAM RUN URL_OF_VIEW

What the run holds is read from its shards with plain pyarrow.
"""

import functools
import html
import json
import pathlib
import re
import subprocess
import sys
import urllib.request

import pyarrow as pa
from focus_rollouts import Run

BEGINNINGS = ("<tool_call>", "Notes:")  # what the methods of the stored runs pass as `begin`

program, folder, url = sys.argv[1:]
shards = sorted(pathlib.Path(folder).glob("shards/samples-*.arrows"))
stored = [row for shard in shards for row in pa.ipc.open_stream(shard).read_all().to_pylist()]
assert stored, "the run has no rows"


def whole_info(text: str) -> object:
    """Parses an `info`, and puts each large value of its task in the place of the reference."""
    info = json.loads(text)
    for *parents, name in info.get("task", {}).pop("large", ()):
        holder = functools.reduce(dict.__getitem__, parents, info["task"])
        holder[name] = json.loads(pathlib.Path(folder, "columns", holder[name]["sha256"]).read_bytes())
    return info


run = Run(folder, verify=True)
for want, got in zip(stored, run.rows(), strict=True):
    expected, found = want | {"info": whole_info(want["info"])}, dict(got) | {"info": json.loads(got["info"])}
    assert expected.items() <= found.items(), f"Python reads {want['sample_id']} differently"


@functools.cache  # a rollout with folds has many rows
def pages(rollout: str) -> dict[str, str]:
    """Returns the text that each command shows of a rollout."""
    with urllib.request.urlopen(f"{url}/{run.manifest()['run_id']}/rollout/{rollout}") as page:
        viewed = html.unescape(re.sub("<[^>]*>", "", page.read().decode()))
    inspected = subprocess.check_output([program, "inspect", folder, rollout, "--max-text=0"], text=True)
    return {"view": viewed, "inspect": inspected}


def shows(page: str, line: str) -> bool:
    """The given beginning of a reply belongs to the prompt, so inspect prints a heading before the sampled rest."""
    return line in page or any(
        line.removeprefix(given) in page.partition(given)[2] for given in BEGINNINGS if line.startswith(given)
    )


for row in stored:
    texts = pages(row["rollout_id"])
    for message in json.loads(row["messages"] or "[]"):  # a fold has none
        for name, shown in texts.items():
            for line in (message.get("content") or "").splitlines():  # inspect indents each
                assert shows(shown, line), f"{name} of {row['rollout_id']} lacks {line!r}"
