"""tinker-cookbook, played by its own `do_single_rollout` with its renderer for Qwen3. The test writes the tasks."""

import asyncio
import itertools
import json
from pathlib import Path
from typing import Any

import cookbook_tasks
import tokens
from loops import NO_MOVE, Case, Played, Reply, Step, scripts
from tinker_cookbook.completers import TokensWithLogprobs
from tinker_cookbook.rl.message_env import EnvFromMessageEnv
from tinker_cookbook.rl.rollouts import do_single_rollout


def call(name: str, **arguments: object) -> str:
    return str(tokens.call(name, json.dumps(arguments)))


CHOICE: dict[str, object] = {"prompt": "Which is blue? A. grass B. sky", "expected": "B"}
LETTERS = (["The answer is (B)"], "The answer is (A)")
BOXES = ([r"\boxed{12}"], r"\boxed{13}")
CITY = {"question": "How many live in Lisbon?", "answer": 5}
LOOK, SUBMIT, LOST = call("lookup", city="Lisbon"), call("submit", answer="5"), call("lookup", city="Atlantis")
MALFORMED = tokens.call("submit", "{5")
# The row, the good replies and a wrong one, by the name in cookbook_tasks.py.
TASKS: dict[str, tuple[dict[str, object], list[str], str]] = {
    "GSM8KMessageEnv": ({"question": "3 * 4?", "expected": "12", "system_prompt": "Be brief."}, *BOXES),
    "AIMEMessageEnv": ({"problem": "3 * 4?", "expected": 12}, *BOXES),
    "HMMTMessageEnv": ({"problem": "3 * 4?", "expected": "12"}, *BOXES),
    "MATH500MessageEnv": ({"problem": "3 * 4?", "expected": "12"}, *BOXES),
    "CEvalMessageEnv": (CHOICE, *LETTERS),
    "GPQAMessageEnv": (CHOICE, *LETTERS),
    "SuperGPQAMessageEnv": (CHOICE, *LETTERS),
    "MMLUProMessageEnv": (CHOICE | {"valid_letters": "AB"}, *LETTERS),
    "MMLUReduxMessageEnv": (CHOICE | {"subject": "colours"}, *LETTERS),
    "IFEvalMessageEnv": (
        {
            "messages": [{"role": "user", "content": "Greet me without a comma."}],
            "instruction_ids": ["punctuation:no_comma"],
            "kwargs_list": [{}],
        },
        ["Hello."],
        "Hello, you.",
    ),
    "forecast": ({"question": "Will it rain?", "outcome": 1}, ["1"], "0.25"),
    "mbpp": ({"prompt": "Set x to 1.", "tests": ["assert x == 1"]}, ["```python\nx = 1\n```"], "```python\nx = 2\n```"),
    "customer": (
        {"question": "Cancel my order.", "order": "A7"},
        ["Which one?", call("cancel", id="A7"), "Goodbye."],
        call("cancel", id="B2"),
    ),
    "agent": (CITY, [call("guess") + LOOK, SUBMIT + LOOK], call("submit", answer="many")),
    "one_call": (CITY, [LOOK + SUBMIT, SUBMIT], LOST),
    "recipe": (CITY, [LOOK, SUBMIT], LOST),
    "Atlas": (CITY, [LOOK, SUBMIT], LOST),
}
ALWAYS = list(TASKS)


class Recorder:
    """Passes all on to a MessageEnv, and keeps what it says as text."""

    def __init__(self, env: Any) -> None:
        self.env = env
        self.said: list[str] = []

    async def initial_observation(self) -> object:
        messages = await self.env.initial_observation()
        self.said.append("\n".join(message["content"] for message in messages))
        return messages

    async def step(self, message: object) -> object:
        result = await self.env.step(message)
        new = itertools.takewhile(lambda one: one is not message, reversed(result.next_messages))
        self.said.append("\n".join(reversed([one["content"] for one in new])))
        return result


def play(made: Any, script: list[Reply]) -> Played:
    recorder = Recorder(getattr(made, "message_env", made))
    left = itertools.chain(script, itertools.repeat(Reply(NO_MOVE)))
    replies: list[Reply] = []

    async def policy(*_: object, **__: object) -> object:
        replies.append(next(left))
        ids = tokens.encode(replies[-1].sampled + tokens.END)
        return TokensWithLogprobs(ids, [0.0] * len(ids))

    trajectory = asyncio.run(do_single_rollout(policy, EnvFromMessageEnv(cookbook_tasks.RENDERER, recorder)))
    opening, *said = recorder.said
    steps = [Step(text, one.reward, one.episode_done) for text, one in zip(said, trajectory.transitions, strict=True)]
    return Played(opening, replies, steps)


def names() -> list[str]:
    return list(TASKS)


def case(name: str) -> Case:
    row, good, wrong = TASKS[name]
    all_scripts = scripts(good, wrong)
    if "<tool_call>" in wrong:  # a call that stands in the reasoning is a matter of the parser
        all_scripts[1], all_scripts[3] = [Reply(move, "Let me see.") for move in good], []
    make = getattr(cookbook_tasks, name)
    # As a class of focus, it is compared with the agent that has its tools. So a tool must end each episode.
    if name == "Atlas":
        make = cookbook_tasks.agent
        all_scripts[2:] = [Reply(wrong), Reply(SUBMIT)], [Reply(call("submit")), Reply(call("submit", answer=3))]
    all_scripts.append([Reply(SUBMIT if name == "Atlas" else MALFORMED)])
    path = Path(f"{name}.jsonl").absolute()
    path.write_text(json.dumps(row))
    env: dict[str, object] = {"path": cookbook_tasks.__file__, "name": name}
    return Case(name, env, [play(make(**row), script) for script in all_scripts], {"path": str(path)})
