"""The type `Episode`: built by hand, in a reward, in a credit, and read from a run."""

import asyncio
import contextlib
import functools
import json
import operator
import os
import pathlib
import re
import runpy
import sys
import tempfile
import unittest
import unittest.mock
import warnings
from collections.abc import Sequence
from typing import Annotated

import pyarrow as pa
import runs
from focus_rollouts import Episode, Job, JobError, Run, Segments, Summarize, play
from focus_rollouts._episodes import asked_by
from focus_rollouts._reading import _commands
from focus_rollouts._reading._stored import episodes_of
from focus_rollouts.context import PromptTokens
from focus_rollouts.scoring import Call, Rollout, Turn

ROW = {"prompt": "Add <b>2</b>.", "answer": "2", "level": [1, None]}
CALL = '<think>Hm é</think><tool_call>\n{"name": "add", "arguments": {"n":   2}}\n</tool_call>'
CALL_TOKENS = len(re.sub("</?tool_call>", "1", CALL).encode()) + 1  # bytes, two tags and the end
JOB = {"tasks": [ROW], "policy": {"kind": "scripted", "path": "replies.yaml"}, "search": {"size": 2}}
FILE = """from __future__ import annotations
from typing import TYPE_CHECKING
{imports}
def helper(text): return text
def solved(e: Episode, bonus): return bonus + (helper(e.answer) == e.row["answer"]) + len(e.calls)
"""


class Counter:
    def reset(self, **row):
        self.count = 0

    def add(self, n: int) -> str:
        """Adds a number.

        Args:
            n: The number.
        """
        self.count += n
        return f"<i>{self.count}</i>"


def facts(episode):
    turns = [(t.text, t.given, t.observation, t.calls, t.tokens, t.logprobs) for t in episode.turns if t.kind == "task"]
    return episode.row, episode.truth, episode.prompt, episode.answer, episode.notes, episode.stop_reason, turns


class ByHand(unittest.TestCase):
    def test_the_rest_follows_from_messages(self):
        calls = [{"id": str(n), "function": {"name": "add", "arguments": json.dumps({"n": n})}} for n in (1, 2)]
        messages = [
            {"role": "user", "content": "Add."},
            {"role": "assistant", "content": None, "tool_calls": calls},
            {"role": "tool", "tool_call_id": "2", "content": "two"},
            {"role": "assistant", "content": "3"},
        ]
        episode = Episode(messages=messages)
        self.assertEqual((episode.prompt, episode.answer, len(episode.turns)), (messages[:1], "3", 2))
        self.assertEqual(episode.calls, [Call("add", {"n": 1}), Call("add", {"n": 2}, "two")])
        self.assertEqual(Episode(answer="3").messages, messages[-1:])
        ended = Episode(messages=messages, stop_reason="answered")
        self.assertEqual((ended.answer, len(ended.turns)), ("3", 2))

    def test_which_functions_ask_for_it(self):
        def hinted(hint):
            def reward(episode, weight): ...

            reward.__annotations__["episode"] = hint
            return functools.partial(reward, weight=1)

        cases = {
            "one": [Episode, "Episode", "'Episode'", "focus_rollouts.Episode"],
            "group": [list[Episode], list["Episode"], "List[Episode]", Sequence[Episode]],
            "": [str, list[str], "other.Episode", type("Episode", (), {})],
        }
        cases["one"] += [Annotated[Episode, []], Episode | None, "Episode | None", Rollout, "scoring.Rollout"]
        cases["group"] += [tuple[Episode, ...], "Optional[list[Annotated[Rollout, 1]]]"]
        cases[""] += [Annotated[str, Episode], "Literal['Episode']", "Callable[[str], int]"]
        for unfit in dict[str, Episode], Episode | str, list[list[Episode]]:
            self.assertRaisesRegex(TypeError, "write `Episode`", asked_by, hinted(unfit))
        for want, hints in cases.items():
            self.assertEqual([asked_by(hinted(hint)) for hint in hints], [want] * len(hints))
        self.assertEqual((asked_by(lambda episode: 0), asked_by(lambda episode, response: 0)), ("one", ""))


