"""Checks that each prompt and each row has the tool of its own task and turn."""

import json
import re

import model
import tokens
from findings import Findings
from jobs import Job
from rollouts import Rollout, tool_changes
from user import game


def check_rollout(found: Findings, job: Job, rollout: Rollout) -> None:
    if rollout.env != "tools" or job.features["offers"] == "fixed":
        return
    moves = 0
    for reply in rollout.replies:
        changes = game.changes_after(moves) if job.features["offers"] == "changing" else 0
        want = game.tool(rollout.last["task_id"], changes=changes)
        for turn in reply.turns:
            header = turn.prompt.partition(tokens.END)[0]
            found.equal("tools of a turn", re.findall(game.DESCRIPTION, header), [want["function"]["description"]])
            if not turn.fold:
                found.equal("tools of a row", json.loads(turn.row["tools"])[0], want)
                found.equal("changes of tools", tool_changes(turn.row), changes)
            found.met["turns after a change of tools" if changes else "turns with the tools of a task"] += 1
        moves += reply.observation is not None
    for turn in rollout.turns:
        if turn.fold and model.offers(turn.prompt, "move"):
            shown = re.findall(game.DESCRIPTION, turn.prompt)
            found.equal("tools of a fold", [text[:-1] for text in shown], [want["function"]["description"][:-1]])
