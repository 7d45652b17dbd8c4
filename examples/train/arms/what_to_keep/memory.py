"""The fold: notes replace the text. The model writes them before it sees the question."""

from focus_rollouts.context import Compaction, Message

REQUEST = "Repeat the most important facts."


async def compact(c: Compaction, tokens: int, train: bool = True) -> list[Message]:
    system, text, _, question = c.messages
    request = {"role": "user", "content": f"{text['content']}\n{REQUEST}"}
    # Without its first word, the name of a person, a small model mostly writes about the request.
    notes = await c.ask([system, request], max_tokens=tokens, train=train, begin=text["content"].split()[0])
    # The answer begins as the sentence of its fact does, so that a wrong answer comes from the notes and not from its form.
    c.write(c.row["begin"])
    return [system, {"role": "user", "content": f"{notes}\n{question['content']}"}]
