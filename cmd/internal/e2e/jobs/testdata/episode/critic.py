"""A solver and a critic take turns. Each reward blames the second reply of the solver."""

import json
import os
from urllib.request import ProxyHandler, Request, build_opener


def in_completion(response, first_turn):
    return {"score": 0, "mistake_turn": first_turn + 1}


def among_all(response, first_turn, turn_agents):
    return {"score": 0, "mistake_turn": turn_agents.index("solver", first_turn + 1)}


if __name__ == "__main__":
    histories = {"critic": [], "solver": []}
    for name in ["critic", "solver"] * 3:
        histories[name].append({"role": "user", "content": f"Go on, {name}."})
        body = json.dumps({"model": name, "messages": histories[name]}).encode()
        request = Request(
            os.environ["OPENAI_BASE_URL"] + "/chat/completions",
            body,
            {"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"]},
        )
        histories[name].append(json.load(build_opener(ProxyHandler({})).open(request))["choices"][0]["message"])
