"""Checks where segments and replies end."""

import re

import model
import tokens
from findings import Findings
from jobs import Job
from rollouts import Reply, Rollout, Turn


def check_rollout(found: Findings, job: Job, rollout: Rollout) -> None:
    for reply in rollout.task_replies:
        if not reply.turns:
            continue
        found.need("loop goes on", model.LOOP[: model.LOOP_TOKENS] not in reply.text[:-1], repr(reply.text))
        if reply.looped:
            check_loop(found, rollout, reply)
        elif not reply.abandoned:
            check_end(found, job, reply.turns[-1])
        if not rollout.segments_are_steps:
            check_length(found, job, rollout, reply)
        elif limit := rollout.limits.get("max_reply_tokens"):
            length = sum(turn.length for turn in reply.turns)
            found.need("max_tokens", length <= limit)
            found.met["replies in steps at their limit"] += length == limit
        if "segments" in rollout.managers:
            check_segments(found, rollout, reply)
        else:
            found.equal("segments without their manager", len(reply.turns), 1)
    for turn in rollout.turns:
        if turn.fold:  # notes come in one piece
            check_end(found, job, turn)
            found.need("notes are cut", turn.ended or job.limits_tokens, repr(turn.text))


def check_loop(found: Findings, rollout: Rollout, reply: Reply) -> None:
    found.need("loop goes on", not model.ends_in_loop(reply.text[:-1]), repr(reply.text))
    found.need("loop is not truncated", all(row["truncated"] for row in rollout.rows))
    found.met["loops in segments" if len(reply.turns) > 1 else "loops"] += 1


def check_end(found: Findings, job: Job, last: Turn) -> None:
    at_limit = last.length == last.info["max_tokens"] or last.span.stop >= job.window - 1
    found.need("reply ends early", last.ended or at_limit, repr(last.text))


def check_length(found: Findings, job: Job, rollout: Rollout, reply: Reply) -> None:
    """A reply has the same limit with segments as without."""
    length = sum(turn.length for turn in reply.turns)
    found.need("max_tokens", length <= rollout.limits["max_tokens"])
    if not reply.ended and not reply.looped and not reply.abandoned and not job.limits_tokens:
        found.equal("length of a cut reply", length, rollout.limits["max_tokens"])


def completing_tokens(turn: Turn, texts: list[str]) -> list[int]:
    """Returns the numbers, from 1, of the sampled tokens that complete one of the texts. It can begin in an earlier segment."""
    ends = [match.end() for text in texts for match in re.finditer(re.escape(text), turn.text)]
    pieces = [tokens.TEXTS[token] for token in turn.row["token_ids"][turn.span]]
    at = len(turn.text) - sum(map(len, pieces))
    numbers = []
    for number, piece in enumerate(pieces, 1):
        if any(at < end <= at + len(piece) for end in ends):
            numbers.append(number)
        at += len(piece)
    return numbers


def check_segments(found: Findings, rollout: Rollout, reply: Reply) -> None:
    keys = rollout.managers["segments"]
    for turn in reply.turns:
        border = min([keys["tokens"], *completing_tokens(turn, keys.get("stop", []))])
        found.need("segment passes its end", turn.length <= border, repr(turn.text))
        found.need("segments in two rows", turn.row is reply.turns[0].row or "python" in rollout.managers)
        if turn is not reply.turns[-1]:
            found.need("segment ends early", turn.length >= border, repr(turn.text))
            found.met["segments that end at a text"] += border < keys["tokens"]
    found.met["calls in segments"] += rollout.env == "tools" and reply.observation is not None
