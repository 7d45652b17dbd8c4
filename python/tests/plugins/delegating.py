"""A context manager that starts a sub-agent before the second turn."""


def look() -> str:
    """Look."""
    return "Nothing."


async def compact(c):
    if c.turn == 1:
        await c.ask(c.seed, tools=[look], steps=1, max_tokens=6)
