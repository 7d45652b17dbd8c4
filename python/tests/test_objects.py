"""Jobs with Python objects. The same job with files is the oracle."""

import asyncio
import concurrent.futures
import contextlib
import functools
import gc
import io
import itertools
import json
import os
import pathlib
import pickle
import random
import runpy
import signal
import subprocess
import sys
import tempfile
import threading
import types
import unittest
import unittest.mock
import warnings

import numpy as np
import runs
import yaml
from focus_rollouts import AsyncJob, Job, JobError
from focus_rollouts._running import _caller

METHODS = runs.REPOSITORY / "examples/methods"
TESTDATA = runs.REPOSITORY / "env/python/testdata"
ROWS = [{"prompt": "3 5\n8", "answer": "1"}, {"prompt": "9 2\n7", "answer": "2"}]
CALL = '<tool_call>\n{"name": "look", "arguments": {"word": "%s"}}\n</tool_call>'


def values(batch):
    return sorted(
        repr([list(row["token_ids"]), row["reward"], list(row["advantages"]), row["stop_reason"]])
        for row in batch.rows()
    )


def rewards(batch):
    return [row["reward"] for row in batch.rows()]


def tool_results(completions):
    return [sum(int(m["content"]) for m in messages if m["role"] == "tool") for messages in completions]


def cell(text):
    """Returns what a text defines that has no file, as on standard input."""
    defined = {"__name__": "__main__"}
    exec(compile(text, "<stdin>", "exec"), defined)  # noqa: S102
    return defined


def run_script(text, typed=""):
    """Runs a script in a process group of its own."""
    variables = os.environ | {"PYTHONPATH": str(runs.REPOSITORY / "python")}
    return subprocess.run(
        [sys.executable, "-c", text],
        input=typed,
        capture_output=True,
        text=True,
        check=False,
        env=variables,
        start_new_session=True,
    )


class ObjectTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.dir))
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))

    def job(self, **keys):
        return self.enterContext(
            Job(
                {
                    "policy": "tinylm",
                    "search": {"size": 2},
                    "agent": {"max_tokens": 4},
                    "warnings": {"reply-cut": "ignore"},
                },
                **keys,
            )
        )

    def scripted(self, *replies, **keys):
        pathlib.Path("script.yaml").write_text(json.dumps([{"prompt": "", "turns": [[reply] for reply in replies]}]))
        return self.job(policy={"kind": "scripted", "path": "script.yaml"}, agent={}, **keys)

    def with_tools(self, **keys):
        return self.scripted(CALL % "ab", CALL % "cde", "Done.", **{"reward": tool_results} | keys)


