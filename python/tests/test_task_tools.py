"""An environment names its tools after `reset`, and may change them in a step."""

import contextlib
import json
import tempfile
import types
import unittest
import warnings
from typing import Any, ClassVar

from focus_rollouts import JobError, context, play


def tool(name: str) -> dict[str, Any]:
    return {"type": "function", "function": {"name": name, "description": "Runs.", "parameters": {"type": "dict"}}}


def call(name: str, /, **arguments: object) -> dict[str, object]:
    return {"name": name, "arguments": arguments}


ROWS = [
    {"id": "car", "prompt": "Check.", "tools": [tool("status"), tool("lock")]},
    {"id": "bank", "prompt": "Check.", "tools": [tool("status"), tool("transfer")]},
    {"id": "none", "prompt": "Check.", "tools": []},
]
ONE = [{"id": "a", "prompt": "Pay."}]


class FromColumn:
    def reset(self, **row: Any) -> None:
        self.row, self.calls = row, 0

    def operation(self, name: str, arguments: dict[str, object]) -> str:
        self.calls += 1
        return "fine"

    def get_reward(self) -> float:
        return self.calls


class FromSchemas(FromColumn):
    def schemas(self) -> Any:
        return self.row["tools"]


class FromAsyncSchemas(FromColumn):
    async def schemas(self) -> Any:
        return self.row["tools"]


class Bank:
    tools: ClassVar[list[str]] = ["login"]

    def reset(self) -> None:
        self.paid = 0

    def login(self) -> str:
        """Logs in."""
        self.tools.remove("login")  # this must not reach the class, and so the other rollouts
        self.tools.extend(["pay", "logout"])
        return "in"

    def pay(self, amount: int) -> str:
        """Pays."""
        self.paid += amount
        return "paid"

    def logout(self) -> str:
        """Logs out."""
        self.tools.clear()
        return "out"

    def get_reward(self) -> float:
        return self.paid


def played(env: type, replies: list[Any], tasks: Any = ONE, **keys: Any) -> Any:
    keys = {"search": {"size": 2}} | keys
    return play(env=env, tasks=tasks, policy={"kind": "scripted", "path": replies}, quiet=True, **keys)


def names(row: dict[str, Any]) -> list[str]:
    is_fold = row["kind"] == "fold"
    tools = json.loads(row["info"])["volatile"]["fold"]["tools"] if is_fold else json.loads(row["tools"] or "[]")
    return [one["function"]["name"] for one in tools]


def results(row: dict[str, Any]) -> list[str]:
    return [message["content"] for message in json.loads(row["messages"]) if message["role"] == "tool"]


class TaskToolsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def test_each_task_has_its_own_tools(self) -> None:
        for env in FromColumn, FromSchemas, FromAsyncSchemas:
            with self.subTest(env.__name__):
                rows = played(env, [call("status"), call("lock"), "Done."], ROWS).rows()
                got = {row["task_id"]: (names(row), row["reward"], results(row)[-1]) for row in rows}
                want = {
                    "car": (["status", "lock"], 2, "fine"),
                    "bank": (["status", "transfer"], 1, 'error: no tool "lock", only status, transfer'),
                    "none": ([], 0, 'error: no tool "lock", there are no tools'),
                }
                self.assertEqual(got, want)

    def test_each_change_begins_a_training_sequence(self) -> None:
        replies = [call("pay", amount=5), call("login"), call("pay", amount="x"), call("pay", amount=1)]
        run = played(Bank, [*replies, call("logout"), call("pay", amount=7), "Done."])
        got = [(names(row), set(row["span_context_version"]), row["reward"]) for row in run.rows()]
        self.assertEqual(got, [(["login"], {0}, 1), (["pay", "logout"], {1}, 1), ([], {2}, 1)] * 2)
        self.assertEqual(Bank.tools, ["login"])

    def test_a_branch_has_the_tools_of_its_checkpoint(self) -> None:
        async def fork(tree: Any) -> None:
            [turns] = await tree.expand([tree.root], steps=1)
            await tree.expand([turns[-1]] * 3)

        replies = [call("login"), call("pay", amount=1), call("logout"), "Done."]
        for branching in "copy", "replay":
            run = played(type("Branched", (Bank,), {"branching": branching}), replies, search=fork)
            self.assertEqual([names(row) for row in run.rows()], [["login"], ["pay", "logout"], []] * 3, branching)
            self.assertEqual([episode.reward for episode in run.episodes()], [1] * 3, branching)

    def test_a_sub_agent_sees_and_causes_changes(self) -> None:
        class Delegates:
            async def delegate(self, c: context.Compaction) -> str:
                """Asks an assistant."""
                await c.ask([{"role": "user", "content": "Log in."}], tools=True, steps=3)
                return "Done."

        replies = [call("delegate"), call("login"), call("pay", amount=2), "Paid.", call("pay", amount=1), "Done."]
        rows = played(Bank, replies, context=Delegates, search={"size": 1}).rows()
        got = sorted((row["kind"], names(row), row["reward"]) for row in rows)
        tools = {"fold": [["login"], ["pay", "logout"]], "task": [["login", "delegate"], ["pay", "logout", "delegate"]]}
        self.assertEqual(got, [(kind, one, 3) for kind, lists in tools.items() for one in lists])

    def test_a_game_without_tools_gets_some(self) -> None:
        class Game:
            tools: ClassVar[list[str]] = []

            def reset(self, **row: object) -> None:
                self.peeked = False

            def step(self, reply: str) -> tuple[str, float, bool]:
                self.tools = ["peek"]
                return "Go on.", float(self.peeked), self.peeked

            def peek(self) -> str:
                """Peeks."""
                self.peeked = True
                return "7"

        rows = played(Game, ["Hello.", call("peek"), "7"], search={"size": 1}).rows()
        self.assertEqual([(names(row), row["reward"]) for row in rows], [([], 1), (["peek"], 1)])

    def test_a_wrong_name_stops_the_job_only_in_reset(self) -> None:
        class Loads(Bank):
            def login(self, name: str = "") -> str:
                """Loads a tool."""
                self.tools = [name]  # type: ignore[misc]
                return "loaded"

        class Misspelt(Bank):
            def reset(self) -> None:
                self.tools = ["login", "pya"]  # type: ignore[misc]

        for name in "nothing", "get_reward":
            with warnings.catch_warnings(action="ignore"):
                rows = played(Loads, [call("login", name=name), "Done."], search={"size": 1}).rows()
            self.assertEqual([names(row) for row in rows], [["login"], []], name)
        with self.assertRaisesRegex(JobError, "Misspelt.tools lists pya"):
            played(Misspelt, ["Done."])

    def test_a_message_env_gets_calls_if_a_parser_reads_them(self) -> None:
        class Counter:
            async def initial_observation(self) -> list[dict[str, str]]:
                return [{"role": "user", "content": "Call pay."}]

            async def step(self, message: dict[str, object]) -> object:
                return types.SimpleNamespace(reward=len(message) - 2, episode_done=True, next_messages=[])

        for parser, want in ({}, 1), ({"parser": "text"}, 0):
            rows = played(Counter, [call("pay")], search={"size": 1}, **parser).rows()
            self.assertEqual([row["reward"] for row in rows], [want])

    def test_an_inventory_chooses_no_tools(self) -> None:
        class Workshop:
            def reset(self) -> None:
                self.tools = ["hammer"]

            def take(self) -> str:
                """Takes a saw."""
                self.tools.append("saw")
                return "taken"

            def get_reward(self) -> float:
                return len(self.tools)

        rows = played(Workshop, [call("take"), "Done."], search={"size": 1}).rows()
        self.assertEqual([(names(row), row["reward"]) for row in rows], [(["take"], 2)])

        class Bare(Workshop):
            def reset(self) -> None:
                self.tools = []

        with self.assertRaisesRegex(JobError, r"Bare.tools is empty.*rename it"):
            played(Bare, [call("take"), "Done."])

        class Misspelt(Workshop):
            def reset(self) -> None:
                self.tools = ["hammer", "tak"]

        with self.assertRaisesRegex(JobError, r"Misspelt.tools lists tak, which is no method. Did you mean take\?"):
            played(Misspelt, [call("take"), "Done."])
