"""Reads the replies of the scripted server in answer_test.go with the openai and anthropic SDKs."""

import json
import sys
import warnings
from collections.abc import Callable
from typing import Any

import anthropic
import openai

URL = sys.argv[1]
# With strict validation, a reply must fit the SDK's own types.
oai: Any = openai.OpenAI(base_url=URL + "/v1", api_key="key", max_retries=0, _strict_response_validation=True)
ant: Any = anthropic.Anthropic(base_url=URL, api_key="key", max_retries=0, _strict_response_validation=True)
HI = [{"role": "user", "content": "hi"}]
THOUGHT, TEXT, CALLS = "I think.\n", 'Café\u2028"now" \n', [{"command": "café"}, {}]

# The reasoning, text, arguments, whether it was cut, the usage, and the reply as history.
Read = tuple[str, str, list[Any], bool, tuple[int, int], list[Any]]


def chat(model: str, history: list[Any], stream: bool) -> Read:
    if stream:
        usage = {"include_usage": True}
        with oai.chat.completions.stream(model=model, messages=history, stream_options=usage) as events:
            r = events.until_done().current_completion_snapshot
    else:
        r = oai.chat.completions.create(model=model, messages=history)
    m = r.choices[0].message
    calls = [json.loads(c.function.arguments) for c in m.tool_calls or []]
    cut = r.choices[0].finish_reason == "length"
    tokens = r.usage.prompt_tokens, r.usage.completion_tokens
    return getattr(m, "reasoning_content", ""), m.content, calls, cut, tokens, [m.model_dump()]


def responses(model: str, history: list[Any], stream: bool) -> Read:
    if stream:
        with oai.responses.stream(model=model, input=history) as events:
            seen = list(events)
        r = seen[-1].response
        if r.error:
            raise RuntimeError(r.error.message)
        assert "".join(e.delta for e in seen if e.type == "response.output_text.delta") == r.output_text
    else:
        r = oai.responses.create(model=model, input=history)
    thought = "".join(i.summary[0].text for i in r.output if i.type == "reasoning")
    calls = [json.loads(i.arguments) for i in r.output if i.type == "function_call"]
    tokens = r.usage.input_tokens, r.usage.output_tokens
    return thought, r.output_text, calls, r.status == "incomplete", tokens, r.output


def messages(model: str, history: list[Any], stream: bool) -> Read:
    ask = {"model": model, "messages": history, "max_tokens": 99, "thinking": {"type": "adaptive"}}
    if stream:
        with ant.messages.stream(**ask) as events:
            r = events.get_final_message()
    else:
        r = ant.messages.create(**ask)
    thought = "".join(b.thinking for b in r.content if b.type == "thinking")
    (text,) = (b.text for b in r.content if b.type == "text")
    calls = [b.input for b in r.content if b.type == "tool_use"]
    tokens = r.usage.input_tokens, r.usage.output_tokens
    return thought, text, calls, r.stop_reason == "max_tokens", tokens, [{"role": "assistant", "content": r.content}]


def failure(ask: Callable[..., Any], *args: Any) -> Exception:
    try:
        ask(*args)
    except (openai.APIError, anthropic.APIError, RuntimeError) as error:
        return error
    raise AssertionError(f"{ask} {args} did not fail")


ways = [(ask, stream) for ask in (chat, responses, messages) for stream in (False, True)]
for ask, stream in ways:
    for model in ("full", "late full"):
        got = ask(model, HI, stream)
        assert got[:5] == (THOUGHT, TEXT, CALLS, False, (9, 5)), (ask, stream, model, got)
        ask("again", HI + got[5], stream)
    assert ask("cut", HI, stream)[:4] == (THOUGHT, TEXT, [], True), (ask, stream)
    assert ask("empty", HI, stream)[:4] == ("", "", [], False), (ask, stream)
    long = failure(ask, "long", HI, stream)
    assert isinstance(long, openai.BadRequestError | anthropic.BadRequestError), long
    assert "prompt is too long: 9 tokens > 8 maximum" in str(long)
    assert ask is messages or getattr(long, "code", "") == "context_length_exceeded"
    assert isinstance(failure(ask, "broken", HI, stream), openai.InternalServerError | anthropic.InternalServerError)
    late = failure(ask, "late broken", HI, stream)
    assert (
        "broken" in str(late) if stream else isinstance(late, openai.APIConnectionError | anthropic.APIConnectionError)
    ), late

lenient: Any = openai.OpenAI(base_url=URL + "/v1", api_key="key")  # the SDK's type lacks the null that ends no choice
# The SDK calls this route deprecated, and programs still use it.
with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
    chunks = lenient.completions.create(model="late empty", prompt="hi", stream=True)
assert [chunk.choices[0].finish_reason for chunk in chunks] == [None, "stop"]
assert [m.id for m in oai.models.list()] == [oai.models.retrieve("m").id] == ["m"]
lax: Any = anthropic.Anthropic(base_url=URL, auth_token="key")
assert [m.id for m in lax.models.list()] == ["m"]
assert ant.messages.count_tokens(model="m", messages=HI).input_tokens == 9
assert oai.responses.input_tokens.count(model="m", input="hi").input_tokens == 9
assert isinstance(failure(oai.with_options(api_key="other").models.list), openai.AuthenticationError)
print(len(ways), "ways")
