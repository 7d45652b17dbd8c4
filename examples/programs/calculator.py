"""Solves the tasks of the quickstart (`focus tasks quickstart/job.yaml --jsonl`), with `player: {kind: program, path: calculator.py}`."""

import json
import operator
import re
from typing import Any

from openai import AsyncOpenAI

OPERATIONS = {"+": operator.add, "-": operator.sub, "*": operator.mul}
CLIENT = AsyncOpenAI(api_key="later")  # a new client costs more CPU time than a turn, so all rollouts share this one


def tool(name: str, description: str, parameter: str, kind: str) -> dict[str, Any]:
    return {
        "name": name,
        "description": description,
        "parameters": {"type": "object", "properties": {parameter: {"type": kind}}, "required": [parameter]},
    }


TOOLS = [
    tool("calculator", "One operation on two integers.", "expression", "string"),
    tool("submit", "Give the answer.", "answer", "integer"),
]


def calculate(expression: object) -> str:
    match = re.fullmatch(r"(-?\d{1,9})([-+*])(-?\d{1,9})", str(expression))
    return (
        str(OPERATIONS[match[2]](int(match[1]), int(match[3])))
        if match
        else "one + - or * of two integers, such as 3*4"
    )


async def play(row: dict[str, Any], messages: list[Any], base_url: str, api_key: str) -> float:
    client = CLIENT.with_options(base_url=base_url, api_key=api_key)
    while True:
        answer = await client.chat.completions.create(
            model="any", messages=messages, tools=[{"type": "function", "function": t} for t in TOOLS]
        )
        reply = answer.choices[0].message
        if not reply.tool_calls:
            return 0
        messages.append(reply)
        for call in reply.tool_calls:
            arguments = json.loads(call.function.arguments)
            if call.function.name == "submit":
                return float(arguments.get("answer") == row["truth"]["answer"])
            messages.append(
                {"role": "tool", "tool_call_id": call.id, "content": calculate(arguments.get("expression"))}
            )
