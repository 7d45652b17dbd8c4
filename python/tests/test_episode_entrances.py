"""Each entrance gives the same `Episode`, and nobody who reads one changes anything."""

import asyncio
import contextlib
import copy
import dataclasses
import inspect
import io
import json
import operator
import pathlib
import pdb  # noqa: T100 (a test types into it)
import pickle
import sys
import tempfile
import threading
import unittest
import warnings
from typing import ClassVar

import token_script
from focus_rollouts import Episode, Job, JobError, Run, Segments, play
from focus_rollouts.context import Compaction, Message
from focus_rollouts.scoring import Call, Rollout

CALL = '<tool_call>\n{"name": "add", "arguments": {"n":   2}}\n</tool_call>'
NOTES = "The count is now 4."
ANSWER = "4" * 100
ROW = {"prompt": "Add.", "answer": (1, [2]), "map": {1: "a"}, "large": 2**53 + 1}
JOB = {
    "tasks": [ROW],
    "policy": {"kind": "scripted", "path": "replies.yaml"},
    "search": {"size": 2},
    "python": {"workers": 1},
}
env_of = operator.attrgetter("env")  # the code of a reward that calls it does not name the attribute


class Counter:
    events: ClassVar[list[str]] = []

    def reset(self, **row: object) -> None:
        self.count = 0
        self.lock = threading.Lock()  # it cannot be copied

    def add(self, n: int) -> str:
        """Adds a number."""
        self.count += n
        self.events.append("add")
        return str(self.count)

    def close(self) -> None:
        if self.count:  # the checks at the start call no tool
            self.events.append("close")


def looks(episode: Episode) -> int:
    json.dumps(dataclasses.asdict(episode), default=str, indent=1)
    repr([inspect.getmembers(episode), vars(episode), dataclasses.replace(episode, answer="")])
    list(map(str, vars(episode).values()))
    pickle.loads(pickle.dumps([copy.copy(episode), copy.deepcopy(episode)]))
    debugger = pdb.Pdb(
        stdin=io.StringIO("p episode.env\np episode.env.count\nc\n"), stdout=io.StringIO(), nosigint=True
    )
    debugger.reset()
    debugger.interaction(sys._getframe(), None)
    return "<the environment" in debugger.stdout.getvalue()


def counts(episode: Episode) -> int:
    with contextlib.suppress(BaseException):
        return env_of(episode).count
    return 0


def in_file(value: object) -> str:
    head = "import contextlib, copy, dataclasses, inspect, io, json, operator, pdb, pickle, sys, threading\n"
    head += "from typing import ClassVar\nfrom focus_rollouts import Episode\nenv_of = operator.attrgetter('env')\n"
    path = pathlib.Path(value.__name__ + ".py")
    path.write_text(head + inspect.getsource(value))
    return str(path)


def reply_to(prompt: str) -> str:
    replies = {"Complete?": "yes", "Write notes.": NOTES, NOTES: ANSWER, "<|im_start|>assistant": "2"}
    return next((reply for text, reply in replies.items() if text in prompt), CALL)


def user(text: str) -> list[Message]:
    return [{"role": "user", "content": text}]


def common_part(episode: Episode) -> dict[str, object]:
    """Returns all fields but those whose documentation names a difference, so a new field is compared too."""
    apart = {"reward", "rewards", "env", "extras", "rollout_id", "group_id", "task_id", "node", "row", "truth"}
    turns = [turn for turn in episode.turns if turn.kind == "task"]
    return dataclasses.asdict(
        dataclasses.replace(episode, turns=turns),
        dict_factory=lambda fields: {name: value for name, value in fields if name not in apart},
    )


def rewards_of(**keys: object) -> list[float | None]:
    return [episode.reward for episode in play(JOB, **keys).episodes()]


