"""The summary of a run for a notebook, from the counts that focus keeps in the manifest."""

from __future__ import annotations

import html
import json
import pathlib
from collections.abc import Iterator, Mapping
from typing import Any

from . import _seconds

type Counts = Mapping[str, Any]


def headline(manifest: Mapping[str, Any]) -> str:
    counts = manifest.get("counts") or {}
    parts = [manifest["state"]]
    probes = counts.get("probes", {}).get("scored", 0)
    if counts:
        parts.append(counted(counts["rollouts"] - probes, "rollout"))
    if counts.get("scored"):
        parts.append(f"mean reward {counts['reward_sum'] / counts['scored']:.3f}")
        if left_out := counts["rollouts"] - probes - counts["scored"]:
            parts.append(f"which leaves out {left_out}")
    if probes:
        parts.append(f"and {counted(probes, 'probe')}")
    return ", ".join(parts)


def as_html(path: pathlib.Path, manifest: Mapping[str, Any]) -> str:
    lines = [("run", f"{path}: {manifest['state']}")]
    if manifest.get("counts"):  # the first formats have none
        lines += _lines(manifest["counts"])
    lines.append(
        (
            "sequences",
            str(sum(shard["rows"] for shard in manifest["shards"] if shard["name"].startswith("shards/samples-"))),
        )
    )
    lines += _seconds.lines(path)
    lines += _warnings(path)
    left = 'style="text-align: left"'
    body = "".join(f"<tr><th {left}>{name}</th><td {left}>{html.escape(text)}</td></tr>" for name, text in lines)
    return f'<table class="tex2jax_ignore mathjax_ignore">{body}</table>'  # Jupyter would read $…$ as a formula


def _lines(counts: Counts) -> Iterator[tuple[str, str]]:
    yield "reward", _reward(counts)
    if 0 < counts["scored"] < counts["rollouts"]:
        yield "left out", f"of the mean: {counted(counts['rollouts'] - counts['scored'], 'rollout')}"
    if hinted := counts.get("hinted"):
        yield "hinted", f"above {hinted['solved_above']} in {hinted['count']} of {hinted['scored']} rollouts"
    if tasks := counts.get("solved_tasks"):
        yield "solved", f"{tasks['solved']} of {tasks['tasks']} tasks"
    for name, part in counts.get("rewards", {}).items():
        yield "part", f"{name}: {_part(part)}"
    for name, source in counts.get("sources", {}).items():
        yield "source", f"{name}: {_reward(source)}"
    yield (
        "rollouts",
        f"{counts['rollouts']} in {counted(counts['groups'], 'group')}; {counts['rollouts_failed']} failed",
    )
    if counts["groups_without_signal"]:
        yield "groups", f"{counts['groups_without_signal']} of {counts['groups']} with zero variance"
    if verdict := counts.get("twins", {}).get("verdict"):
        yield "fork", verdict["text"]
    yield "turns", str(counts["turns"])
    sent = f"; {counts['prompt_tokens']} prompt tokens sent" if "prompt_tokens" in counts else ""
    yield "tokens", f"{counts['generated_tokens']} generated{sent}"
    if unused := counts.get("unused_summaries"):
        yield "unused", f"background summaries: {unused['generated_tokens']} more generated tokens"
    yield "trainable", f"{counts['trainable_tokens']} tokens"
    if counts.get("folds"):
        yield "folds", _folds(counts["folds"])
    if shortened := counts.get("folds", {}).get("shortened_requests"):
        yield "shortened", f"{counted(shortened, 'request')} for notes lacked a part of the conversation"
    if bad := counts.get("notes", {}).get("bad"):
        faults = ", ".join(f"{fault} {n}" for fault, n in sorted(bad.items()))
        yield "notes", f"{sum(bad.values())} of {counts['notes']['count']} folds have bad notes ({faults})"
    if counts.get("empty_replies"):
        yield "empty", f"{counts['empty_replies']} of the replies had neither a text nor a call"
    # Earlier releases have only the second.
    truncated = max(counts.get("rollouts_truncated", 0), counts.get("rollouts_with_cut_reply", 0))
    if truncated:
        yield "truncated", f"{truncated} of {counts['rollouts']} rollouts"
    for name, key in (
        ("stops", "stops"),
        ("sub-agents", "sub_agent_stops"),
        ("unscored", "unscored"),
        ("mistakes", "failures_shown_to_policy"),
        ("failures", "failures"),
    ):
        if counts.get(key):
            yield name, ", ".join(f"{cause} {n}" for cause, n in sorted(counts[key].items(), key=lambda item: -item[1]))


def _reward(counts: Counts) -> str:
    scored = counts["scored"]
    if not scored and (counts.get("hinted") or counts.get("probes") or counts.get("rewind", {}).get("branches")):
        return "no mean: it leaves out every rollout that has a reward"
    if not scored:
        return "no rollout has one"
    won = counts.get("successes", {})
    if won.get("scored") != scored:  # releases up to 0.4.0 have counted only the rewards above 0
        won = {"solved_above": 0, "count": counts["solved"]}
    count = min(scored, won["count"] + int(won.get("for_stopped", 0) + 0.5))
    remark = "; estimated, because the search stops paths by chance" if (counts.get("stops") or {}).get("lot") else ""
    return f"mean {counts['reward_sum'] / scored:.3f}; above {won['solved_above']} in {count} of {scored} rollouts ({100 * count / scored:.1f} %){remark}"


def _part(part: Counts) -> str:
    text = f"mean {part['sum'] / part['scored']:.3f} of {part['scored']} rollouts" if part["scored"] else "no values"
    if part["weight"] != 1:
        text += f", weight {part['weight']}"
    if part["failed"]:
        text += f"; broke for {part['failed']}"
    return text


def _folds(folds: Counts) -> str:
    measured = folds["measured"]
    if not measured:
        return str(folds["count"])
    return f"{folds['count']}, from {folds['tokens_before'] / measured:.0f} to {folds['tokens_after'] / measured:.0f} tokens on average"


def _warnings(path: pathlib.Path) -> list[tuple[str, str]]:
    try:
        stored = json.loads((path / "warnings.json").read_bytes())
    except FileNotFoundError:
        return []
    except ValueError:
        return [("warning", "warnings.json is damaged")]
    return [("warning", warning["text"].partition("\n")[0]) for warning in stored]


def counted(n: int, noun: str) -> str:
    return f"{n} {noun}{'s' * (n != 1)}"
