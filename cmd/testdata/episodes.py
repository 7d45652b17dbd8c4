"""Prints the episodes of a run as Python reads them, with the field names of Go's dataset.Episode."""

import json
import sys
from typing import Any

from focus_rollouts import Episode, Run
from focus_rollouts.scoring import Turn


def message(m: dict[str, Any]) -> list[Any]:
    calls = [[call["id"], call["function"]["name"]] for call in m.get("tool_calls", ())]
    return [m["role"], m["content"], m.get("reasoning_content", ""), m.get("tool_call_id", ""), calls]


def turn(t: Turn) -> dict[str, Any]:
    return {
        "Text": t.text,
        "Given": t.given,
        "Observations": t.observation,
        "Calls": [[call.name, call.arguments, call.result] for call in t.calls],
        "Agent": t.agent,
        "Delegated": t.delegated,
        "Reward": t.reward,
        "Tokens": [t.prompt_tokens, t.tokens],
        "Logprobs": t.logprobs,
        "Segments": [[segment.text, segment.tokens, segment.node.id] for segment in t.segments],
    }


def episode(e: Episode) -> dict[str, Any]:
    return {
        "IDs": [e.rollout_id, e.group_id, e.task_id],
        "Task": [e.row, e.truth],
        "Messages": [message(m) for m in e.messages],
        "Prompt": [message(m) for m in e.prompt],
        "Turns": [turn(t) for t in e.turns],
        "Texts": [e.answer, e.output, e.notes],
        "Counts": [e.folds, e.tokens, e.question_tokens],
        "Rewards": [e.reward, e.rewards, e.extras],
        "Value": e.turns[-1].node.value if e.turns else None,
        "End": [e.stop_reason, e.truncated, e.hinted],
    }


json.dump([episode(e) for e in Run(sys.argv[1]).episodes()], sys.stdout)
