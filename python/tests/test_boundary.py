"""Sends each odd value through every entrance. The oracle is plain Python, where a value stays what it is.

python/tests/worker/test_boundary.py does that for type hints, and test_forms.py beside it for what the code returns.
"""

import collections
import dataclasses
import enum
import importlib.util
import json
import math
import pathlib
import threading

import numpy as np
from focus_rollouts import Episode, JobError, play
from focus_rollouts._settings._keys import Keys
from focus_rollouts.context import Turns
from test_objects import ObjectTest

Box = dataclasses.make_dataclass("Box", ["size"])
Level = enum.IntEnum("Level", "LOW")
KEPT, WARNED, REFUSED, NATIVE = "kept", "warned", "refused", "native"
# The second entry says what a state does with it.
VALUES = {
    "a_tuple": ((1, (2, [3, ()])), KEPT),
    "order": ({"b": 1, "a": (2,)}, KEPT),
    "floats": ([1.0, -0.0, 1e-7, 1e18, 1e300], KEPT),
    "large": ([2**53 + 1, 2**63 + 1, -(2**70) - 1, 10**400], KEPT),
    "texts": (("1", "null", 'é\n<\t"', ""), KEPT),
    "nothing": (None, KEPT),
    "numpy_bool": (np.True_, NATIVE),
    "numpy_int": (np.int64(3), NATIVE),
    "numpy_float": (np.float32(0.1), NATIVE),
    "counter": (collections.Counter("aab"), WARNED),
    "named": (collections.namedtuple("Point", "x y")(1, 2), WARNED),
    "member": (Level.LOW, WARNED),
    "int_keys": ({1: "a"}, REFUSED),
    "tuple_keys": ({(1, 2): "a"}, REFUSED),
    "a_set": ({1, 2}, REFUSED),
    "infinite": ([math.inf, -math.inf], REFUSED),
    "nan": (math.nan, REFUSED),
    "box": (Box((1, 2)), REFUSED),
    "array": (np.arange(2), REFUSED),
    "file": (pathlib.Path("a"), REFUSED),
    "function": (lambda: 1, REFUSED),
    "client": ({"lock": threading.Lock()}, REFUSED),
}
ARRAYS = [np.array, lambda value: np.array(value)[()]]
if importlib.util.find_spec("torch"):
    ARRAYS.append(importlib.import_module("torch").tensor)
CALL = '<tool_call>\n{"name": "go", "arguments": {}}\n</tool_call>'


class Walk:
    def reset(self):
        self.moves = 0

    def go(self):
        """Moves."""
        self.moves += 1

    def get_reward(self):
        return self.moves


