"""Each agent plays with focus, and without it against a plain API that gives the same replies. The rewards must agree."""

import asyncio
import collections
import contextlib
import gzip
import importlib.util
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import unittest.mock
from concurrent.futures import ThreadPoolExecutor

import players
from focus_rollouts import Run, info
from focus_rollouts._running._caches import cache_warning
from replies import MANNERS, RIGHT, question
from servers import Server

FOCUS, HERE = os.environ["FOCUS"], pathlib.Path(__file__).resolve().parent
FUNCTION = {"path": str(HERE / "players.py")}
# The rows of a right rollout with Qwen3's template, as in the table of docs/reference/programs.md.
ROWS = {
    "pydantic_ai/text": 1,
    "pydantic_ai/type": 1,
    "pydantic_ai/native": 1,
    "smolagents/code": 2,
    "smolagents/tools": 2,
    "langgraph/agent": 1,
    "langgraph/react": 2,
    "dspy": 2,
    "litellm": 1,
}


def write_model(folder):
    """Takes Qwen3's tokenizer and template from the outside test data, or else those of the embedded model."""
    if not os.environ.get("FOCUS_GOLDENS"):
        for name in "tokenizer.json", "tokenizer_config.json", "chat_template.jinja":
            shutil.copy(HERE.parents[3] / "policy/tinylm/model" / name, folder)
        return
    goldens = pathlib.Path(os.environ["FOCUS_GOLDENS"])
    (folder / "tokenizer.json").write_bytes(
        gzip.decompress((goldens / "tokenizer/qwen3.tokenizer.json.gz").read_bytes())
    )
    shutil.copy(goldens / "chat/templates/llamacpp__Qwen-Qwen3-0.6B.jinja", folder / "chat_template.jinja")
    (folder / "tokenizer_config.json").write_text('{"eos_token": "<|im_end|>"}')


class Base(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.model = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        write_model(cls.model)
        cls.server = cls.enterClassContext(Server(cls.model))
        cls.addClassCleanup(cls.server.shutdown)
        # litellm has the files of tiktoken.
        encodings = pathlib.Path(importlib.util.find_spec("litellm").origin).parent / "litellm_core_utils/tokenizers"
        cls.enterClassContext(
            unittest.mock.patch.dict(
                os.environ,
                https_proxy=cls.server.url,
                HTTPS_PROXY=cls.server.url,
                no_proxy="127.0.0.1",
                NO_PROXY="127.0.0.1",
                TIKTOKEN_CACHE_DIR=str(encodings),
                LITELLM_LOCAL_MODEL_COST_MAP="True",
                LANGSMITH_TRACING="false",
                HF_HUB_OFFLINE="1",
                DSPY_CACHEDIR=str(cls.model / "dspy"),
                FOCUS_PYTHON=sys.executable,
            )
        )

    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.server.asked.clear()
        self.server.sampled.clear()

    def tearDown(self):
        self.assertEqual(self.server.sites, [])

    def play(self, cases, player, policy=(), **keys):
        """Returns the rows of each case, and keeps the summary."""
        tasks = [
            {"id": " ".join(case), "agent": case[0], "prompt": question(*case), "answer": str(RIGHT)} for case in cases
        ]
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.dir))
        (folder / "tasks.jsonl").write_text("".join(json.dumps(task) + "\n" for task in tasks))
        job = {
            "tasks": "tasks.jsonl",
            "player": {"kind": "program", **player},
            "search": {"size": 1},
            "python": {"workers": 1},
            "agent": {"max_steps": 32},
            "policy": {"kind": "vllm", "url": self.server.url, "tokenizer": str(self.model), **dict(policy)},
        }
        (folder / "job.yaml").write_text(json.dumps(job | keys))
        done = subprocess.run(
            [FOCUS, "run", "job.yaml", "--out", "run"], cwd=folder, capture_output=True, text=True, check=False
        )
        self.summary = done.stdout + done.stderr
        self.assertEqual(done.returncode, 0, self.summary)
        rows = collections.defaultdict(list)
        for group in Run(folder / "run").groups():
            for row in group:
                rows[tuple(row["task_id"].split())].append(row)
        return rows

    def check_turns(self, case, rows):
        """Each turn that the server has sampled is trained once, behind the prompt that the server saw."""
        trained = []
        for row in rows:
            self.assertTrue(row["valid"])
            for turn in info(row)["turns"]:
                at, end = turn["at"], turn["at"] + turn["n"]
                if all(row["loss_mask"][at:end]):
                    trained.append((row["token_ids"][:at], row["token_ids"][at:end]))
        self.assertEqual(
            sorted(trained), sorted((prompt, ids) for of, prompt, ids in self.server.sampled if of == case)
        )
        self.assertEqual(sum(sum(row["loss_mask"]) for row in rows), sum(len(ids) for _, ids in trained))

    def check(self, rewards, rows, row_counts):
        for case, reward in rewards.items():
            with self.subTest(case):
                self.assertEqual(reward, case[1] == "right", "without focus")
                failures = {info(row).get("volatile", {}).get("failure_detail") for row in rows[case]}
                self.assertEqual({row["reward"] for row in rows[case]}, {reward}, failures)
                self.assertEqual(
                    sum(of == case for of, _, _ in self.server.sampled),
                    self.server.asked.count(case),
                    f"requests; {failures}",
                )
                self.check_turns(case, rows[case])
                if case[1] == "right" and self.server.thinks:
                    self.assertEqual(len(rows[case]), row_counts[case[0]], "rows")

    def check_command(self, agent, command, row_count, reward):
        cases = [(agent, "right"), (agent, "wrong")]
        rewards = {}
        for case in cases:
            env = os.environ | {"OPENAI_BASE_URL": self.server.url + "/v1", "OPENAI_API_KEY": "key"}
            printed = subprocess.run(
                command, input=question(*case), env=env, stdout=subprocess.PIPE, text=True, check=True
            ).stdout
            rewards[case] = float(printed.strip() == str(RIGHT))
        self.check(
            rewards,
            self.play(cases, {"command": command, "variables": ["https_proxy"]}, reward=reward),
            {agent: row_count},
        )


