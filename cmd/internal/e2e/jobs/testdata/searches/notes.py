"""Folds once, after two moves."""


async def compact(c):
    if c.turn == 2:
        notes = await c.ask([{"role": "user", "content": "Write your notes."}])
        return c.seed + [{"role": "user", "content": notes}]