class Entrances(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(warnings.catch_warnings(action="ignore"))
        pathlib.Path("replies.yaml").write_text(json.dumps([{"turns": [[CALL], ["2"]]}]))
        Counter.events.clear()

    def test_one_rollout_is_the_same_everywhere(self) -> None:
        seen = {}

        async def compact(c: Compaction) -> list[Message] | None:
            if c.turn != 1 or c.folds:
                return None
            await c.ask(user("Help."), tools=True)
            notes = await c.ask(user("Write notes."))
            await c.ask(user("Complete?"), train=False)
            return c.seed + user(notes)

        def one(episode: Episode) -> int:
            seen["reward"] = episode
            return 1

        def group(episodes: list[Episode]) -> list[int]:
            seen["group"] = episodes[1]
            return [0, 1]

        def credit(rollouts: list[Rollout]) -> list[int]:
            seen["estimator"] = rollouts[1]
            return [-1, 1]

        context = [Segments(63), compact]
        keys = JOB | {"policy": self.enterContext(token_script.policy(reply_to))}
        with Job(keys, env=Counter, context=context, reward=[one, group], credit=credit, out="run") as job:
            stored = {"batch": next(job.play([ROW]).episodes())}
        stored["run"] = next(Run("run").episodes())

        first = seen["reward"]
        self.assertEqual((first.notes, first.answer, first.folds), ([NOTES], ANSWER, 1))
        self.assertEqual(first.calls, [Call("add", {"n": 2}, "2"), Call("add", {"n": 2}, "4")])
        self.assertEqual([turn.delegated for turn in first.turns], [False, True, False])
        self.assertEqual(([s.tokens for s in first.turns[2].segments], first.turns[2].tokens), ([63, 38], 101))
        for name, episode in (seen | stored).items():
            with self.subTest(name):
                row = ROW if name in seen else json.loads(json.dumps(ROW))
                self.assertEqual((episode.row, episode.truth), (row, row["answer"]))
                self.assertEqual(common_part(episode), common_part(first))
        turns = seen["estimator"].turns
        self.assertEqual([turn.text for turn in turns if turn.kind == "fold"], ["2", NOTES])
        self.assertEqual([turn.reward for turn in turns], [0, 0, 0, 0, 2])

    def test_looking_keeps_no_environment_and_plays_nothing_again(self) -> None:
        self.assertEqual(rewards_of(env=Counter, reward=looks, run={"concurrency": 1}), [1, 1])
        self.assertEqual(Counter.events, ["add", "close"] * 2)

    def test_looking_from_a_file(self) -> None:
        for env in (Counter, in_file(Counter)):
            self.assertEqual(rewards_of(env=env, reward=in_file(looks)), [1, 1])

    def test_an_indirect_read_gets_the_object(self) -> None:
        def by_type(episode: Episode) -> bool:
            return type(env_of(episode)) is Counter

        def by_vars(episodes: list[Episode]) -> list[bool]:
            return [isinstance(vars(episode)["env"], Counter) for episode in episodes]

        self.assertEqual(rewards_of(env=Counter, reward=[counts, by_type, by_vars]), [4, 4])
        self.assertEqual([Counter.events.count(event) for event in ("add", "close")], [4, 4])

    def test_an_indirect_read_from_a_file_under_a_search_that_reads_rewards(self) -> None:
        pathlib.Path("tree.py").write_text("reads_rewards = True\nasync def search(t): await t.expand([t.root] * 2)")
        run = play(JOB | {"search": "tree.py"}, env=in_file(Counter), reward=in_file(counts))
        self.assertEqual([episode.reward for episode in run.episodes()], [2, 2])

    def test_an_environment_in_another_process_is_never_missed_silently(self) -> None:
        with self.assertRaisesRegex(JobError, "both as objects"):
            rewards_of(env=in_file(Counter), reward=lambda episode: isinstance(episode.env, Counter))
        with self.assertRaisesRegex(JobError, "both as objects"):
            rewards_of(env=Counter, reward=in_file(counts))

    def test_an_observer_plays_nothing_again_and_stops_nothing(self) -> None:
        for observer in (counts, in_file(counts)):
            Counter.events.clear()
            self.assertEqual(rewards_of(env=Counter, reward=[looks, {"path": observer, "weight": 0}]), [1, 1])
            self.assertEqual(Counter.events.count("add"), 2)

    def test_an_observer_gets_the_object_after_the_others(self) -> None:
        def drain(episode: Episode) -> int:
            episode.env.count = 0
            return 0

        async def slow(episode: Episode) -> int:
            await asyncio.sleep(0.05)
            return episode.env.count

        self.assertEqual(rewards_of(env=Counter, reward=[{"path": drain, "weight": 0}, slow]), [2, 2])

    def test_a_reward_changes_only_its_own_copy(self) -> None:
        seen = []

        def spoil(*values: object) -> int:
            seen.append(copy.deepcopy(values))
            messages, truth, column = values
            messages[0]["content"] = "spoilt"
            truth[1].append(3)
            column.clear()
            return 1

        def one(episode: Episode) -> int:
            return spoil(episode.prompt, episode.truth, episode.row["map"])

        def group(episodes: list[Episode]) -> list[int]:
            return [one(episode) for episode in episodes]

        def of_trl(prompts: list, completions: list[list[dict]], answer: list, map: list, **_: object) -> list[int]:
            return [spoil(*values) for values in zip(prompts, answer, map)]

        tasks = {"path": [ROW | {"prompt": user("Add.")}], "epochs": 2}
        self.assertEqual(rewards_of(env=Counter, tasks=tasks, reward=[one, group, of_trl]), [3] * 4)
        self.assertEqual(seen, [(user("Add."), (1, [2]), {1: "a"})] * 12)
