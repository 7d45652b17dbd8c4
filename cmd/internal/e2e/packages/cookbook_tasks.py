"""The environments of tinker-cookbook, and the functions that make those which need more than a row."""

# ruff: noqa: F401
import datetime
import subprocess
import sys
from types import SimpleNamespace
from typing import Annotated, Any
from unittest.mock import MagicMock

# The cookbook imports these large packages, but plays an episode without them.
for absent in "torch", "datasets", "tokenizers":
    sys.modules.setdefault(absent, MagicMock(__spec__=None))

import tokens
from tinker_cookbook.eval.benchmarks import _tau2_bench as tau2
from tinker_cookbook.eval.benchmarks._hmmt import HMMTMessageEnv
from tinker_cookbook.eval.benchmarks.aime import AIMEMessageEnv
from tinker_cookbook.eval.benchmarks.ceval import CEvalMessageEnv
from tinker_cookbook.eval.benchmarks.gpqa import GPQAMessageEnv
from tinker_cookbook.eval.benchmarks.gsm8k import GSM8KMessageEnv
from tinker_cookbook.eval.benchmarks.ifeval import IFEvalMessageEnv
from tinker_cookbook.eval.benchmarks.math500 import MATH500MessageEnv
from tinker_cookbook.eval.benchmarks.mbpp import MBPPMessageEnv
from tinker_cookbook.eval.benchmarks.mmlu_pro import MMLUProMessageEnv
from tinker_cookbook.eval.benchmarks.mmlu_redux import MMLUReduxMessageEnv
from tinker_cookbook.eval.benchmarks.supergpqa import SuperGPQAMessageEnv
from tinker_cookbook.recipes.forecasting.data import ForecastExample
from tinker_cookbook.recipes.forecasting.env import ForecastEnv
from tinker_cookbook.recipes.rl_numerics_check.env import OneToolCallPerTurnEnv
from tinker_cookbook.renderers.qwen3 import Qwen3Renderer
from tinker_cookbook.tool_use import AgentToolMessageEnv, ToolResult, build_agent_tool_env, simple_tool_result, tool

RENDERER = Qwen3Renderer(
    MagicMock(
        encode=lambda text, **_: tokens.encode(text),
        decode=tokens.decode,
        backend_tokenizer=SimpleNamespace(encode=lambda text, **_: SimpleNamespace(ids=list(text.encode()))),
    )
)


class Atlas:
    """Has tools for an agent of the cookbook. With `reset` and `get_reward`, it also is an environment of focus."""

    def reset(self, answer: int) -> None:
        self.answer, self.score = answer, 0.0

    @tool  # type: ignore[untyped-decorator]
    async def lookup(self, city: Annotated[str, "Its English name"]) -> ToolResult:
        """Finds the population of a city."""
        self.score = self.score or 0.25
        return simple_tool_result(str({"Lisbon": self.answer}[city]))

    @tool  # type: ignore[untyped-decorator]
    def submit(self, answer: int) -> ToolResult:
        """Gives the answer."""
        self.score += answer == self.answer
        return simple_tool_result("Noted.", should_stop=True)

    def get_reward(self) -> float:
        return self.score


def parts_of_agent(question: str, answer: int) -> dict[str, Any]:
    atlas = Atlas()
    atlas.reset(answer)

    async def grade(history: object) -> tuple[float, dict[str, float]]:
        return atlas.get_reward(), {}

    opening = [{"role": "user", "content": question}]
    return {"tools": [atlas.lookup, atlas.submit], "initial_messages": opening, "reward_fn": grade, "max_turns": 3}


def agent(question: str, answer: int) -> AgentToolMessageEnv:
    return AgentToolMessageEnv(**parts_of_agent(question, answer))


def one_call(question: str, answer: int) -> OneToolCallPerTurnEnv:
    return OneToolCallPerTurnEnv(**parts_of_agent(question, answer))


def recipe(question: str, answer: int) -> object:
    """Makes the environment as the recipes do: the renderer writes the tools into the system message."""
    parts = parts_of_agent(question, answer)
    prefix = RENDERER.create_conversation_prefix_with_tools([one.to_spec() for one in parts["tools"]], "Be exact.")
    return build_agent_tool_env(RENDERER, **parts | {"initial_messages": prefix + parts["initial_messages"]})


def forecast(question: str, outcome: int) -> ForecastEnv:
    day = datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC)
    return ForecastEnv(ForecastExample("1", "RAIN", question, "Rain", "Clouds.", "Any rain.", day, day, "sky", outcome))


class Sandbox:
    """Runs the scripted code of the test."""

    async def write_file(self, path: str, text: str) -> None:
        self.code = text

    async def run_command(self, command: str, **_: object) -> object:
        done = subprocess.run([sys.executable, "-c", self.code], capture_output=True, check=False)  # noqa: ASYNC221
        return SimpleNamespace(exit_code=done.returncode)

    async def cleanup(self) -> None:
        pass


def mbpp(prompt: str, tests: list[str]) -> MBPPMessageEnv:
    async def sandbox() -> Sandbox:
        return Sandbox()

    return MBPPMessageEnv(prompt, prompt, tests, sandbox)


def customer(question: str, order: str) -> tau2.Tau2MessageEnv:
    cancel = {"name": "cancel", "description": "Cancels.", "parameters": {"type": "object", "properties": {"id": {}}}}
    backend = tau2.ToolBackend({}, [cancel])
    return tau2.Tau2MessageEnv(
        tools=[tau2._Tau2Tool(cancel, backend)],
        initial_messages=[{"role": "user", "content": question}],
        max_turns=4,
        backend=backend,
        expected_actions=[{"name": "cancel", "arguments": {"id": order}}],
        user_completer=tau2._FallbackCompleter(),
        user_scenario={},
        example_id="1",
    )
