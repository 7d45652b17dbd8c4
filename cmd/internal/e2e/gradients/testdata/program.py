"""An agent program that plays the game in game.json. Each reply of the model is the letter of a move."""

import asyncio
import http.client
import json
import random
from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

GAME = json.loads(Path(__file__).with_name("game.json").read_text(encoding="utf-8"))
# A twin draws the same number as its sibling, so it finds that number here.
DRAWN: set[float] = set()


def ask(base_url: str, api_key: str, messages: list[dict[str, str]]) -> str:
    address = urlsplit(base_url)
    with closing(http.client.HTTPConnection(address.netloc)) as connection:
        body = json.dumps({"messages": messages})
        connection.request("POST", address.path + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
        return str(json.load(connection.getresponse())["choices"][0]["message"]["content"])


async def play(base_url: str, api_key: str) -> float:
    number = random.random()
    is_twin = number in DRAWN
    DRAWN.add(number)
    history = [{"role": "user", "content": "Play."}]
    while True:
        move = await asyncio.to_thread(ask, base_url, api_key, history)
        rule = GAME["rules"][move]
        if rule["over"]:
            break
        observation = "2." if is_twin and rule["confuses"] else "1."
        history += [{"role": "assistant", "content": move}, {"role": "user", "content": observation}]
    if GAME["habit"] == "reviews" and rule["reward"] == 1:
        review = [{"role": "system", "content": "You review."}, {"role": "user", "content": f"Play. It was {move}"}]
        await asyncio.to_thread(ask, base_url, api_key, review)
    return float(rule["reward"])