class SameAsFilesTest(ObjectTest):
    def test_the_methods_of_the_gallery(self):
        cases = [
            ("rival_notes", "search", "search"),
            ("gigpo", "credit", "advantages"),
            ("step_beam", "search", "search"),
        ]
        for name, section, function in cases:
            with self.subTest(name):
                keys = yaml.safe_load((METHODS / f"{name}.yaml").read_text())
                objects = {
                    f"{section}.kind": "python",
                    f"{section}.path": cell((METHODS / f"{name}.py").read_text())[function],
                }
                if "value" in keys:
                    objects["value"] = runpy.run_path(METHODS / keys["value"])["value"]
                got, want = [], []
                for found, settings in ((got, objects), (want, {"python.workers": 1})):
                    with Job(METHODS / f"{name}.yaml", out="run", replace=True, set=settings) as job:
                        found += values(job.batch(keys["tasks"]["count"]))
                self.assertEqual(got, want)

    def test_a_manager_with_a_trigger_beside_it_and_a_helper_that_reads_the_open_reply(self):
        source = (
            "from focus_rollouts.context import PromptTokens\ntrigger = PromptTokens(%d)\nreads_open_reply = True\n"
            "def tail(c):\n    return c.open_ids[-1:]\n"
            "def compact(c):\n    return [*c.messages, {'role': 'assistant', 'ids': tail(c)}] if tail(c) and not c.folds else None\n"
        )
        for tokens, rows in ((1, 4), (900, 2)):
            pathlib.Path("mine.py").write_text(source % tokens)
            keys = {"reward": lambda response: len(response), "python": {"workers": 1}}
            got, want = (
                self.job(context=[{"kind": "segments", "tokens": 2}, one], **keys).play(ROWS[:1])
                for one in (cell(source % tokens)["compact"], "mine.py")
            )
            self.assertEqual(values(got), values(want))
            self.assertEqual(len(values(got)), rows)

    def test_a_reward_gets_the_arguments_that_it_gets_in_a_file(self):
        sources = [
            "def f(completions, **more):\n    return [len(repr(c)) for c in completions]",
            "def text(c):\n    return c[0]['content']\ndef f(completions: list[list]):\n    return [len(text(c)) for c in completions]",
            "def f(completion: list, answer):\n    return len(completion[-1].get('content')) + int(answer)",
            "def f(completion, answer):\n    return len(completion) + {'message': {'content': 1}}['message']['content']",
            "def f(completions, **more):\n    return [sum(ids) for ids in more['completion_ids']]",
            "def f(data_source, solution_str, ground_truth, extra_info=None):\n    return len(solution_str) + int(ground_truth)",
            "async def f(args, sample):\n    return sample.response_length + int(sample.label)",
            "class f:\n    def __call__(self, response):\n        return len(response)",
            "def loud(g):\n    return lambda *a, **k: g(*a, **k)\n@loud\ndef f(response):\n    return len(response)",
            "from judge_client import ask\ndef f(completions):\n    return [len(repr(c)) + ask() for c in completions]",
            "import random, numpy.random\ndef f(response):\n    return random.random() + numpy.random.rand()",
        ]
        pathlib.Path("judge_client.py").write_text("def ask():\n    return {'content': 1}['content']")
        self.enterContext(unittest.mock.patch("sys.path", [str(self.dir), *sys.path]))
        for i, source in enumerate(sources):
            pathlib.Path(f"r{i}.py").write_text(source)
        files = [{"path": f"r{i}.py", "name": "f", "as": f"r{i}"} for i in range(len(sources))]
        objects = [{"path": cell(source)["f"], "as": f"r{i}"} for i, source in enumerate(sources)]
        got, want = (self.job(reward=reward, python={"workers": 1}).play(ROWS) for reward in (objects, files))
        self.assertNotIn(None, rewards(want))
        self.assertEqual(values(got), values(want))

    def test_a_missing_package_in_a_cell_is_no_mistake_of_the_model(self):
        job = self.with_tools(tools=[cell("def look(word: str):\n    import no_such_package\n")["look"]])
        with self.assertRaisesRegex(JobError, "no_such_package"):
            job.play(ROWS)

    def test_branches_do_not_share_what_an_object_keeps_outside(self):
        totals = []

        class Sums:
            tools = ("look",)

            def reset(self):
                self.at = len(totals)
                totals.append(0)

            def look(self, word: str):
                totals[self.at] += len(word)
                return totals[self.at]

        async def search(t):
            ((first,),) = await t.expand([t.root], steps=1)
            await asyncio.gather(*(asyncio.wait_for(t.expand([first]), 600) for _ in range(3)))

        self.assertEqual(rewards(self.with_tools(env=Sums, search=search).play(ROWS[:1])), [2 + 5] * 3)


