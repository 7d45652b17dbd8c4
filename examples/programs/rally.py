"""A game of two players, x and o, which one policy plays on both sides.

The ball is a number. In turn, each player must hit it to the next number of the row's `balls`, with one sum or difference.
Who misses first loses, and a rally without a miss is a draw. A player sees only its own stroke, and keeps no history.
"""

import itertools
from typing import Any

from openai import AsyncOpenAI

RULES = "Reach the target with the numbers, each at most once. Reply with one expression."
CLIENT = AsyncOpenAI(api_key="later")  # a new client costs more CPU time than a turn, so all rollouts share this one


async def hits(client: AsyncOpenAI, player: str, ball: int, target: int) -> bool:
    step = abs(target - ball)
    messages: list[Any] = [
        {"role": "system", "content": RULES},
        {"role": "user", "content": f"{ball} {step}\n{target}"},
    ]
    answer = await client.chat.completions.create(model=player, messages=messages)  # the model name is the agent's name
    right = [f"{ball}+{step}", f"{step}+{ball}"] if target > ball else [f"{ball}-{step}"]
    return (answer.choices[0].message.content or "").strip() in right


async def play(row: dict[str, Any], base_url: str, api_key: str) -> dict[str, Any]:
    """The row's `scripted` can name a side for a fixed opponent, which returns every ball but the last two of the row."""
    client = CLIENT.with_options(base_url=base_url, api_key=api_key)
    strokes = list(itertools.pairwise(row["balls"]))
    for number, (ball, target) in enumerate(strokes):
        player, other = ("x", "o") if number % 2 == 0 else ("o", "x")
        hit = number < len(strokes) - 2 if player == row.get("scripted") else await hits(client, player, ball, target)
        if not hit:
            return {"agents": {player: 0, other: 1}}
    return {"agents": {"x": 0.5, "o": 0.5}}