class Boundary(ObjectTest):
    def played(self, **keys):
        script = [{"prompt": "Go", "turns": [[CALL], [CALL], ["End."]]}]
        pathlib.Path("walk.yaml").write_text(json.dumps(script))
        job = {"policy": {"kind": "scripted", "path": "walk.yaml"}, "search": {"size": 1}}
        job["warnings"] = {"env-reward-unused": "ignore"}  # some rewards here replace that of Walk
        return play(job if "mix" in keys else job | {"tasks": ["Go on."], "env": Walk}, quiet=True, **keys)

    def test_each_kind_of_object_gets_its_args(self):
        args = {name: value for name, (value, _) in VALUES.items()}
        natives = {name: value.item() for name, (value, fate) in VALUES.items() if fate == NATIVE}
        want = args | natives | {"array": [0, 1], "file": "a"}  # as release 0.6.0 has passed them
        changed = {}

        def note(place, got):
            changed[place] = [name for name in args if repr(got[name]) != repr(want[name])]

        class Env(Walk):
            def __init__(self, **got):
                note("env", got)

        def reward(episode: Episode, **got):
            return note("reward", got) or 1

        async def search(t, **got):
            note("search", got)
            [path] = await t.expand([t.root], steps=1)
            return path[-1].value, await t.expand(path[-1:])

        objects = {
            "env": Env,
            "reward": reward,
            "search": search,
            "context": lambda c, **got: note("context", got),
            "credit": lambda rollouts, **got: note("credit", got) or [0] * len(rollouts),
            "value": lambda nodes, **got: note("value", got) or [0] * len(nodes),
        }
        self.played(**{key: {"args": args, "path": one} for key, one in objects.items()})
        self.assertEqual(changed, {key: [] for key in objects})

    def test_a_run_does_not_change_the_args_of_the_next(self):
        reward = {"path": lambda response, stock: stock.pop(), "args": {"stock": [1, 2]}}
        for out in ("first", "first", "second"):
            self.assertEqual(self.played(reward=reward, out=out).summary()["mean_reward"], 2)

    def test_each_source_gets_its_own_args_after_overrides(self):
        seen = {}

        class Env(Walk):
            def __init__(self, goal):
                self.goal = goal

            def reset(self, number):
                self.moves = 0
                seen[number] = self.goal

        goals = [(1, 2), [1, 2], object(), object(), [], [], (3,), (4,), {1: (5,), "b": 0, "c": 0}]
        mix = [
            {"name": f"s{i}", "tasks": [{"prompt": "Go", "number": i}], "env": {"path": Env, "args": {"goal": goal}}}
            for i, goal in enumerate(goals)
        ]
        overrides = {"mix.6.env.args.goal": {6}, "mix.7.env.args.goal": [4], "mix.8.env.args.goal.b": (7,)}
        self.played(mix=mix, set=overrides)
        self.assertEqual(seen, dict(enumerate([*goals[:6], {6}, [4], {1: (5,), "b": (7,), "c": 0}])))
        self.assertIsNot(seen[4], seen[5])

    def test_a_run_does_not_go_on_with_other_args(self):
        def reward(episode: Episode, goal, judge):
            return judge()

        args = {"goal": {1}, "judge": lambda: 1}
        for _ in range(2):
            self.played(reward={"path": reward, "args": args}, out="run")
        for name, value in {"goal": {2}, "judge": lambda: 0}.items():
            with self.assertRaisesRegex(JobError, name):
                self.played(reward={"path": reward, "args": args | {name: value}}, out="run")

    def test_args_keep_the_json_that_stored_runs_have_hashed(self):
        args = {"goal": (1, 2), "by": {1: 1.0}}
        want = {"kind": "python", "path": "object:Walk", "args": args}
        self.assertEqual(Keys({"env": {"path": Walk, "args": args}}).settings, [f"env={json.dumps(want)}"])
        self.assertRegex(Keys({"env": {"path": "walk.py", "args": args}}).converted([])[0], "env.args: .*key, tuple")

    def keepers(self, values, seen):
        """Returns the keys of a manager and of an estimator that store some values, and note what they get back."""

        def keep(state):
            seen.update(state)
            state.update(values)

        return {
            "context": lambda c: keep(c.state),
            "credit": lambda rollouts, state: keep(state) or [0] * len(rollouts),
        }

    def test_a_state_keeps_a_value_or_stops(self):
        values = {name: value for name, (value, fate) in VALUES.items() if fate != REFUSED}
        seen = {}
        for key, keeper in self.keepers(values, seen).items():
            seen.clear()
            with self.assertRaisesRegex(JobError, "Store a plain .*state-values"):
                self.played(**{key: keeper}, set={"tasks.epochs": 2}, out=f"refused-{key}")
            seen.clear()
            self.played(**{key: keeper}, set={"tasks.epochs": 2, "warnings.state-values": "show"}, out=key)
            warned = pathlib.Path(key, "warnings.json").read_text()
            self.assertEqual(seen, values)
            for name, value in values.items():
                fate = VALUES[name][1]
                self.assertEqual(f"each {type(value).__name__} in the state" in warned, fate == WARNED, (key, name))
                if fate != WARNED:
                    self.assertEqual(repr(seen[name]), repr(value.item() if fate == NATIVE else value), key)

    def test_a_state_refuses_the_rest(self):
        for name, (value, fate) in VALUES.items():
            for key, keeper in self.keepers({name: value}, {}).items() if fate == REFUSED else ():
                with self.subTest(key, value=name), self.assertRaisesRegex(JobError, "must be JSON"):
                    self.played(**{key: keeper})

    def test_only_a_true_boolean_is_done(self):
        ends = [True, *(make(True) for make in ARRAYS)]
        others = [False, 2, Walk.go, *(make(value) for make in ARRAYS for value in (False, 2, [True, True]))]

        class Env(Walk):
            def reset(self, number):
                self.moves, self.done = 0, [*ends, *others][number]

        run = self.played(env=Env, tasks=[{"prompt": "Go", "number": i} for i in range(len(ends + others))])
        moves = {episode.row["number"]: episode.reward for episode in run.episodes()}
        self.assertEqual(moves, dict(enumerate([1] * len(ends) + [2] * len(others))))

    def game_of(self, make):
        class Env(Walk):
            add_get_reward = False

            def step(self, reply: str) -> tuple[str, float, bool]:
                self.moves += 1
                return "On.", make(0.5), make(self.moves == 3)

        return {"env": Env, "policy": {"kind": "scripted", "path": ["Left."]}, "agent": {"max_steps": 5}}

    def test_an_array_of_one_value_is_that_value(self):
        for i, make in enumerate(ARRAYS):
            run = self.played(**self.game_of(lambda value, make=make: make([value])), out=f"run{i}")
            self.assertEqual(run.summary()["mean_reward"], 1.5)

    def test_several_flags_stop_the_job_even_with_on_error_zero(self):
        keys = self.game_of(lambda value: value if value == 0.5 else np.array([value, value]))
        keys["env"] = {"path": keys["env"], "on_error": "zero"}
        with self.assertRaisesRegex(JobError, r"Env.step returned array.* as an end flag. Return True or False"):
            self.played(**keys)

    def test_operation_gets_arguments_that_break_its_schema(self):
        class Env(Walk):
            def schemas(self):
                return [{"name": "go", "parameters": {"type": "object", "required": ["where"]}}]

            def operation(self, name, arguments):
                self.go(**arguments)

        self.assertEqual(self.played(env=Env).summary()["mean_reward"], 2)

    def test_a_named_tuple_gives_its_score_by_name(self):
        for field in ("reward", "score"):
            with self.subTest(field):
                verdict = collections.namedtuple("Verdict", ["passed", field])(True, 0.25)
                run = self.played(reward=lambda response, verdict=verdict: verdict, tasks=["Go on."], out=field)
                self.assertEqual(run.summary()["mean_reward"], 0.25)

    def test_numbers_and_flags_of_arrays_count_as_those_of_python(self):
        def rows(make):
            class Env(Walk):
                add_get_reward = make(True)

                def step(self, reply: str) -> tuple[str, float, bool]:
                    return "", make(0.5), make(True)

                def get_reward(self):
                    return make(self.moves)

            class Manager:
                trigger = Turns(make(2))
                reads_open_reply = make(False)

                async def compact(self, c):
                    await c.ask(c.seed, max_tokens=make(200), tools=make(True), steps=make(1))

            async def search(t):
                [path] = await t.expand([t.root], steps=make(1))
                await t.expand(path[-1:])

            search.planned_rollouts = make(1)
            run = self.played(env=Env, context=Manager, search=search, credit=lambda group: [make(0.25)] * len(group))
            return [(row["reward"], list(row["advantages"])) for row in run.rows()]

        want = rows(lambda value: value)
        self.assertEqual({reward for reward, _ in want}, {3.5})  # two moves, one of the sub-agent, and the step
        for make in ARRAYS:
            self.assertEqual(rows(make), want)