class InTheCallerTest(ObjectTest):
    def test_a_reward_sees_the_variables_and_leaves_the_process_alone(self):
        def score(response):
            print("scored")
            random.random()
            np.random.rand()
            return bonus

        def state():
            return (
                random.getstate(),
                pickle.dumps(np.random.get_state()),
                signal.getsignal(signal.SIGINT),
                list(sys.meta_path),
                list(sys.path),
                os.stat,
            )

        before = state()
        bonus = 1
        with contextlib.redirect_stdout(io.StringIO()) as printed, self.job(reward=score) as job:
            self.assertEqual(rewards(job.play(ROWS)), [1] * 4)
            self.assertTrue(state()[:3] == before[:3])
            bonus = 2
            self.assertEqual(rewards(job.play(ROWS)), [2] * 4)
        self.assertEqual(printed.getvalue(), "scored\n" * 8)
        self.assertTrue(state() == before)

    def test_the_random_numbers_of_a_rollout_go_on_from_call_to_call(self):
        class Dice:
            def reset(self, seed):
                self.own = np.random.RandomState(seed)
                self.moves = 0

            def step(self, reply):
                self.moves += 1
                is_same = self.moves == 1 or np.random.normal() == self.own.normal()
                return "1", float(is_same), self.moves == 4

        self.assertEqual(rewards(self.job(env=Dice, tasks={"count": 1}).batch(1)), [4, 4])

    def test_math_verify_in_a_script_in_a_running_loop_and_with_asyncio(self):
        from math_verify import parse, verify

        def correct(response, answer):
            asyncio.run(asyncio.sleep(0))
            return verify(parse(answer), parse(response))

        job = self.scripted("$\\frac{4}{2}$", reward=correct)

        async def notebook():
            return job.play(ROWS)

        for batch in (job.play(ROWS), asyncio.run(notebook()), asyncio.run(AsyncJob(job).play(ROWS))):
            self.assertEqual(rewards(batch), [0, 0, 1, 1])

    def test_an_alarm_in_another_thread_stops_the_job(self):
        def grade(response):
            with contextlib.suppress(Exception):
                signal.signal(signal.SIGALRM, signal.SIG_DFL)
                return 1
            return 0

        job = self.job(reward=grade)
        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            with _caller.waiting():
                served = threads.submit(job.play, ROWS)
                _caller.wait_for([served])
            self.assertEqual(rewards(served.result()), [1] * 4)
            with self.assertRaisesRegex(JobError, "Wait for the job in the main thread"):
                threads.submit(job.play, ROWS).result()

    def test_another_thread_does_not_seed_the_generator_of_the_main_thread(self):
        main_state = random.Random.getstate(random._inst)
        job = self.job(reward=lambda response: random._inst.getstate() == main_state and random.random())
        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            got = threads.submit(job.play, ROWS).result()
        self.assertEqual(rewards(got), rewards(self.job(reward=lambda response: random.random()).play(ROWS)))

    def test_a_training_and_its_evaluations_share_a_semaphore(self):
        one_at_a_time = asyncio.Semaphore(1)

        async def judge(response):
            async with one_at_a_time:
                return await asyncio.sleep(0.005, 1)

        job = self.job(reward=judge)
        self.assertEqual(rewards(job.play(ROWS)), [1] * 4)
        self.assertEqual(job.evaluate(ROWS)["mean_reward"], 1)
        self.assertEqual(job.evaluate(ROWS, set={"reward": lambda response: 3})["mean_reward"], 3)

    def test_a_step_of_the_trainer_uses_up_no_timeout(self):
        begun, go = concurrent.futures.Future(), asyncio.Event()

        async def judge(response):
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(600):
                    if not begun.done():
                        begun.set_result(None)
                    await go.wait()
                    return await asyncio.sleep(0.001, 1)
            return 0

        job = self.job(tasks=ROWS, reward=judge, max_staleness=1)
        while not begun.done():
            with self.assertRaises(TimeoutError):
                job.batch(2, timeout=0.1)
        go.set()
        now = _caller.time.monotonic
        with unittest.mock.patch("time.monotonic", lambda: now() + 3600):
            self.assertEqual(rewards(job.batch(2)), [1] * 4)
        self.assertIn("python-object", [warning["code"] for warning in job.warnings()])

    def test_functions_are_tools_alone_in_threads_and_beside_a_class(self):
        def look(word: str):
            return len(word) * (1 if threading.current_thread() is threading.main_thread() else 10)

        class Shop:
            def reset(self):
                self.price = 100

        self.assertEqual(rewards(self.with_tools(env=[look]).play(ROWS)), [5] * 4)
        self.assertEqual(rewards(self.with_tools(tools=[look], env={"threads": 4}).play(ROWS)), [50] * 4)
        job = self.with_tools(
            tools=[look], env=Shop, reward=[tool_results, lambda environments: [one.price for one in environments]]
        )
        self.assertEqual(rewards(job.play(ROWS)), [105] * 4)

    def test_a_decorated_function_is_a_tool_or_is_named(self):
        def look(word: str):
            return len(word)

        class Runs:
            def to_spec(self):
                return {"name": "look"}

            async def run(self, given):
                return look(**given.arguments)

        for tool in Runs(), lambda *args, **named: look(*args, **named):
            self.assertEqual(rewards(self.with_tools(tools=[tool]).play(ROWS)), [5] * 4)
        with self.assertRaisesRegex(TypeError, "look is a SimpleNamespace"):
            self.with_tools(tools=[types.SimpleNamespace(name="look")])

    def test_the_script_may_change_its_method_between_batches(self):
        class Schedule:
            step = 1

            def advantages(self, rollouts):
                return [self.step] * len(rollouts)

        credit = Schedule()
        job = self.job(reward=lambda response: 0, credit=credit)
        for credit.step in (2, 3):
            self.assertEqual({max(row["advantages"]) for row in job.play(ROWS).rows()}, {credit.step})

    def test_an_error_that_the_script_is_handling_is_no_cause(self):
        job = self.job(reward={"path": lambda response: 1 / 0, "on_error": "zero"})
        try:
            raise MemoryError
        except MemoryError:
            self.assertEqual(rewards(job.play(ROWS[:1])), [0, 0])

    def test_a_debugger_reads_the_input_of_the_script(self):
        script = "from focus_rollouts import Job\ndef score(response):\n    breakpoint()\n    return 1\nJob(policy='tinylm', reward=score, agent={'max_tokens': 2}).play([{'prompt': '1'}])"
        done = run_script(script, "p 6 * 7\nq\n")
        self.assertIn("(Pdb) 42", done.stdout)
        self.assertEqual(done.returncode, 1, "q must end the script, and not become an error of the reward")