class InJobs(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(warnings.catch_warnings(action="ignore"))
        pathlib.Path("replies.yaml").write_text(json.dumps([{"prompt": "Add", "turns": [[CALL], ["2"]]}]))

    def test_rewards_a_credit_a_batch_and_a_run_agree(self):
        seen, credited = [], []

        def count(episode: Episode):
            seen.append(episode)
            return {"score": episode.env.count, "why": "<u>"}

        async def rank(group: "list[Episode]"):
            return list(range(len(group)))

        def credit(rollouts):
            credited[:] = rollouts
            return [r.reward for r in rollouts]

        with Job(JOB, env=Counter, reward=[count, rank], credit=credit, out="run") as job:
            batch = list(job.play([ROW]).episodes())
        stored = list(Run("run").episodes())
        turns = [
            (CALL, "", "<i>2</i>", [Call("add", {"n": 2}, "<i>2</i>")], CALL_TOKENS, None),
            ("2", "", "", [], 2, None),
        ]
        want = (ROW, "2", [{"role": "user", "content": ROW["prompt"]}], "2", [], "answered", turns)
        for episodes in (seen, credited, batch, stored):
            self.assertEqual(list(map(facts, episodes)), [want] * 2)
        self.assertEqual(stored[0].messages, seen[0].messages)
        self.assertEqual([(e.reward, e.rewards) for e in stored], [(2 + i, {"count": 2, "rank": i}) for i in (0, 1)])

        line = {"prompt": ROW["prompt"], "row/answer": "2", "level": [1, None], "reward/count/why": "<u>", "calls": 1}
        self.assertEqual(Run("run").to_pandas(by="rollout", columns=list(line)).to_dict("records"), [line] * 2)
        self.assertIn("&lt;i&gt;2", stored[0]._repr_html_())
        self.assertNotRegex(stored[0]._repr_html_(), "<[bi]>")

    def test_a_credit_has_the_logprobs_and_the_prefill(self):
        credited = []

        def credit(rollouts):
            credited[:] = rollouts
            return [sum(r.turns[0].logprobs) for r in rollouts]

        prompt = [{"role": "user", "content": "3 5\n8"}, {"role": "assistant", "content": "3"}]
        pathlib.Path("tasks.jsonl").write_text(json.dumps({"prompt": prompt}))
        keys = {"tasks": {"path": "tasks.jsonl", "prefill": True}, "policy": "tinylm", "agent": {"max_tokens": 6}}
        run = play(keys, reward=lambda episode: len(episode.answer), credit=credit)
        want = [("3", row["logprobs"][row["prompt_len"] :]) for row in run.rows()]
        for episodes in (credited, run.episodes()):
            self.assertEqual([(e.turns[0].given, e.turns[0].logprobs) for e in episodes], want)

    def test_a_file_needs_no_package(self):
        bare = pathlib.Path("bare").absolute()
        bare.write_text(f'#!/bin/sh\nexec "{sys.executable}" -E -S "$@"\n')
        bare.chmod(0o755)
        reward = {"path": "score.py", "args": {"bonus": 0.5}}
        for condition in ("True", "TYPE_CHECKING"):
            imports = f"if {condition}: from focus_rollouts import Episode"
            pathlib.Path("score.py").write_text(FILE.format(imports=imports))
            run = play(JOB, env=Counter, reward=reward, python={"interpreter": str(bare), "workers": 1})
            self.assertEqual([e.rewards for e in run.episodes()], [{"solved": 2.5}] * 2)

    def test_a_worker_imports_an_installed_package_only_on_demand(self):
        imports = """import sys
from focus_rollouts import Episode
assert "pyarrow" not in sys.modules
from focus_rollouts.run import Run
from focus_rollouts import Episode as Same, pack
assert Same is Episode"""
        pathlib.Path("score.py").write_text(FILE.format(imports=imports))
        self.enterContext(unittest.mock.patch.dict(os.environ, PYTHONPATH=str(runs.REPOSITORY / "python")))
        python = {"interpreter": sys.executable, "workers": 1}
        run = play(JOB, env=Counter, reward={"path": "score.py", "args": {"bonus": 0}}, python=python)
        self.assertEqual([e.reward for e in run.episodes()], [2, 2])

    def test_a_typed_script_from_tasks_to_the_worst_rollout(self):
        def search(query: str) -> str:
            """Searches the notes."""
            return "8"

        def correct(episode: Episode) -> float:
            return float(episode.answer == episode.row["answer"])

        rows = [{"prompt": "3 5\n8", "answer": "3+5", "level": 1}]
        context = [Segments(256), Summarize(trigger=PromptTokens(512))]
        run = play(tasks=rows, tools=[search], reward=correct, policy="tinylm", context=context)
        frame = run.to_pandas(by="rollout")
        self.assertLessEqual({"prompt", "answer", "reward", "stop_reason", "folds", "level"}, set(frame.columns))
        self.assertEqual(list(frame["reward/correct"]), list(map(correct, run.episodes())))
        worst = min(run.episodes(), key=lambda e: e.reward or 0)
        self.assertEqual((worst.reward, worst.row), (frame["reward"].min(), rows[0]))
        self.assertRegex(run.view(wait=False), r"^http://(127\.0\.0\.1|localhost):\d+/")
        _commands.end_viewer(run.path.resolve())

    def test_a_job_without_an_environment_has_none(self):
        for reward in (lambda episode: episode.env is None, lambda episode: not operator.attrgetter("env")(episode)):
            self.assertEqual([e.reward for e in play(JOB, reward=reward).episodes()], [1, 1])

    def test_the_tokens_of_questions_count(self):
        seen, credited = [], []

        def keep(episode: Episode):
            seen.append(episode)
            return 1

        def credit(rollouts):
            credited[:] = rollouts
            return [1, -1]

        async def compact(c):
            question = [{"role": "user", "content": "Add."}]
            if c.turn == 0:
                await c.ask(question, tools=True)
                await c.ask(question, 3)
            else:
                await c.ask(question, 5, train=False)

        with Job(JOB, env=Counter, context=compact, reward=keep, credit=credit, out="run") as job:
            metrics = job.play([ROW]).metrics
        agent = CALL_TOKENS + 2
        for episodes in (seen, credited, list(Run("run").episodes())):
            self.assertEqual(
                [(e.tokens, e.question_tokens) for e in episodes], [(2 * agent + 8, [[agent, 3], [5]])] * 2
            )
            self.assertEqual([t.delegated for t in episodes[0].turns if t.kind == "task"], [True, False, False])
        lengths = [metrics["length/mean"], *Run("run").to_pandas(by="rollout")["tokens"]]
        self.assertEqual(lengths, [2 * agent + 3] * 3)

    def test_credits_for_one_agent_refuse_sub_agents(self):
        messages = [{"role": "assistant", "content": "2"}] * 2
        for name in ("igpo", "sdpo"):
            advantages = runpy.run_path(str(runs.REPOSITORY / f"examples/methods/{name}.py"))["advantages"]
            for turns in ([Turn(delegated=True), Turn()], [Turn()]):  # a credit lacks the turn of an untrained one
                with self.assertRaisesRegex(ValueError, "replies of one agent"):
                    asyncio.run(advantages([Rollout(turns=turns, messages=messages)]))

    def test_a_frame_keeps_the_values_of_tasks(self):
        tasks = [ROW | {"n": 2**53 + 1, "row/answer": "own", "odd": "\ud800", "map": {1: 1}}, ROW | {"answer": "3"}]
        run = play(JOB, tasks=tasks, search={"size": 1}, reward=lambda episode: 1)
        frame = run.to_pandas(by="rollout").set_index("row/row/answer")
        self.assertEqual(frame["n"].to_dict(), {"2": 2**53 + 1, "3": None})
        self.assertEqual(list(frame.loc["2", ["row/answer", "odd", "map"]]), ["own", "\ud800", {"1": 1}])

    def test_a_frame_shows_the_errors_of_users_code(self):
        class Desk:
            def reset(self, bug):
                self.bug = bug
                assert bug != "reset", "no desk"

            def step(self, reply: str) -> tuple[str, float, bool]:
                assert self.bug != "step", "no price"
                return "Next.", 0.0, self.bug != "get_reward"

            def get_reward(self):
                assert self.bug != "get_reward", "no total"
                return 1.0

        def score(response, bug):
            assert bug != "reward", "no score"
            return 1.0

        tasks = [
            ROW | {"id": bug, "bug": bug, "mistakes": 7} for bug in ("none", "reset", "step", "get_reward", "reward")
        ]
        keys = {"search": {"size": 1}, "agent": {"max_steps": 1, "max_tokens": 8, "final_answer": False}}
        keys["warnings"] = {"env-reward-unused": "ignore"}
        keys |= {"env": {"path": Desk, "on_error": "skip"}, "reward": {"path": score, "on_error": "skip"}}
        run = play(JOB, tasks=tasks, run={"concurrency": 1, "give_up_after": -1}, **keys)
        frame = run.to_pandas(by="rollout").fillna({"error": "", "error_detail": ""}).set_index("task_id")
        self.assertEqual(frame.index[-1], "reset")
        self.assertEqual(list(frame.loc["none", ["error", "error_detail", "mistakes"]]), ["", "", 7])
        self.assertIn("rollout/mistakes", frame.columns)
        for task, message in {
            "reset": "no desk",
            "step": "no price",
            "get_reward": "no total",
            "reward": "no score",
        }.items():
            self.assertIn(message, frame.loc[task, "error_detail"])
        self.assertEqual(set(frame["error"]) - {""}, set(run.manifest()["counts"]["failures"]))

    def test_a_prompt_that_looks_like_a_path_gets_advice(self):
        for start in (play, lambda *job, **keys: Job(*job, **keys).batch(1)):
            with self.assertRaisesRegex(JobError, re.escape('write tasks=[{"prompt": "hello"}]')):
                start(JOB, tasks=["hello"], reward="exact")

    def test_a_pattern_gets_the_environment(self):
        def won(episode: Episode | None):
            match episode:
                case Episode(env=Counter(count=2)):
                    return 1
            return 0

        self.assertEqual([e.reward for e in play(JOB, env=Counter, reward=won).episodes()], [1, 1])

    def test_a_stored_end_has_its_estimate(self):
        run = play(JOB, env=Counter, reward=lambda episode: 1, value=lambda nodes: [0.25] * len(nodes))
        self.assertEqual([e.turns[-1].node.value for e in run.episodes()], [0.25] * 2)

    def test_refusals_say_what_to_write(self):
        def plain(episode: Episode):
            return 1

        def with_column(episode: Episode, level):
            return 1

        def unfit(response: Episode | str):
            return 1

        for reward, advice in [
            (unfit, "write `Episode`"),
            (lambda messages: 1, "`episode: Episode`"),
            (lambda trajectory: 1, "`episode: Episode`"),
            (lambda env: 1, "`episode: Episode`"),
            (with_column, "nothing fills level. Read a column from episode.row"),
            ({"path": plain, "text": "reply"}, "remove the key"),
            ({"path": plain, "convention": "trl"}, "remove `convention`"),
        ]:
            with self.subTest(advice), self.assertRaisesRegex(JobError, advice):
                play(JOB, env=Counter, reward=reward)


class Stored(unittest.TestCase):
    def test_the_runs_of_each_release(self):
        self.enterContext(warnings.catch_warnings(action="ignore"))
        found = [Run(file.parent) for file in (runs.REPOSITORY / "cmd/testdata/released").rglob("manifest.json")]
        self.assertGreater(len(found), 10)
        for run in (run for run in found if run.manifest()["shards"]):
            with self.subTest(run.path):
                rows = [row for row in run.rows() if row["kind"] != "value-probe"]
                episodes = list(run.episodes())
                self.assertEqual([e.rollout_id for e in episodes], [r["rollout_id"] for r in rows if r["is_last_row"]])
                turns = [turn for row in rows for turn in json.loads(row["info"])["turns"]]
                self.assertEqual(sum(e.tokens for e in episodes), sum(turn["n"] for turn in turns))
                infos = [json.loads(row["info"]) for row in rows]
                trained = [turn for info in infos if info.get("invalid") != "untrained" for turn in info["turns"]]
                self.assertEqual(run.to_pandas(by="rollout")["tokens"].sum(), sum(turn["n"] for turn in trained))
                self.assertTrue(all(e.prompt for e in episodes))
                # Releases before 0.6.0 stored no outline.
                outlined = any("outline" in info.get("volatile", {}) for info in infos)
                self.assertEqual({e.partial for e in episodes}, {not outlined})

    def test_rows_without_an_outline_give_the_same_conversation(self):
        def without_outline(batch):
            infos = [info.replace('"outline":', '"other":') for info in batch["info"].to_pylist()]
            return batch.set_column(batch.schema.get_field_index("info"), "info", pa.array(infos))

        def kept(e):
            turns = [(t.calls, t.observation, t.logprobs) for t in e.turns[:-1]]
            return e.prompt, e.answer, e.notes, e.folds, e.tokens, turns

        run = Run(runs.folded())
        self.assertTrue(any(e.notes and e.calls for e in run.episodes()))
        earlier = episodes_of(map(without_outline, run.batches()))
        self.assertEqual(list(map(kept, earlier)), list(map(kept, run.episodes())))
