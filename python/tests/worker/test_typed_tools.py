"""Typed parameters of tools. needs_packages.py has the tests with pydantic."""

import functools
import importlib.util
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

from focus_worker.adapters.environments.games import methods_beside_step
from focus_worker.boundary.declarations import Guesses
from focus_worker.boundary.pydantic_types import BadArgument
from focus_worker.boundary.tools import parameter_hints
from focus_worker.boundary.typed_tools import TypedTool
from focus_worker.legacy.tools import json_use
from focus_worker.runtime.calls import FRAME, Unsupported

SHOP = '''
import dataclasses, enum, json
from typing import Dict, List, Optional, TypedDict

class Size(enum.Enum):
    BIG = "big"
    SMALL = "small"

@dataclasses.dataclass
class Book:
    title: str
    size: Size

class Order(TypedDict, total=False):
    book: Book
    more: List["Order"]

PRICES = {"big": 2}
%s
def title_of(book):
    return book["title"]

class Shop:
    def reset(self, answer):
        self.answer = answer
        self.size = Size(answer)

    def buy(self, x: %s):
        """Buys.

        Args:
            x: What to buy.
        """
        %s

    def get_reward(self):
        return %s
'''
SIZE = {"type": "string", "enum": ["big", "small"]}
BOOK = {"type": "object", "properties": {"title": {"type": "string"}, "size": SIZE}, "required": ["title", "size"]}
ABOUT = {"description": "What to buy."}


class Case(unittest.TestCase):
    def shop(self, hint, body="self.x = x", reward="0", more=""):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        path = pathlib.Path(folder.name, "shop.py")
        path.write_text(SHOP % (more, hint, body, reward))
        spec = importlib.util.spec_from_file_location("shop", path)
        self.module = sys.modules["shop"] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(self.module)
        return self.module.Shop

    def load(self, *code, declared=None, **more):
        """Returns the schema of x, and a function that gives its value."""
        self.warnings = []
        self.addCleanup(FRAME.reset, FRAME.set({"untyped": self.warnings}))
        kind = self.shop(*code, **more)
        kind.typed_arguments = declared
        tool = TypedTool("buy", kind.buy, kind, json_use=json_use)
        return tool.schema["parameters"]["properties"]["x"], lambda value: tool.convert({"x": value})["x"]


class Plain(Case):
    def test_an_enum_of_texts(self):
        for hint in ("Size", '"Size", other: "Missing" = 1'):
            schema, convert = self.load(hint, "x.value")
            self.assertEqual(schema, SIZE | ABOUT)
            self.assertIs(convert("big"), self.module.Size.BIG)
            self.assertRaisesRegex(BadArgument, "x: must be one of", convert, "BIG")

    def test_an_attribute_settles_what_the_code_leaves_open(self):
        for declared in (False, True):
            schema, convert = self.load("Size", declared=declared)
            self.assertEqual((schema, convert("big")), (SIZE | ABOUT, self.module.Size.BIG if declared else "big"))
            self.assertEqual(self.warnings, [])
        self.assertRaisesRegex(Unsupported, "does not show .* `typed_arguments = True`", self.load, "Size")
        self.assertRaisesRegex(Unsupported, "typed_arguments of buy is 'no'", self.load, "Size", declared="no")

    def test_a_game_can_have_a_cached_tool(self):
        game = type("Game", (), {"buy": functools.cache(self.shop("str").buy)})
        self.assertEqual(methods_beside_step(game, Guesses()), (["buy"], []))

    def test_bare_containers(self):
        self.assertEqual(self.load("List")[0], {"type": "array"} | ABOUT)
        self.assertEqual(self.load("Dict")[0], {"type": "object"} | ABOUT)

    def test_without_pydantic(self):
        with mock.patch.dict(sys.modules, pydantic=None):
            self.assertRaisesRegex(Unsupported, "needs a Book, .* Install pydantic", self.load, "Book", "x.title")
            schema, convert = self.load("Book")
        self.assertEqual((schema, convert({"title": "A"})), (ABOUT, {"title": "A"}))
        self.assertRegex(self.warnings[0], "parameter x of the tool buy .* Install pydantic")

    def test_code_for_json_gets_a_schema_that_allows_its_values(self):
        for body, want in (("x == 'big'", SIZE), ("x == 'BIG'", {}), ("Size[x]", {})):
            schema, convert = self.load("Size", body)
            self.assertEqual((schema, convert("big")), (want | ABOUT, "big"))
            self.assertIn(f"`{body}`", self.warnings[0])

    def use(self, *code):
        kind = self.shop(*code)
        return json_use(kind.buy, kind, "x", parameter_hints(kind.buy)["x"], rows_are_json=True)

    def test_uses_as_json(self):
        for code in (
            ("Size", "x in ('big', 'small')"),
            ("Size", "PRICES[x]"),
            ("Size", "{'big': self.a}.get(x)"),
            ("Size", "x.upper()"),
            ("Size", "Size(x); self.db.execute('select ?', (x,))"),
            ("Size", "self.x = {'size': x}", "self.x == self.answer"),
            ("Size", "self.all.append((x, 1))", "('big', 1) in self.all"),
            ("Size = Size.SMALL", "self.x = x", "self.x == self.stored"),
            ("Size", "return f'a {x} one'"),
            ("Size", "self.x = x", "self.x == 'big'"),
            ("Size", "self.x, self.done = x, True", "self.x == self.wanted()"),
            ("Size", "self.x = x; list(Size)", "self.x == self.answer"),
            ("Size", "self.x = x", "self.x == Size.BIG.value"),
            ("Size", "self.all.append(x)", "self.all == ['big']"),
            ("Book = None", "x.get('title')"),
            ("Book", "title_of(x)"),
            ("Book", "x = Book(**x); x.title"),
            ("Book", "json.dumps(x)"),
            ("Book", "json.dumps({'bought': x})"),
            ("Book", "'title' in x"),
            ("List[Book]", "[one['title'] for one in x]"),
            ("List[Book]", "for i, one in enumerate(x): one['title']"),
            ("Order", "x['book']['title']"),
        ):
            with self.subTest(code):
                self.assertIsNotNone(self.use(*code))

    def test_uses_as_the_type(self):
        for code in (
            ("Size", "x == self.size"),
            ("Size", "x is Size.BIG"),
            ("Size", "x in (Size.BIG, Size.SMALL)"),
            ("Size", "COSTS[x]", "0", "COSTS = {Size.BIG: 2}"),
            ("Size", "self.x = x", "self.x == Size.BIG"),
            ("Size", "self.x = x", "self.x == Size(self.answer)"),
            ("Size", "x = x.value; x == 'big'"),
            ("Size", "print(f'{x}'); PRICES[x.value]"),
            ("Size", "{Size.BIG: 2}[x]"),
            ("Book", "x.title.upper()"),
            ("Book", "x = dataclasses.asdict(x); x['title']"),
            ("Book", "json.dumps(dataclasses.asdict(x), default=str)"),
            ("List[Book]", "x[0].title if x != [] else len(x)"),
            ("Dict[str, Book]", "'a' in x and x['a'].title"),
            ("Order", "'book' in x and x['book'].title"),
        ):
            with self.subTest(code):
                self.assertIsNone(self.use(*code))