class InterruptTest(ObjectTest):
    def test_ctrl_c_in_any_object_changes_no_row_even_if_it_is_caught(self):
        def played(victim):
            counts = {}
            opened = set()

            def spoilt(place):
                """Presses Ctrl-C in three calls in a row, which is more than a crash may cost."""
                try:
                    if started and place == victim and 1 <= next(counts.setdefault(place, itertools.count())) <= 3:
                        signal.raise_signal(signal.SIGINT)
                except KeyboardInterrupt:
                    return 1000
                return 0

            class Game:
                def reset(self):
                    opened.add(self)
                    self.moves = spoilt("reset")

                async def step(self, reply):
                    self.moves += 1 + spoilt("step")
                    return "9 2\n7", 0, self.moves >= 3

                def close(self):
                    opened.discard(self)

            async def compact(c):
                notes = await c.ask([{"role": "user", "content": "3 5\n8"}], max_tokens=2)
                return [*c.seed, {"role": "user", "content": f"{notes} {spoilt('context')}"}] if c.turn == 2 else None

            async def search(t):
                await t.expand([t.root] * 2)
                await t.expand([t.root] * (2 if spoilt("search") else 1))

            keys = {
                "reward": [
                    lambda response: len(response) + spoilt("reward"),
                    lambda environments: [e.moves + spoilt("reader") for e in environments],
                ],
                "credit": lambda rollouts: [r.reward + spoilt("credit") for r in rollouts],
            }
            started = False
            with self.job(tasks=ROWS, env=Game, context=compact, search=search, run={"retries": -1}, **keys) as job:
                started = True
                for interrupts in itertools.count():
                    with contextlib.suppress(KeyboardInterrupt):
                        found = values(job.batch(2))
                        self.assertEqual(interrupts > 0, victim != "")
                        break
            self.assertEqual(opened, set())
            return found

        want = played("")
        for victim in ("reset", "step", "context", "search", "reward", "reader", "credit"):
            with self.subTest(victim):
                self.assertEqual(played(victim), want)

    def test_ctrl_c_ends_a_reward_that_would_never_return(self):
        def stuck(response):
            os.kill(os.getpid(), signal.SIGINT)
            threading.Event().wait()

        before = random.getstate()
        job = self.job(tasks=ROWS, reward=stuck)
        process = job._end.peek()[2][0]
        with self.assertRaises(KeyboardInterrupt):
            job.batch(2)
        self.assertTrue(random.getstate() == before)
        state = job.state_dict()
        job.close()
        self.assertEqual((state["position"] - len(state["pending"]), process.returncode), (0, 0))

    def test_no_async_call_begins_after_ctrl_c(self):
        calls = []

        async def score(response):
            calls.append(response)
            if len(calls) == 8:
                signal.raise_signal(signal.SIGINT)
            return 0

        gc.collect()  # the garbage of other tests may warn too
        # Other calls are ready at that moment only if their frames have come together, which is so in most jobs.
        for _ in range(6):
            calls.clear()
            with warnings.catch_warnings(record=True, action="always", category=RuntimeWarning) as warned:
                with self.job(reward=score, search={"size": 32}) as job, self.assertRaises(KeyboardInterrupt):
                    job.play(ROWS[:1])
                gc.collect()
            self.assertEqual(len(calls), 8)
            self.assertEqual([str(one.message) for one in warned if one.category is RuntimeWarning], [])

    def test_a_signal_to_the_process_group_fails_no_tests_of_a_reward(self):
        script = """
import os, signal, subprocess
from focus_rollouts import Job
pressed = []
signal.signal(signal.SIGINT, lambda *_: pressed.append(1))
def score(response):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as tests:
        if not pressed:
            os.killpg(os.getpid(), signal.SIGINT)
    return tests.returncode == 0
print(Job(policy="tinylm", reward=score, agent={"max_tokens": 2}).play([{"prompt": "1"}]).metrics["reward/mean"], pressed)
"""
        self.assertEqual(run_script(script).stdout, "1 [1]\n")

    def test_only_the_caller_interrupts(self):
        def forking(response):
            if (pid := os.fork()) == 0:
                try:
                    signal.raise_signal(signal.SIGINT)
                finally:
                    os._exit(0)
            calls.append(os.waitpid(pid, 0))
            return len(calls)

        calls = []
        self.assertEqual(sorted(rewards(self.job(reward=forking).play(ROWS[:1], timeout=120))), [1, 2])
        job = self.scripted(
            "raise KeyboardInterrupt",
            reward={"path": lambda response: exec(response), "on_error": "zero"},  # noqa: S102
        )
        self.assertEqual(rewards(job.play(ROWS[:1])), [0, 0])


