"""Which methods are tools, and what the model is told about their parameters. needs_packages.py has pydantic's part."""

import json
import textwrap
from importlib import import_module
from typing import Any

from focus_worker.runtime.blame import JobError
from focus_worker.runtime.calls import FRAME, Unsupported
from played import Played, defined

HEAD = """
import dataclasses, functools, types
from typing import Annotated, Literal, Self

def wrapped(f): return functools.wraps(f)(lambda *args, **named: f(*args, **named))
def bare(f):
    def wrapper(*args, **named): return f(*args, **named)
    return wrapper
class Opaque:
    def __init__(self, f): self.invoke = lambda text: f(text)
class Unbound:
    def __init__(self, f): functools.update_wrapper(self, f)
    def __call__(self, **named): return self.__wrapped__(**named)
class Binding(Unbound):
    def __call__(self, *args, **named): return self.__wrapped__(*args, **named)
    def __get__(self, owner, kind): return self if owner is None else types.MethodType(self, owner)
class classproperty:
    def __init__(self, f): self.f = f
    def __get__(self, owner, kind): return self.f(kind)
class Runs:
    def __init__(self, f, owner=None): self.f, self.owner = f, owner
    def __get__(self, owner, kind): return Runs(self.f, owner)
    def to_spec(self): return {"name": self.f.__name__, "description": "Its own."}
    async def run(self, given): return self.f(self.owner, **given.arguments)
"""
RESET = "def reset(self): self.got = 0\ndef get_reward(self): return 1\n"
STEP = "def reset(self): pass\ndef step(self, reply) -> tuple[str, float, bool]: return '', 0, True\n"
SUBMIT = "def submit(self, code: int):\n    'Tries.'\n"
HELPER = "def expected(self): return 7\n"
LOOK = "def look(self, at: str):\n    'Looks.'\n    return 'a ' + at\n"
LOOK_SCHEMA = {
    "name": "look",
    "description": "Looks.",
    "parameters": {"type": "object", "properties": {"at": {"type": "string"}}, "required": ["at"]},
}
WORKING = [
    *(f"@{decorator}\n{LOOK}" for decorator in ("wrapped", "bare", "functools.cache", "Binding", "classmethod")),
    "@staticmethod\n@functools.cache\n" + LOOK.replace("self, ", ""),
    LOOK.replace("look(self,", "_look(self, n: 'int',").replace("str)", "str, key=0)")
    + "look = functools.partialmethod(_look, 1, key=2)",
]


def source_of(*members: str) -> str:
    return HEAD + "class Safe:\n" + textwrap.indent("\n".join(members), "    ")


