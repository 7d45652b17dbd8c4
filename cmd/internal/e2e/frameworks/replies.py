"""What the model says to each agent of players.py. It depends only on the text that the model is shown."""

import json
import re
from typing import Any, NamedTuple

RIGHT = 4217
# A right model gives the number, a wrong one another, and a chatty one keeps to no format.
MANNERS = ("right", "wrong", "chatty")


class Reply(NamedTuple):
    text: str
    tool: str = ""
    arguments: Any = None


def question(agent: str, manner: str) -> str:
    return f"How many bolts are in stock? (case {agent} {manner})"


def case_of(shown: str) -> tuple[str, ...]:
    """Returns the agent and the manner, or nothing for a text that is no question."""
    found = re.search(r"\(case (\S+) (\w+)\)", shown)
    return found.groups() if found else ()


def reply_to(shown: str) -> Reply:
    if not case_of(shown):
        return Reply("Hello.")
    agent, manner = case_of(shown)
    number = RIGHT + (manner == "wrong")
    if str(RIGHT) not in shown:
        return first_reply(agent)
    if manner == "chatty":
        return Reply("There are plenty.")
    if agent == "pydantic_ai/type":
        return Reply("", "final_result", {"response": number})
    if agent == "smolagents/code":
        return Reply(f"Thought: I know it.\n<code>\nfinal_answer({number})\n</code>\nObservation: made up")
    if agent == "smolagents/tools":
        return Reply("", "final_answer", {"answer": str(number)})
    if agent == "dspy":
        return Reply("<next_thought>\nI know it.\n</next_thought>", "submit", {"answer": number})
    # Only a model that is shown the schema can know the name of its field.
    return Reply(json.dumps({"pieces_in_stock": number}) if "pieces_in_stock" in shown else str(number))


def first_reply(agent: str) -> Reply:
    if agent == "smolagents/code":
        return Reply('Thought: I look.\n<code>\nprint(stock("bolts"))\n</code>\nObservation: made up')
    if agent == "dspy":
        return Reply("<next_thought>\nI look.\n</next_thought>", "stock", {"item": "bolts"})
    return Reply("I look.", "search" if agent.startswith("langgraph") else "stock", {"item": "bolts"})