class AgainTest(ObjectTest):
    SOURCE = """
BONUS = {'all': 1}
seen = []
class Size:
    def of(self, text):
        return len(text) in {1, 2}
PARTS = [Size()]
def score(response, scale=2, w=[1], cache={}):
    seen.append(1)
    cache[response] = 1
    return PARTS[0].of(response) * scale + BONUS['all']
"""

    def test_a_resume_says_what_has_changed(self):
        score = cell(self.SOURCE)["score"]
        self.job(reward=score, out="run").play(ROWS)
        for same in (score, cell("# moved\n\n" + self.SOURCE)["score"]):
            self.assertNotIn("object-variables", str(self.job(reward=same, out="run").warnings()))
        for old, new in (("{1, 2}", "{1, 3}"), ("scale=2", "scale=3"), ("+ BONUS", "- BONUS"), ("w=[1]", "w=[2]")):
            with self.subTest(new), self.assertRaisesRegex(JobError, "object:score has changed.*replace=True"):
                self.job(reward=cell(self.SOURCE.replace(old, new))["score"], out="run")
        self.assertIn(
            "object-variables",
            str(self.job(reward=cell(self.SOURCE.replace("': 1", "': 2"))["score"], out="run").warnings()),
        )

    def test_a_script_that_is_its_own_reward_is_refused(self):
        pathlib.Path("train.py").write_text(
            "from focus_rollouts import Job\ndef score(response):\n    return 1\nJob(policy='none')\n"
        )
        with (
            unittest.mock.patch.dict(os.environ, PYTHONPATH=str(runs.REPOSITORY / "python")),
            self.assertRaisesRegex(JobError, "train.py:4: this line starts a job"),
        ):
            self.job(reward="train.py", python={"workers": 1})

    def test_what_needs_a_file_or_cannot_work_is_named(self):
        def look(word: str):
            return 1

        def in_sandbox(response):
            import focus_sandbox

            return focus_sandbox

        def score(response):
            return 1

        cases = {
            "call_time: object:tools .* into a file": {"tools": [look], "env": {"limits": {"call_time": "1s"}}},
            "object:score runs only in the Python process": {"listen": "127.0.0.1:0"},
            "object:in_sandbox: it uses focus_sandbox": {"reward": in_sandbox},
            "both as objects, or both as files": {
                "env": {"path": TESTDATA / "game.py", "name": "Game"},
                "reward": lambda environments: [],
                "python": {"workers": 1},
            },
            "two tools have the name look": {"tools": [look, look]},
            "define it with `def`": {"tools": [functools.partial(look)]},
            "must be a list of functions": {"tools": look},
            "an env that is an object too": {"tools": [look], "env": "calculator"},
            "pass the class": {"env": cell("class Game:\n    pass")["Game"]()},
            "cannot read Game.step": {"env": cell("class Game:\n    reset = step = lambda self: 0")["Game"]},
            "policy: a function cannot be sent.*Save the model": {"policy": score},
            "Write reward=": {"reward_funcs": [score]},
            r"tasks\[1\]": {"tasks": [{"prompt": "1"}, {"prompt": None}]},
            "rewards.*reward": {"rewards": "exact"},
        }
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="x" * 32))
        for message, keys in cases.items():
            with self.subTest(message), self.assertRaisesRegex((JobError, TypeError), message):
                self.job(**{"reward": score} | keys)
        self.assertEqual(os.listdir("runs"), [], "a job that is refused leaves no folder")
        job = self.job(reward=score, python={"limit": "1ms"})
        self.assertIn("python-object", str(job.warnings()))
        with self.assertRaisesRegex(JobError, "put the code into files"):
            Job.connect(job.url, job.key).play(ROWS)

    def test_a_process_without_memory_stops_the_job(self):
        def look(word: str):
            raise MemoryError

        with self.assertRaisesRegex(JobError, "your Python process ran out of memory"):
            self.with_tools(tools=[look]).play(ROWS)
