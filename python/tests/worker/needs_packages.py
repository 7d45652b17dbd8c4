"""Tests of the worker with pydantic and NumPy. The stage `worlds` runs them."""

import json
import operator
import re
from typing import Annotated

import numpy.random
import pydantic
import test_common_seed
import test_randomness
from focus_worker.boundary.pydantic_types import BadArgument
from focus_worker.boundary.typed_tools import TypedTool
from focus_worker.runtime.calls import Unsupported
from test_typed_tools import ABOUT, BOOK, Case

GUEST = """
import datetime, pydantic
class Guest(pydantic.BaseModel, strict=True):
    born: datetime.date
    bags: int = pydantic.Field(0, le=2)
"""


class WithPydantic(Case):
    def test_dataclasses_in_a_list(self):
        schema, convert = self.load("List[Book] = None", "x[0].title")
        self.assertEqual(schema, {"type": "array", "items": BOOK, "nullable": True} | ABOUT)
        self.assertEqual(convert([{"title": "A", "size": "big"}]), [self.module.Book("A", self.module.Size.BIG)])
        self.assertIsNone(convert(None))

    def test_a_typed_dict_that_holds_itself(self):
        schema, convert = self.load("Order", "x['book'].title")
        fields = {"book": BOOK, "more": {"type": "array", "items": {"type": "object"}}}
        self.assertEqual(schema, {"type": "object", "properties": fields} | ABOUT)
        got = convert({"more": [{"book": {"title": "A", "size": "big"}}]})
        self.assertEqual(got, {"more": [{"book": self.module.Book("A", self.module.Size.BIG)}]})

    def test_a_typed_dict_keeps_other_keys(self):
        given = {"note": 1, "more": [{"note": 2}]}
        self.assertEqual(self.load("Order", declared=True)[1](given), given)

    def test_a_typed_dict_of_json_is_checked_only_on_request(self):
        more = "class Key(TypedDict): id: int"
        schema, convert = self.load("Key", more=more)
        self.assertEqual((schema["required"], convert({"note": 1}), self.warnings), (["id"], {"note": 1}, []))
        self.assertRaises(BadArgument, self.load("Key", more=more, declared=True)[1], {"note": 1})

    def test_a_model(self):
        schema, convert = self.load("Guest", "x.born", more=GUEST)
        self.assertEqual(schema["properties"]["bags"], {"type": "integer", "default": 0, "maximum": 2})
        given = {"born": "2001-02-03"}
        self.assertEqual(convert(given), self.module.Guest.model_validate_json(json.dumps(given)))
        self.assertRaisesRegex(BadArgument, "^x.born: Field required$", convert, {})

    def test_a_field_as_a_default(self):
        def book(name: str = pydantic.Field(), bags: int = pydantic.Field(2)):
            return name, bags

        convert = TypedTool("book", book).convert
        for given in ({"name": "A"}, {"name": "A", "bags": 1}):
            self.assertEqual(book(**convert(given)), pydantic.validate_call(book)(**given))
        self.assertRaisesRegex(BadArgument, "name", convert, {})

    def test_fields_describe_and_require_as_in_pydantic(self):
        def book(
            *,
            seat: Annotated[str, pydantic.Field(description="Such as 3A")],
            meals: Annotated[list, pydantic.Field(default_factory=list)],
            name: str = pydantic.Field(description="As in the passport"),
            bags: Annotated[int, pydantic.Field(description="At most 2")] = 1,
            age: int = pydantic.Field(30, description="In years"),
        ):
            return seat, meals, name, bags, age

        tool, want = TypedTool("book", book), pydantic.TypeAdapter(book).json_schema()
        self.assertEqual(tool.parameters["required"], want["required"])
        for name, schema in tool.parameters["properties"].items():
            self.assertEqual(schema.get("description"), want["properties"][name].get("description"), name)
        given = {"seat": "1A", "name": "A"}
        self.assertEqual(tool.call(operator.call, book, given), pydantic.validate_call(book)(**given))

    def test_descriptions_inside_of_records(self):
        more = (
            "import pydantic; from typing import Annotated, NotRequired\n"
            "class Key(TypedDict): id: NotRequired[Annotated[int, 'Of the key']]\n"
            "@dataclasses.dataclass\nclass Room: keys: list[Annotated[Key, 'One key']]\n"
            "class Stay(pydantic.BaseModel):\n"
            "    room: Annotated[Room | None, 'Where']\n"
            "    days: int = pydantic.Field(description='How long')"
        )
        schema, _ = self.load("Annotated[Stay, 'A stay']", more=more)
        texts = re.findall(r'"description": "(.*?)"', json.dumps(schema))
        self.assertEqual(texts, ["Of the key", "One key", "Where", "How long", "What to buy.\\nA stay"])

    def test_a_hint_that_pydantic_refuses(self):
        more = "class Own: pass\n@dataclasses.dataclass\nclass Odd: own: Own"
        self.assertRaisesRegex(Unsupported, "typed_arguments = False", self.load, "Odd", more=more)
        schema, convert = self.load("Odd", more=more, declared=False)
        self.assertEqual((schema, convert({"own": 1})), (ABOUT, {"own": 1}))
        self.assertIn("a hint that pydantic can read", self.warnings[0])


class WithNumPy(test_common_seed.Generators):
    module = numpy.random


class DrawsOfNumPy(test_randomness.Draws):
    def test_the_pieces_of_a_call_go_on_with_its_numbers(self):
        self.check_pieces(numpy.random.random, lambda seed: numpy.random.RandomState(seed % 2**32))
