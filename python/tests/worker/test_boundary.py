"""Sends each odd hint through every entrance. The oracle is the same function with a plain hint.

python/tests/test_boundary.py does that for values, which need whole jobs.
"""

import functools
import itertools
import json
import pathlib
import sys
from importlib import import_module

from focus_worker.adapters.environments.games import GAME, hinted_role
from focus_worker.boundary import hints
from focus_worker.boundary.typed_tools import TypedTool
from focus_worker.boundary.values import StoredState, read_state
from focus_worker.rewards.episodes import episodes_asked
from focus_worker.rewards.forms import hinted_form
from focus_worker.runtime.calls import FRAME
from played import PACKAGE, Played, defined

HEAD = "import typing\nfrom typing import Annotated\nfrom focus_rollouts.scoring import Episode\n"
FUTURE = "from __future__ import annotations\n"
# Each has the first line of a module, further lines, and the hint for the type T. Nothing defines Missing.
SPELLINGS = {
    "plain": ("", "", "T"),
    "quoted": ("", "", "'T'"),
    "postponed": (FUTURE, "", "T"),
    "quoted twice": (FUTURE, "", "'T'"),
    "annotated": ("", "", "Annotated[T, []]"),
    "quoted inside": ("", "", "Annotated['T', 1]"),
    "a variable": (FUTURE, "Own = T", "Own"),
    "an alias": ("", "type Own = T", "Own"),
    "optional": ("", "", "typing.Optional['T']"),
    "optional with a bar": (FUTURE, "", "T | None"),
    "optional with a bar after quotes": (FUTURE, "", "'T' | None"),
    "optional without its import": (FUTURE, "", "Optional[T]"),
}
NEIGHBOURS = ["int", "'Missing'", "'missing.Type[int]'", "'any words'", "'Literal[Missing]'", "[str]"]
if sys.version_info >= (3, 14):
    NEIGHBOURS.append("Missing")
WRAPPERS = {
    "none": lambda f: f,
    "partial": lambda f: functools.partial(f, other=1),
    "decorated": lambda f: functools.wraps(f)(lambda *args, **named: f(*args, **named)),
    "cached": functools.cache,
    "a partial of a cached one": lambda f: functools.partial(functools.cache(f), other=1),
}
STORE = """
class True_:
    ndim = 0
    def item(self): return True
class Store:
    tools = ["order"]
    def reset(self): return "Go."
    def order(self, count: int, size: "Missing" = 1, function=None) -> "Missing":
        self.done = True_()
        return function
    def get_reward(self): return 1
"""


class Boundary(Played):
    def setUp(self):
        super().setUp()
        self.provide_package()
        self.tools = import_module("focus_worker.methods.tools")
        self.addCleanup(FRAME.reset, FRAME.set({}))

    def test_the_package_has_the_same_reader(self):
        same = (PACKAGE / "_hints.py").read_text() == pathlib.Path(hints.__file__).read_text()
        self.assertTrue(same, "run `go generate ./python`")

    def test_each_hint_at_each_entrance(self):
        def shown(tool):
            return json.loads(json.dumps(tool.schema))["parameters"]["properties"]["completion"]

        numbers = {"type": "array", "items": {"type": "integer"}}
        entrances = {
            "an environment's tool": ("list[int]", lambda f: shown(TypedTool("f", f)), numbers),
            "a manager's or a sub-agent's tool": ("list[int]", lambda f: shown(self.tools.tool_of("f", f)), numbers),
            "step": ("tuple[str, float, bool]", hinted_role, GAME),
            "a reward of messages": ("list[dict]", lambda f: hinted_form(f, "completion"), "messages"),
            "a reward of an episode": ("Episode", lambda f: episodes_asked(f, by_name=True)[0], "one"),
            "a reward of a group": ("list[Episode]", lambda f: episodes_asked(f, by_name=True)[0], "group"),
        }
        for entrance, spelling, other in itertools.product(entrances, SPELLINGS, NEIGHBOURS):
            kind, read, want = entrances[entrance]
            first, more, hint = (text.replace("T", kind) for text in SPELLINGS[spelling])
            function = defined(f"{first}{HEAD}{more}\ndef f(completion: {hint}, other: {other} = None) -> {hint}: ...")
            if want is numbers and spelling.startswith("optional"):
                want = {**numbers, "nullable": True}
            for wrapper, wrap in WRAPPERS.items():
                self.assertEqual(read(wrap(function["f"])), want, (entrance, spelling, other, wrapper))

    def test_a_hint_comes_before_the_name_c(self):
        for hint in ("float", "'float | None'", "typing.Literal[3]", "'CompactionSize'"):
            solve = defined(f"{HEAD}CompactionSize = int\ndef f(a, b, c: {hint}): return a, b, c")["f"]
            got = self.tools.use_tool(self.tools.tool_of("f", solve), '{"a": 1, "b": 2, "c": 3}', self)
            self.assertEqual(got, solve(1, 2, 3), hint)
        for own in ("c", "c: object", "c: 'Missing | None'", "compaction: typing.Any", "x: 'Compaction'"):
            tool = self.tools.tool_of("f", defined(f"{HEAD}def f({own}): return list(locals().values())")["f"])
            self.assertEqual(self.tools.use_tool(tool, "{}", self), [self], own)

    def test_each_call_is_checked(self):
        self.load("environment", STORE, "Store")
        self.ask("open", row={}, messages=[])
        for arguments, refused in [({}, True), ({"count": 1}, None), ({"cont": 1}, True), ({"cont": 1}, True)]:
            self.assertEqual(self.ask("step", call={"name": "order", "arguments": arguments}).get("refused"), refused)
        self.ask("close")

    def test_a_tool_keeps_its_readable_hints_and_may_have_a_parameter_named_function(self):
        schema = self.load("environment", STORE, "Store")["tools"][0]["parameters"]["properties"]["count"]
        self.assertEqual(schema, {"type": "integer"})
        self.assertEqual(self.play(STORE, "Store", {}, [("order", {"count": 1})])[0], 1)
        self.play(STORE, "Store", {}, [("order", {"count": 1, "function": "sin"})])
        self.assertEqual(self.seen[-1]["content"], "sin")

    def test_a_tuple_stays_a_tuple_between_calls(self):
        self.assertEqual(read_state(StoredState((1, 2)).text), (1, 2))

    def test_an_unreadable_parameter_gives_a_warning(self):
        (warning,) = self.load("environment", STORE, "Store")["untyped"]
        self.assertRegex(warning, "parameter size .* cannot read 'Missing'")
