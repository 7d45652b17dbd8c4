"""A context manager that asks for an untrained draft and trims the first reply, and takes notes before the third."""

REQUEST = {"role": "user", "content": "Take notes."}
reads_open_reply = True


async def compact(c):
    if c.open_ids and not c.turn and not c.folds:
        await c.ask([REQUEST], max_tokens=4, train=False)
        return [*c.messages, {"role": "assistant", "ids": c.open_ids[-2:]}]
    if c.turn == 2 and not c.open_ids:
        notes = await c.ask([*c.messages, REQUEST], max_tokens=8)
        return [*c.seed, {"role": "user", "content": f"Notes: {notes}"}]
    return None
