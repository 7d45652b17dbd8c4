"""Prints the request types of the openai and anthropic SDKs as JSON, for fields_test.go."""

import json
import re
import types
import typing
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

import anthropic
import openai
import typing_extensions
from anthropic.types import message_count_tokens_params, message_create_params
from anthropic.types.beta import message_count_tokens_params as beta_count
from anthropic.types.beta import message_create_params as beta_create
from openai.types import completion_create_params
from openai.types.chat import completion_create_params as chat_create
from openai.types.responses import input_token_count_params, response_create_params

REQUESTS: dict[str, list[Any]] = {
    "chat": [chat_create.CompletionCreateParamsStreaming],
    "completions": [completion_create_params.CompletionCreateParamsStreaming],
    "responses": [response_create_params.ResponseCreateParamsStreaming, input_token_count_params.InputTokenCountParams],
    "messages": [
        message_create_params.MessageCreateParamsStreaming,
        message_count_tokens_params.MessageCountTokensParams,
        beta_create.MessageCreateParamsStreaming,
        beta_count.MessageCountTokensParams,
    ],
}

# The keys of each TypedDict, by its name.
objects: dict[str, dict[str, Any]] = {}


def members(hint: Any) -> Iterator[Any]:
    """Yields the types that a value can have, or each element if it is a list."""
    origin = typing.get_origin(hint)
    if isinstance(hint, typing_extensions.TypeAliasType):
        yield from members(hint.__value__)
    elif origin in (typing.Union, types.UnionType, list, Iterable, Sequence):
        for argument in typing.get_args(hint):
            yield from members(argument)
    else:
        yield hint


def describe(hints: list[Any]) -> dict[str, list[str]]:
    """Returns the names of the objects, and the strings, that a value can be."""
    value: dict[str, list[str]] = {"objects": [], "strings": []}
    for member in (member for hint in hints for member in members(hint)):
        if typing.get_origin(member) in (typing.Literal, typing_extensions.Literal):
            value["strings"] += [text for text in typing.get_args(member) if isinstance(text, str)]
        elif typing_extensions.is_typeddict(member):
            name = f"{member.__module__}.{member.__qualname__}"
            value["objects"].append(name)
            if name not in objects:
                objects[name] = {}  # a type can hold itself
                objects[name] = {
                    key: describe([hint]) for key, hint in typing_extensions.get_type_hints(member).items()
                }
    return value


def paths_of_gets() -> list[str]:
    """Returns the paths that the SDKs ask with GET."""
    call = re.compile(r'self\._get(?:_api_list)?\(\s+(?:path_template\(\s*)?f?"(/[^"]+)')
    files = [file for sdk in (openai, anthropic) for file in (Path(sdk.__path__[0]) / "resources").rglob("*.py")]
    return sorted({path for file in files for path in call.findall(file.read_text(encoding="utf-8"))})


requests = {api: describe(hints) for api, hints in REQUESTS.items()}
print(json.dumps({"requests": requests, "objects": objects, "gets": paths_of_gets()}))