class Environments(Played):
    def tools(self, *members: str) -> list[str]:
        return self.play(source_of(*members), "Safe", {}, [])[1]

    def test_a_list_is_obeyed(self) -> None:
        for hooks in RESET, STEP:
            for listed, want in {
                "['submit']": ["submit"],
                "('expected',)": ["expected"],
                "{'submit', 'look'}": ["look", "submit"],
                "[submit]": ["submit"],
                "[]": [],
            }.items():
                self.assertEqual(self.tools(hooks, SUBMIT, HELPER, LOOK, f"tools = {listed}"), want, listed)

    def test_a_list_with_another_name_is_refused(self) -> None:
        for members in (RESET,), (RESET, SUBMIT), (STEP, SUBMIT):
            with self.assertRaisesRegex(Unsupported, "Safe.tools lists hammer, but"):
                self.tools(*members, "tools = ['hammer']")
        with self.assertRaisesRegex(Unsupported, "Safe.tools lists expcted, but"):
            self.tools(STEP, HELPER, "tools = ['expcted']")
        self.assertEqual(self.tools(STEP, HELPER, "tools = ['hammer']"), [])

    def test_a_method_without_a_docstring_is_refused_unless_it_is_beside_step(self) -> None:
        for helper in HELPER, "@functools.cache\n" + HELPER, "@staticmethod\ndef expected(): pass":
            with self.assertRaisesRegex(JobError, r'Safe.expected.* docstring .* underscore.* tools = \["submit"\]'):
                self.tools(RESET, SUBMIT, helper)
            self.assertEqual(self.tools(STEP, SUBMIT, helper), ["submit"])
        self.assertEqual(self.tools("def reset(self): self.tools = ['submit']", SUBMIT, HELPER), ["submit"])

    def test_properties_constructors_and_data_are_no_tools(self) -> None:
        fails = "def answer(self):\n    'The answer.'\n    raise SystemExit\n"
        for member in (
            *(f"@{decorator}\n{fails}" for decorator in ("property", "functools.cached_property", "classproperty")),
            "@classmethod\n" + HELPER,
            "@classmethod\ndef from_file(cls, path):\n    'Reads.'",
            "@classmethod\ndef easy(cls) -> Self:\n    'Makes.'",
            "@classmethod\ndef easy(cls) -> 'Safe':\n    'Makes.'",
            "client = Opaque(len)",
            "class Options:\n    'Has options.'",
        ):
            for hooks in RESET, STEP:
                self.assertEqual(self.tools(hooks, SUBMIT, member), ["submit"], member)

    def test_a_decorated_method_works(self) -> None:
        for member in WORKING:
            for hooks in RESET, STEP:
                with self.subTest(member):
                    self.assertEqual(self.load("environment", source_of(hooks, member), "Safe")["tools"], [LOOK_SCHEMA])
                    self.play(source_of(hooks, member), "Safe", {}, [("look", {"at": "door"})])
                    self.assertEqual(self.seen[-1]["content"], "a door")
        self.play(source_of(RESET, WORKING[-1]), "Safe", {}, [("look", {"at": "door", "key": 3})])
        self.assertIn("unexpected keyword argument 'key'", self.seen[-1]["content"])

    def test_a_decorator_that_hides_the_method_is_refused(self) -> None:
        for decorator in "Opaque", "Unbound", "functools.singledispatchmethod":
            for hooks in RESET, STEP:
                with self.assertRaisesRegex(Unsupported, "has turned Safe.look into a"):
                    self.tools(hooks, f"@{decorator}\n{LOOK}")
                self.assertEqual(self.tools(hooks, f"@{decorator}\n{LOOK}", "tools = []"), [])

    def test_a_tool_object_runs_itself_and_its_result_can_end_the_rollout(self) -> None:
        result = "types.SimpleNamespace(messages=[{'content': 'a'}, {'content': 'b'}], should_stop=stop)"
        source = source_of(RESET, f"@Runs\ndef look(self, stop): return {result}")
        self.assertEqual(self.load("environment", source, "Safe")["unchecked"], ["look"])
        for stop in False, True:
            self.assertEqual(self.play(source, "Safe", {}, [("look", {"stop": stop})]), (stop, ["look"]))
            self.assertEqual(self.seen[-1]["content"], "a\n\nb")

    def test_descriptions_reach_the_schema(self) -> None:
        text, number = {"type": "string", "description": "Why"}, {"type": "integer"}
        for hint, want in {
            "Annotated[str, 'Why']": text,
            "Alias": text,
            "Annotated[int, 3]": number,
            "Annotated[str, 'Why'] | None": {"type": "string", "nullable": True, "description": "Why"},
            "list[Annotated[str, 'Why']]": {"type": "array", "items": text},
            "dict[str, Alias]": {"type": "object", "additionalProperties": text},
            "tuple[int, Alias]": {"type": "array", "prefixItems": [number, text]},
            "list[int] | Alias": {"anyOf": [{"type": "array", "items": number}, text]},
            "Annotated[Literal['Alias'], 'Why']": {"type": "string", "enum": ["Alias"], "description": "Why"},
        }.items():
            for written in hint, repr(hint):
                source = "type Alias = Annotated[str, 'Why']" + source_of(RESET, f"def f(self, x: {written}): 'Does.'")
                (tool,) = self.load("environment", source, "Safe")["tools"]
                self.assertEqual(json.dumps(tool["parameters"]["properties"]["x"]), json.dumps(want), written)

    def test_a_docstring_and_a_hint_both_describe_a_parameter(self) -> None:
        method = "def f(self, x: Annotated[int, 'metres']):\n    'Does.\\nArgs:\\n  x: How far.'"
        (tool,) = self.load("environment", source_of(RESET, method), "Safe")["tools"]
        self.assertEqual(tool["parameters"]["properties"]["x"]["description"], "How far.\nmetres")


class Inventory(Played):
    def test_it_chooses_no_tools_when_it_is_empty_or_gets_the_name_of_a_method(self) -> None:
        source = "class Shed:\n def reset(self): self.tools = ['hammer']\n def hold(self, things: list[str]):\n"
        self.load("environment", source + "  'Holds.'\n  self.tools = things\n def saw(self): 'Saws.'", "Shed")
        self.assertNotIn("tools", self.ask("open", row={}, messages=[]))
        for things in [], ["saw"]:
            self.assertNotIn("tools", self.ask("step", call={"name": "hold", "arguments": {"things": things}}))


class Managers(Played):
    def setUp(self) -> None:
        super().setUp()
        self.provide_package()
        self.addCleanup(FRAME.reset, FRAME.set({}))

    def tools(self, *members: str) -> Any:
        managers = import_module("focus_worker.methods.context.managers")
        return managers.tools_of(defined(source_of(*members))["Safe"]())

    def test_a_list_is_obeyed_and_a_helper_needs_none(self) -> None:
        for listed, want in {"pass": ["submit", "look"], "tools = ['look', 'expected']": ["expected", "look"]}.items():
            self.assertEqual([tool.schema["name"] for tool in self.tools(SUBMIT, HELPER, LOOK, listed)], want)

    def test_a_decorated_method_works_or_is_refused(self) -> None:
        for member in WORKING:
            (tool,) = self.tools(member)
            self.assertEqual((tool.schema, tool.method(at="door")), (LOOK_SCHEMA, "a door"), member)
        for decorator in "Opaque", "Runs":
            with self.assertRaisesRegex(Unsupported, "has turned Safe.look into a"):
                self.tools(f"@{decorator}\n{LOOK}")
