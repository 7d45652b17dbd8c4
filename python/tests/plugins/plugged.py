"""What the tests of the plug-ins share: a job, tasks, a server, and a way to import a trainer without a cluster."""

import contextlib
import gc
import importlib.abc
import importlib.machinery
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
import warnings
from unittest import mock

import numpy
import runs
from focus_rollouts import Batch, Job, JobError, Run, info, trainable, weighted
from focus_rollouts.plugins import _metrics, _samples

MODEL = str(runs.REPOSITORY / "policy/tinylm/model")
FOLDS = [
    f"env={{path: {pathlib.Path(__file__).with_name('talk.py')}, on_error: skip}}",
    "reward=[]",
    "run.retries=-1",
    "context={kind: summarize, max_prompt_tokens: 64, max_interactions: 1, max_reply_tokens: 8, instruction: Take notes., include_folded_guidance: false}",
]
IN_PLACE = [
    *FOLDS[:3],
    "context=[{kind: segments, tokens: 8}, {kind: summarize, max_interactions: 1, max_reply_tokens: 8, instruction: Take notes., include_folded_guidance: false}]",
    "context.1.in_place=true",
    "context.1.trigger={kind: turns, every: 2}",
]
OWN_MANAGER = [
    *FOLDS[:3],
    f"context=[{{kind: segments, tokens: 6}}, {{path: {pathlib.Path(__file__).with_name('noting.py')}}}]",
]
JOB = {
    "name": "plugged",
    "seed": 1,
    "reward": {"path": "reward.py", "on_error": "skip"},
    "search": {"kind": "group", "size": 7},
    "python": {"workers": 1},  # by default, each job would start one Python for each core
    "warnings": {"key-unused": "ignore"},  # each trainer replaces search.size
}
TREE = "search={kind: tree-grpo}"
BY_TOKEN = f"credit={pathlib.Path(__file__).with_name('by_token.py')}"
TASKS = [
    {"prompt": [{"role": "user", "content": f"Tell me about the number {n}."}], "data_source": "numbers"}
    for n in range(4)
]
BROKEN = {"prompt": [{"role": "user", "content": "Say anything."}], "data_source": "broken"}
REWARD = """
import zlib

def compute_score(data_source, solution_str):
    number = zlib.crc32(solution_str.encode())
    if data_source == "broken" or number % 9 == 0:
        raise ValueError("this reply breaks the reward")
    return {"score": number % 5 / 4, "acc": number % 5 > 2}
"""
STATE_REWARD = """
def state(completions, trainer_state, log_metric, **more):
    for name in ("global_step", "max_steps", "epoch"):
        log_metric(name, getattr(trainer_state, name))
    return list(range(len(completions)))
"""
# One player wins what the other loses, so all rollouts have the same reward.
GAME = """
import asyncio, json, urllib.request, zlib

def move(url, key, agent, messages):
    request = urllib.request.Request(url + "/chat/completions", json.dumps({"messages": messages}).encode(), {"Authorization": "Bearer " + key, "X-Focus-Agent": agent})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
        return json.load(answer)["choices"][0]["message"]["content"] or ""

async def play(messages, base_url, api_key):
    moves = [await asyncio.to_thread(move, base_url, api_key, agent, messages) for agent in "xo"]
    won = zlib.crc32("".join(moves).encode()) % 5 / 4
    return {"agents": {"x": won, "o": 1 - won}}
"""
WALK = """
class Walk:
    def reset(self):
        self.room = 0

    def step(self, reply):
        self.room += 1
        return f"Room {self.room} is empty.", sum(reply.encode()) % 5, self.room == 22
"""


class PluginTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Each training collects garbage, which is slow if it visits all objects of the imported packages.
        gc.freeze()
        cls.addClassCleanup(gc.unfreeze)

    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.job = self.dir / "job.yaml"
        self.job.write_text(json.dumps(JOB))
        (self.dir / "reward.py").write_text(REWARD)

    def game(self):
        """Returns the settings of a job whose two agents have their own scores."""
        (self.dir / "game.py").write_text(GAME)
        return [f"player={{kind: program, path: {self.dir / 'game.py'}}}", "reward=[]"]

    def rewriting(self):
        """Returns a model with Qwen3's template, and the settings of a job of many turns. Each turn becomes a row."""
        from trl.chat_template_utils import qwen3_chat_template

        (self.dir / "walk.py").write_text(WALK)
        model = shutil.copytree(MODEL, self.dir / "qwen3")
        (model / "chat_template.jinja").write_text("{% set enable_thinking = false %}" + qwen3_chat_template)
        return str(model), [
            f"env={self.dir / 'walk.py'}",
            "reward=[]",
            "agent={max_steps: 30, max_tokens: 3}",
        ]

    @contextlib.contextmanager
    def assert_cost_told(self, times):
        """Reads the stderr of this process, which the program inherits."""
        with open(self.dir / "stderr", "w") as file, os.fdopen(os.dup(2), "w") as usual:
            os.dup2(file.fileno(), 2)
            try:
                yield
            finally:
                os.dup2(usual.fileno(), 2)
        printed = (self.dir / "stderr").read_text()
        self.assertEqual(
            len(re.findall(r"\d+ tokens, [\d.]+ times .*packing.*help rows-repeat", printed)), times, printed
        )

    def assert_names_replaced(self, start, size, temperature, length):
        """The trainer of `start(keys)` must have groups of 4, the temperature 0.9 and replies of 12 tokens.

        size, temperature, length: the names of those settings.
        """
        with warnings.catch_warnings(record=True, action="always") as caught:
            start(["warnings={key-replaced: show}", "sampling={temperature: 0.3, top_p: 1}", "agent.max_tokens=20"])
        told = " ".join(str(one.message) for one in caught if "replaces keys" in str(one.message))
        self.assertCountEqual(
            re.findall(r"(\S+) is (\S+) in the job, and the trainer uses (\S+) \(set (\S+)\)", told),
            [
                ("search.size", "7", "4", size),
                ("sampling.temperature", "0.3", "0.9", temperature),
                ("agent.max_tokens", "20", "12", length),
            ],
        )
        with self.assertRaisesRegex(JobError, r"sampling.temperature is 0.3.*\[key-replaced\]"):
            start(["sampling.temperature=0.3"])
        start(["warnings.key-unused=error", "search.size=4", "sampling.temperature=0.9", "agent.max_tokens=8"])

    def assert_only_its_default_passes(self, start, default, changed, release, name):
        """`start(value)` must make a trainer whose release has a setting `name` that the plug-in does not know."""
        with warnings.catch_warnings(record=True, action="always") as caught:
            start(default)
        [told] = [str(one.message) for one in caught if "[setting-unknown]" in str(one.message)]
        self.assertRegex(told, f"settings of {release}, .*defaults: {re.escape(name)}\\. ")
        for value in changed:
            with self.subTest(value), self.assertRaisesRegex(ValueError, f"does not know {re.escape(name)}:"):
                start(value)

    def watch(self):
        """Gives the job a reward that logs trainer_state. Returns a list that gets the metrics of each batch.

        They are those that the log must have: on this clock, a plug-in takes a second for the views and one for each group.
        """
        (self.dir / "reward.py").write_text(STATE_REWARD)
        metrics, play = [], Job.play

        def watched(*args, **more):
            batch = play(*args, **more)
            # What bounds a batch depends on the machine. Here each batch has a bound of its own.
            batch.metrics = {name: value for name, value in batch.metrics.items() if not name.startswith("bounded_by/")}
            batch.metrics[f"bounded_by/part_{len(metrics)}"] = 0.75
            batch.metrics |= {"seconds/planted": 3.0 + len(metrics), "seconds/hand_over": 0.5}
            metrics.append(batch.metrics | {"seconds/hand_over": 0.5 + 1 + len(batch)})
            return batch

        def taking_a_second(function):
            def slow(*args):
                clock.perf_counter.return_value += 1
                return function(*args)

            return slow

        clock = self.enterContext(mock.patch.object(_metrics, "time"))
        clock.perf_counter.return_value = 0
        self.enterContext(mock.patch.object(Batch, "__iter__", taking_a_second(Batch.__iter__)))
        self.enterContext(mock.patch.object(_samples, "_rollouts", taking_a_second(_samples._rollouts)))
        self.enterContext(mock.patch.object(Job, "play", watched))
        return metrics

    def states(self, name="train-1"):
        """Returns the steps, the numbers of steps and the epochs that this reward has seen."""
        seen = [info(row)["rewards"][0]["extra"] for row in self.rows(name)]
        return sorted({(one["global_step"], one["max_steps"], one["epoch"]) for one in seen})

    def assert_logged(self, metrics, logged, prefix="focus/"):
        self.assertIn("rewards/state/global_step", metrics)  # from log_metric
        for name, value in metrics.items():
            self.assertAlmostEqual(logged[prefix + name], value, msg=name)

    def serve(self, *flags):
        """Starts the embedded model as a vLLM server, and returns its host and port."""
        command = [
            os.environ["FOCUS"],
            "serve",
            "--addr=127.0.0.1:0",
            "--logprobs-mode=processed",
            f"--name={MODEL}",
            *flags,
        ]
        server = self.enterContext(
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        )
        self.addCleanup(server.terminate)
        return next(found[0] for line in server.stdout if (found := re.search(r"127\.0\.0\.1:\d+", line)))

    def worker(self):
        """Starts a worker, and returns its process and the address at which it waits for a job."""
        self.enterContext(mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        worker = self.enterContext(
            subprocess.Popen(
                [
                    os.environ["FOCUS"],
                    "work",
                    f"nats://{address}",
                    "--dir",
                    self.dir / "worker",
                    "--set=python.workers=1",
                ]
            )
        )
        self.addCleanup(worker.kill)
        return worker, address

    def rows(self, name="train-1"):
        return list(Run(self.dir / "focus" / name, verify=True).rows())

    def assert_played(self, rows, versions, temperature, rollouts=None):
        self.assertEqual({int(v) for row in rows for v in row["span_version"] if v}, versions)
        self.assertEqual({round(row["temperature"], 3) for row in rows}, {temperature})
        if rollouts:
            self.assertEqual(len({row["rollout_id"] for row in rows}), rollouts)

    def assert_tree_with_folds(self, rows):
        useful = [row for row in rows if trainable(row) and any(weighted(row))]
        self.assertTrue(any(max(row["weights"]) > 1 for row in useful), "no token is shared")
        self.assertTrue(any("fold" in row["span_tag"] for row in useful), "nothing was folded")

    def assert_folded_in_place(self, rows):
        """One sequence must have a gradient from task tokens and from the tokens of accepted notes."""
        folded = [row for row in rows if trainable(row) and info(row)["turns"][-1].get("fold", {}).get("accepted")]
        tags = [{tag for tag, at in zip(row["span_tag"], row["span_start"]) if weighted(row)[at]} for row in folded]
        self.assertIn({"task", "fold"}, tags)

    def assert_own_manager(self, rows):
        """The rows of noting.py must train its notes in place and both parts of the first reply, but not the draft."""
        self.assert_folded_in_place(rows)
        drafts = [row for row in rows if row["kind"] == "fold"]
        self.assertIn("untrained", [info(row).get("invalid") for row in drafts])
        self.assertFalse(any(trainable(row) or row["is_last_row"] for row in drafts))
        useful = [row for row in rows if trainable(row) and any(weighted(row))]
        trimmed = [
            row["token_ids"][: row["prompt_len"]] + row["token_ids"][-2:]
            for row in useful
            if not any(row["span_context_version"])
        ]
        self.assertTrue(
            any(row["token_ids"][: row["prompt_len"]] in trimmed for row in useful),
            "no reply goes on from its last two ids",
        )

    def assert_by_token(self, rows, groups=1):
        """The rows must have the advantages of by_token.py."""
        replies = [weighted(row)[row["prompt_len"] :] for row in rows if trainable(row)]
        self.assertGreater(max(map(len, replies)), 1)
        self.assertEqual(replies, [[groups - i / 8 for i in range(len(reply))] for reply in replies])

    def assert_trained(self, rows, got):
        """got has, for each row of the trainer, its token ids and the mask and advantages of its response."""

        def entry(ids, mask, advantages):
            return [int(i) for i in ids], [int(m) for m in mask], numpy.float32(advantages).tolist()

        want = [
            entry(row["token_ids"], row["loss_mask"][row["prompt_len"] :], weighted(row)[row["prompt_len"] :])
            for row in rows
            if trainable(row)
        ]
        self.assertTrue(any(any(advantages) for *_, advantages in want), "all advantages are 0")
        self.assertCountEqual([entry(*one) for one in got if any(one[1])], want)


def by_rollout(rows):
    """Returns the reward, the number of sampled tokens and the advantage of each scored rollout, for each group without folds."""
    groups = {}
    for row in filter(trainable, rows):
        groups.setdefault(row["group_id"], []).append(
            (row["reward"], sum(row["sampled_mask"]), weighted(row)[row["prompt_len"]])
        )
    return list(groups.values())


def mean_reward(rows):
    return numpy.mean([row["reward"] for row in rows if row["is_last_row"] and row["reward"] is not None])


class _Absent(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    def __init__(self, names):
        self.names = tuple(f"{name}." for name in names)

    def find_spec(self, name, *_):
        return (
            importlib.machinery.ModuleSpec(name, self, is_package=True) if f"{name}.".startswith(self.names) else None
        )

    def create_module(self, spec):
        ray = {
            "remote": lambda one=None, **_: one or (lambda later: later),
            "get": lambda value: value,
            "is_initialized": lambda: False,
        }
        return mock.MagicMock(name=spec.name, __version__="99", **ray)

    def exec_module(self, module):
        pass


@contextlib.contextmanager
def without(*names):
    """Lets the trainers of FOCUS_TRAINERS be imported, with mocks for these packages. Ray's actors become plain classes."""
    absent = _Absent(names)
    sys.path += [folder for folder in os.environ["FOCUS_TRAINERS"].split(os.pathsep) if folder not in sys.path]
    with mock.patch("sys.meta_path", [absent, *sys.meta_path]), warnings.catch_warnings(action="ignore"):
        yield
    for name in list(filter(absent.find_spec, sys.modules)):
        del sys.modules[name]
