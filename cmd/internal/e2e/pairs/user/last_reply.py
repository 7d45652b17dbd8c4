"""Rewards that read the last reply, and return it for the oracle."""

import game
import service


def score(response: str, played_by: str, outages: str) -> dict[str, object]:
    service.ask(outages, response)
    erred = played_by == "single" and not game.good(response)
    return {"score": float(game.good(response)), "response": response, "mistake_turn": 0 if erred else None}


def fragile(response: str, played_by: str, outages: str) -> dict[str, object]:
    if game.unreadable(response):
        raise ValueError("cannot read this reply")
    return score(response, played_by, outages)
