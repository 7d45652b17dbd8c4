"""The game as an agent program: one agent plays it, or two take turns."""

import asyncio
import http.client
import json
from contextlib import closing
from typing import Any
from urllib.parse import urlsplit

import game
import service

Json = dict[str, Any]


def ask(base_url: str, api_key: str, request: Json) -> str:
    address = urlsplit(base_url)
    headers = {"Authorization": "Bearer " + api_key, "Content-Type": "application/json"}
    with closing(http.client.HTTPConnection(address.netloc)) as connection:
        connection.request("POST", address.path + "/chat/completions", json.dumps(request), headers)
        answer = json.load(connection.getresponse())
    if "error" in answer:
        raise RuntimeError(answer["error"])
    return answer["choices"][0]["message"]["content"] or ""


async def play(row: Json, messages: list[Json], base_url: str, api_key: str) -> Json:
    names = ["x", "o"] if row["played_by"] == "agents" else ["policy"]
    conversations = {name: [{"role": "system", "content": f"You are {name}."}, *messages] for name in names}
    options = {"stop": ["</m>"], "include_stop_str_in_output": True} if row["stops"] else {}
    state = game.Game()
    while not state.over():
        name = names[len(state.told) % len(names)]
        conversation: list[Json] = conversations[name]
        reply = await asyncio.to_thread(ask, base_url, api_key, {"model": name, "messages": conversation, **options})
        text, picture = state.play(reply.strip())
        service.ask(row["outages"], text)
        conversation.append({"role": "assistant", "content": reply})
        conversation.append({"role": "user", "content": game.parts(text, picture) if row["shows"] else text})
    if len(names) == 1:
        return {"score": state.score(), "mistake_turn": state.mistake()}
    return {"reward": state.score(), "mistake_turn": state.mistake(), "agents": state.scores_of_two()}
