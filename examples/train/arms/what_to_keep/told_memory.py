"""The fold of memory.py, with a request that says which kind of fact to keep."""

import records
from focus_rollouts.context import Compaction, Message


async def compact(c: Compaction, tokens: int, request: str, begin: str = "{name}") -> list[Message]:
    """Replaces the text by notes that start with `begin`. Both it and `request` can have {name}, {verb} and {question}.

    The model first sees the task's `examples`: other texts, each with the same request and the right notes.
    """
    system, text, _, question = c.messages
    kind = records.KINDS[c.row["asked"]]

    def filled(template: str, name: str) -> str:
        return template.format(name=name, verb=kind.verb, question=kind.question.format(name))

    messages = [system]
    for example in c.row.get("examples", []):
        messages.append({"role": "user", "content": f"{example['text']}\n{filled(request, example['name'])}"})
        messages.append({"role": "assistant", "content": example["notes"]})
    name = c.row["names"][0]
    messages.append({"role": "user", "content": f"{text['content']}\n{filled(request, name)}"})
    notes = await c.ask(messages, max_tokens=tokens, begin=filled(begin, name))
    c.write(c.row["begin"])
    return [system, {"role": "user", "content": f"{notes}\n{question['content']}"}]
