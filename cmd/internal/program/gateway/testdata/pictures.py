"""Plays two turns in each API, with a picture in the question and another one from a tool. The arguments are the URL, the key and two PNG files."""

import base64
import sys
from pathlib import Path
from typing import Any

import anthropic
import openai

url, key, *files = sys.argv[1:]
first, second = ("data:image/png;base64," + base64.b64encode(Path(file).read_bytes()).decode() for file in files)
oai: Any = openai.OpenAI(base_url=url + "/v1", api_key=key, max_retries=0, _strict_response_validation=True)
ant: Any = anthropic.Anthropic(base_url=url, api_key=key, max_retries=0, _strict_response_validation=True)
schema = {"type": "object"}

# A result of Chat Completions has only text, so its picture follows in a user message.
ask: dict[str, Any] = {
    "model": "policy",
    "tools": [{"type": "function", "function": {"name": "f", "parameters": schema}}],
}
history: list[Any] = [
    {
        "role": "user",
        "content": [
            {"type": "text", "text": "chat"},
            {"type": "image_url", "image_url": {"url": first, "detail": "high"}},
        ],
    }
]
reply = oai.chat.completions.create(messages=history, **ask).choices[0].message
history += [reply, {"role": "tool", "tool_call_id": reply.tool_calls[0].id, "content": "below"}]
history += [{"role": "user", "content": [{"type": "image_url", "image_url": {"url": second}}]}]
oai.chat.completions.create(messages=history, **ask)

ask = {"model": "policy", "tools": [{"type": "function", "name": "f", "parameters": schema, "strict": False}]}
history = [
    {
        "role": "user",
        "content": [
            {"type": "input_text", "text": "responses"},
            {"type": "input_image", "image_url": first, "detail": "auto"},
        ],
    }
]
reply = oai.responses.create(input=history, **ask)
assert oai.responses.input_tokens.count(input=history, **ask).input_tokens == reply.usage.input_tokens
assert oai.responses.input_items.list(reply.id).data[0].content[1].image_url == first
result = {
    "type": "function_call_output",
    "call_id": reply.output[0].call_id,
    "output": [{"type": "input_image", "image_url": second}],
}
oai.responses.create(input=[result], previous_response_id=reply.id, **ask)

# The SDK of Anthropic encodes a path itself.
blocks = [
    {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": Path(file)}} for file in files
]
ask = {"model": "policy", "tools": [{"name": "f", "input_schema": schema}]}
history = [{"role": "user", "content": [{"type": "text", "text": "messages"}, blocks[0]]}]
reply = ant.messages.create(messages=history, max_tokens=99, **ask)
assert ant.messages.count_tokens(messages=history, **ask).input_tokens == reply.usage.input_tokens
history += [{"role": "assistant", "content": reply.content}]
history += [
    {"role": "user", "content": [{"type": "tool_result", "tool_use_id": reply.content[0].id, "content": [blocks[1]]}]}
]
ant.messages.create(messages=history, max_tokens=99, **ask)
