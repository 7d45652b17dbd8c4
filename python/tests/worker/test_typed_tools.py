"""Typed parameters of tools. needs_packages.py has the tests with pydantic."""

import importlib.util
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

from focus_worker.boundary.pydantic_types import BadArgument
from focus_worker.boundary.typed_tools import TypedTool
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

%s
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
        tool = TypedTool("buy", kind.buy, kind)
        return tool.schema["parameters"]["properties"]["x"], lambda value: tool.convert({"x": value})["x"]


class Plain(Case):
    def test_an_enum_of_texts(self):
        for hint in ("Size", '"Size", other: "Missing" = 1'):
            schema, convert = self.load(hint, "x.value")
            self.assertEqual(schema, SIZE | ABOUT)
            self.assertIs(convert("big"), self.module.Size.BIG)
            self.assertRaisesRegex(BadArgument, "x: must be one of", convert, "BIG")

    def test_the_hint_decides_whatever_the_code_does(self):
        for body in ("self.x = x", "x == 'big'", "Size[x]", "json.dumps(x)"):
            schema, convert = self.load("Size", body)
            self.assertEqual((schema, convert("big"), self.warnings), (SIZE | ABOUT, self.module.Size.BIG, []))

    def test_an_attribute_asks_for_json(self):
        for declared in (False, True):
            schema, convert = self.load("Size", declared=declared)
            self.assertEqual((schema, convert("big")), (SIZE | ABOUT, self.module.Size.BIG if declared else "big"))
            self.assertEqual(self.warnings, [])
        self.assertRaisesRegex(Unsupported, "typed_arguments of buy is 'no'", self.load, "Size", declared="no")

    def test_bare_containers(self):
        self.assertEqual(self.load("List")[0], {"type": "array"} | ABOUT)
        self.assertEqual(self.load("Dict")[0], {"type": "object"} | ABOUT)

    def test_without_pydantic(self):
        with mock.patch.dict(sys.modules, pydantic=None):
            self.assertRaisesRegex(Unsupported, "for a Book, .* Install pydantic", self.load, "Book")
            schema, convert = self.load("Book", declared=False)
        self.assertEqual((schema, convert({"title": "A"})), (ABOUT, {"title": "A"}))
        self.assertRegex(self.warnings[0], "parameter x of the tool buy .* Install pydantic")
