"""Prints what a script can rely on in a build of focus, one name in each line.

    surface.py PROGRAM CHECKOUT

These are commands and flags, job keys, JSON fields, and the names of the checkout's Python
package. Run it in the checkout of a release, whose example jobs it plays.
"""

import importlib
import inspect
import json
import pathlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

PROGRAM, CHECKOUT = sys.argv[1:]
JOBS = ("quickstart.yaml", "search/tree-grpo.yaml", "folds/summarize.yaml", "questions/job.yaml")


def focus(*args: object) -> str:
    return subprocess.check_output([PROGRAM, *map(str, args)], text=True)


def flags(*command: str) -> Iterator[str]:
    name = " ".join(["focus", *command])
    usage = subprocess.check_output([PROGRAM, *command, "--help"], text=True, stderr=subprocess.STDOUT)
    for short, long in re.findall(r"^ +(?:(-\w), )?(--?\w[\w-]*)", usage, re.MULTILINE):
        # fake-server takes one dash or two, and the help of some releases shows one.
        yield from (f"flag {name} {flag}" for flag in (short, "--" + long.lstrip("-")) if flag)
    listed = usage.partition("Usage:\n")[2].partition("\nFlags:")[0]
    for subcommand in re.findall(r"^  ([a-z][\w-]*) +[A-Z]", listed, re.MULTILINE):
        yield from flags(*command, subcommand)


def keys(schema: dict[str, Any], path: str) -> Iterator[str]:
    properties = schema.get("properties", {})
    types = schema.get("type", [])
    yield from (f"key {path} {name}" for name in ([types] if isinstance(types, str) else types))
    if kind := properties.get("kind", {}).get("const"):
        path += f"({kind})"
    for choice in schema.get("anyOf", []) + schema.get("oneOf", []):
        yield from keys(choice, path)
    if "items" in schema:
        yield from keys(schema["items"], path + "[]")
    for name, inner in properties.items():
        yield from keys(inner, f"{path}.{name}")


def fields(value: object, path: str) -> Iterator[str]:
    yield f"json {path}"
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from fields(inner, f"{path}.{name}")
    elif isinstance(value, list):
        for inner in value:
            yield from fields(inner, path)
    elif value is not None:
        yield f"json {path} {type(value).__name__}"


def outputs(work: pathlib.Path, known: set[str]) -> Iterator[tuple[str, str]]:
    """Yields the JSON texts of commands and files, each with its name."""
    model, talk, reply = "policy/tinylm/model", work / "talk.json", work / "reply.txt"
    talk.write_text('[{"role": "user", "content": "1 + 2"}]')
    reply.write_text('<tool_call>{"name": "submit", "arguments": {"answer": 3}}</tool_call>')
    commands: list[list[object]] = [
        ["version"],
        ["doctor", model],
        ["render", model, "--messages", talk],
        ["parse", "--dialect", "hermes", reply],
        ["eval", "examples/quickstart.yaml", "--count", 2, "--quiet"],
    ]
    for job in filter(pathlib.Path.exists, (pathlib.Path("examples", name) for name in JOBS)):
        run = work / job.stem
        yield "run", focus("run", job, "--set", "tasks.count=2", "--out", run, "--json", "--quiet")
        yield from ((name, (run / name).read_text()) for name in ("run.json", "manifest.json"))
        yield "metrics.jsonl", (run / "metrics.jsonl").read_text().splitlines()[-1]
        commands += [["tasks", job], ["verify", run], ["inspect", run], ["tail", run]]
        for rollout in json.loads(focus("inspect", run, "--json"))["first"]:
            yield "inspect ROLLOUT", focus("inspect", run, rollout["rollout_id"], "--json")
        yield "inspect --tree", focus("inspect", run, "--tree", rollout["task_id"], "--json")
        if "flag focus inspect --tasks" in known:
            yield "inspect --tasks", focus("inspect", run, "--tasks", "--json")
    for name, *args in commands:
        if f"flag focus {name} --json" in known:
            text = focus(name, *args, "--json")
            yield from ((str(name), part) for part in (text.splitlines() if name == "tail" else [text]))


def python_names(thing: object, path: str) -> Iterator[str]:
    yield f"python {path}"
    if inspect.isfunction(thing):
        for place, p in enumerate(inspect.signature(thing).parameters.values()):
            yield f"python {path}({p.name})"
            if p.kind != p.KEYWORD_ONLY:
                yield f"python {path}({p.name}) is argument {place}"
            if p.default is not p.empty:
                yield f"python {path}({p.name}) is optional"
    elif inspect.ismodule(thing) or inspect.isclass(thing):
        for name, inner in inspect.getmembers(thing):
            if inspect.ismodule(inner):
                own = inner.__name__ == f"{path}.{name}"
            else:
                own = isinstance(inner, property) or getattr(inner, "__module__", "") == path or inspect.isclass(thing)
            if name in getattr(thing, "__all__", []) or own and (name == "__init__" or not name.startswith("_")):
                yield from python_names(inner, f"{path}.{name}")


def main() -> None:
    names = {*flags(), *keys(json.loads(focus("schema")), "job")}
    with tempfile.TemporaryDirectory() as work:
        for name, text in outputs(pathlib.Path(work), names):
            names.update(fields(json.loads(text, parse_int=float), name + " "))
    package = pathlib.Path(CHECKOUT, "dataset/python")
    if package.exists():
        sys.path.insert(0, str(package))
        names.update(python_names(importlib.import_module("focus_rollouts"), "focus_rollouts"))
    print(*sorted(names), sep="\n")


main()
