"""aviary, played in a plain loop: each reply is one message, with all of its calls."""

import asyncio
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import aviary_tasks
import tokens
from aviary.core import Environment, Message, ToolRequestMessage
from loops import Case, Reply, Step, play, scripts


def call(name: str, **arguments: object) -> str:
    return str(tokens.call(name, json.dumps(arguments)))


FILE = str(Path(__file__).with_name("aviary_tasks.py"))
SUM = {"problem_id": "0", "problem": "What is\n2 + 3?", "answer": 5}
ADD, SUBMIT, UNKNOWN = call("calculator", expr="2 + 3"), call("submit_answer", answer="5"), call("guess")
STORY, CAST = call("print_story", story="An owl flew."), call("cast_int", x=2.5)
# The keys of `env`, what makes the environment of the first task, the good replies, and a wrong one.
TASKS: dict[str, tuple[dict[str, object], Callable[[], Any], list[str], str]] = {
    # One step has one reward, however many calls it has.
    "dummy": (
        {"path": "aviary", "name": "dummy"},
        lambda: Environment.from_name("dummy"),
        [CAST, STORY + CAST],
        UNKNOWN,
    ),
    "dummy-endless": ({"path": FILE, "name": "DummyTaskDataset"}, aviary_tasks.DummyEnv, [STORY + STORY], CAST),
    "calculator": (
        {"path": FILE, "name": "CalculatorEnv", "args": SUM},
        lambda: aviary_tasks.CalculatorEnv(**SUM),
        [ADD, SUBMIT],
        call("calculator", expr="2 +"),
    ),
    # aviary answers an unknown call last, and runs a call that follows the last one.
    "calculator-data-set": (
        {"path": FILE, "name": "Sums"},
        lambda: aviary_tasks.Sums().get_new_env_by_idx(0),
        [UNKNOWN + ADD, SUBMIT + ADD],
        UNKNOWN,
    ),
}
ALWAYS = list(TASKS)


class Aviary:
    def __init__(self, make: Callable[[], Any]) -> None:
        self.env = make()
        messages, _ = asyncio.run(self.env.reset())
        self.opening = "\n".join(message.content for message in messages)

    def step(self, reply: Reply) -> Step:
        written = re.findall(r"(?s)<tool_call>(.*?)</tool_call>", reply.content)
        calls = [{"id": str(i), "function": json.loads(one)} for i, one in enumerate(written)]
        action = ToolRequestMessage(tool_calls=calls) if calls else Message(role="assistant", content=reply.content)
        messages, reward, done, truncated = asyncio.run(self.env.step(action))
        in_order = sorted(messages, key=lambda message: getattr(message, "tool_call_id", ""))
        return Step("\n".join(message.content for message in in_order), reward, done or truncated)


def names() -> list[str]:
    return list(TASKS)


def case(name: str) -> Case:
    env, make, good, wrong = TASKS[name]
    # A call that stands only in the reasoning is a matter of the parser, so no reasoning has one.
    right, _, mixed, _ = scripts(good, wrong)
    thoughtful = [Reply(move, "Let me see.") for move in good]
    return Case(name, env, [play(lambda: Aviary(make), script) for script in (right, thoughtful, mixed, [])])
