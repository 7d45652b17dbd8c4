"""Asks the gateway of sdks_test.go for choices, logprobs, plain completions and earlier responses with the openai SDK."""

import json
import sys
from typing import Any

import openai

# With strict validation, a reply must fit the SDK's own types.
oai: Any = openai.OpenAI(base_url=sys.argv[1], api_key=sys.argv[2], max_retries=0, _strict_response_validation=True)
QUESTION = "Use the numbers 3, 4 and 5 to reach 12."
ASK = [{"role": "user", "content": QUESTION}]
PROMPT = f"<|im_start|>user\n{QUESTION}<|im_end|>\n<|im_start|>assistant\n"
choices: list[dict[str, Any]] = []


def note(text: str, tokens: list[Any]) -> None:
    assert all(bytes(t.bytes).decode() == t.token for t in tokens), tokens
    listed = [
        {"token": t.token, "logprob": t.logprob, "top": [(a.token, a.logprob) for a in t.top_logprobs]} for t in tokens
    ]
    choices.append({"text": text, "tokens": listed})


def chat(stream: bool, k: int) -> None:
    ask = {"model": "m", "messages": ASK, "n": 3, "logprobs": True, "top_logprobs": k}
    if stream:
        with oai.chat.completions.stream(**ask, stream_options={"include_usage": True}) as events:
            r = events.until_done().current_completion_snapshot
    else:
        r = oai.chat.completions.create(**ask)
    assert [c.index for c in r.choices] == [0, 1, 2]
    assert r.usage.completion_tokens >= sum(len(c.logprobs.content) for c in r.choices)
    for c in r.choices:
        note(c.message.content, c.logprobs.content)


def responses(stream: bool, k: int) -> None:
    ask = {"model": "m", "input": ASK, "include": ["message.output_text.logprobs"], "top_logprobs": k}
    if stream:
        with oai.responses.stream(**ask) as events:
            seen = list(events)
        r = seen[-1].response
        streamed = [t.logprob for e in seen if e.type == "response.output_text.delta" for t in e.logprobs]
        assert streamed == [t.logprob for t in r.output[-1].content[0].logprobs]
    else:
        r = oai.responses.create(**ask)
    note(r.output_text, r.output[-1].content[0].logprobs)


def completions(stream: bool, k: int) -> None:
    r = oai.completions.create(model="m", prompt=[PROMPT, PROMPT.replace("12", "17")], n=2, logprobs=k, stream=stream)
    got = [c for chunk in r for c in chunk.choices] if stream else r.choices
    assert [c.index for c in got] == [0, 1, 2, 3]
    for c in got:
        lp = c.logprobs
        assert all(c.text.startswith(token, at) for token, at in zip(lp.tokens, lp.text_offset, strict=True))
        tokens = zip(lp.tokens, lp.token_logprobs, lp.top_logprobs, strict=True)
        choices.append(
            {"text": c.text, "tokens": [{"token": t, "logprob": p, "top": list(top.items())} for t, p, top in tokens]}
        )


def earlier_responses() -> None:
    first = oai.responses.create(model="m", input=QUESTION)
    assert oai.responses.retrieve(first.id) == first
    assert list(oai.responses.retrieve(first.id, stream=True))[-1].response == first
    (question,) = oai.responses.input_items.list(first.id)
    references = [{"type": "item_reference", "id": item.id} for item in [question, *first.output]]
    second = oai.responses.create(model="m", input=[*references, {"role": "user", "content": "Again."}])
    assert second.usage.input_tokens > first.usage.total_tokens
    items = oai.responses.input_items.list(second.id, order="asc", limit=2)
    assert [item.content[0].text for item in items] == [QUESTION, first.output_text, "Again."]
    assert oai.responses.input_items.list(second.id).data[0].content[0].text == "Again."
    oai.responses.delete(first.id)
    try:
        oai.responses.retrieve(first.id)
    except openai.NotFoundError:
        return
    raise AssertionError("the response was not deleted")


for stream in (False, True):
    for k in (0, 3):
        chat(stream, k)
        responses(stream, k)
        completions(stream, k)
earlier_responses()
print(json.dumps(choices))