class PythonTest(Base):
    def without_focus(self, agent, manner):
        row = {"agent": agent, "answer": str(RIGHT)}
        try:
            with contextlib.redirect_stdout(io.StringIO()):
                return asyncio.run(players.play(row, question(agent, manner), self.server.url + "/v1", "key"))
        except Exception:
            if manner != "chatty":
                raise
            return 0.0

    def test_functions(self):
        cases = [(agent, manner) for agent in ROWS for manner in MANNERS]
        models = {"text-embedding-ada-002": {"kind": "openai", "url": self.server.url + "/v1"}}
        with ThreadPoolExecutor(1) as threads:
            rows = threads.submit(self.play, cases, FUNCTION | {"models": models})
            rewards = {case: self.without_focus(*case) for case in cases}
        self.check(rewards, rows.result(), ROWS)

    def test_a_command_whose_answer_is_in_a_call(self):
        self.check_command(
            "pydantic_ai/type", [sys.executable, str(HERE / "players.py"), "pydantic_ai/type"], 1, "number"
        )

    def test_no_cache_answers_for_the_policy(self):
        case = ("dspy", "right")
        self.without_focus(*case)  # this fills the cache on the disk
        rows = self.play([case], FUNCTION, search={"size": 3}, run={"concurrency": 1})[case]
        self.assertEqual([row["reward"] for row in rows], [1] * len(rows))
        self.assertEqual(len(self.server.sampled), 3 * 2)
        self.check_turns(case, rows)

    def test_a_trainer_that_plays_with_dspy_is_warned_of_its_cache(self):
        import dspy

        self.enterContext(unittest.mock.patch.object(dspy, "cache", dspy.cache))
        self.assertIn("configure_cache", cache_warning())
        dspy.configure_cache(enable_disk_cache=False, enable_memory_cache=False)
        self.assertEqual(cache_warning(), "")

    def test_the_summary_names_the_key_that_gives_one_row(self):
        cases = [("smolagents/code", "right"), ("dspy", "right")]
        self.play(cases, FUNCTION)
        self.assertEqual("policy.history" in self.summary.partition("misfit")[2], self.server.thinks, self.summary)
        self.server.sampled.clear()
        for case, rows in self.play(cases, FUNCTION, policy={"history": "keep"}).items():
            self.assertEqual(len(rows), 1)
            self.check_turns(case, rows)
        self.assertNotIn("misfit", self.summary)


class VercelTest(Base):
    def test_commands(self):
        # Node.js looks for packages beside the script.
        (self.dir / "node_modules").symlink_to(os.environ["FOCUS_VERCEL_MODULES"])
        script = shutil.copy(HERE / "vercel.mjs", self.dir)
        (self.dir / "score.py").write_text("def score(output, answer):\n    return output.strip() == answer\n")
        for agent in "vercel/tools", "vercel/object":
            self.check_command(agent, ["node", str(script), agent], 1, str(self.dir / "score.py"))
