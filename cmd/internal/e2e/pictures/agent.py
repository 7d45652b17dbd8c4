"""Plays the tasks of sums.py with the openai SDK. It sends the picture of each result as a data URL."""

import base64
import io
import json
from typing import Any

from drawing import draw
from openai import AsyncOpenAI
from sums import calculate


def tool(name: str, description: str, parameter: str, kind: str) -> Any:
    parameters = {"type": "object", "properties": {parameter: {"type": kind}}, "required": [parameter]}
    return {"type": "function", "function": {"name": name, "description": description, "parameters": parameters}}


TOOLS = [
    tool("calculator", "One operation on two integers.", "expression", "string"),
    tool("submit", "Give the answer.", "answer", "integer"),
]


def with_picture(text: str) -> list[dict[str, Any]]:
    file = io.BytesIO()
    draw(text).save(file, "PNG")
    url = "data:image/png;base64," + base64.b64encode(file.getvalue()).decode()
    return [{"type": "text", "text": text}, {"type": "image_url", "image_url": {"url": url}}]


async def play(messages: list[Any], base_url: str, api_key: str) -> float:
    async with AsyncOpenAI(base_url=base_url, api_key=api_key) as client:
        for _ in range(3):
            reply: Any = (
                (await client.chat.completions.create(model="any", messages=messages, tools=TOOLS)).choices[0].message
            )
            if not reply.tool_calls:
                break
            messages.append(reply)
            for call in reply.tool_calls:
                result = calculate(json.loads(call.function.arguments).get("expression"))
                messages.append({"role": "tool", "tool_call_id": call.id, "content": with_picture(result)})
    return 0
