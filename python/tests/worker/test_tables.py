"""The quick copy of large containers. copy.deepcopy is the oracle."""

import collections
import copy
import random
import sys
import unittest
from collections.abc import Callable
from typing import Any

from focus_worker.environments.shared import separate_copy
from focus_worker.environments.tables import deep_copy


class Holder:
    def __init__(self, **attributes: Any) -> None:
        vars(self).update(attributes)


class Sharing(Holder):
    def __deepcopy__(self, memo: Any) -> "Sharing":
        return Sharing(**vars(self))


def shape_of(original: Any, other: Any) -> list[Any]:
    """Lists each part of a copy in order, with the first place that has the same object, also in the original."""
    places: dict[int, int] = {}
    shape: list[Any] = []
    todo = [other, original]
    while todo:
        value = todo.pop()
        if isinstance(value, (str, int, float, type(None))):
            shape.append(repr(value))
        elif id(value) in places:
            shape.append(places[id(value)])
        else:
            places[id(value)] = len(shape)
            shape.append(type(value))
            holder = vars(value) if isinstance(value, Holder) else value
            todo += [*holder, *holder.values()] if isinstance(holder, dict) else holder
    return shape


def random_state(seed: int) -> Holder:
    """Returns tables with aliases and circles. Every second one also has parts that are not plain."""
    draw = random.Random(seed)
    made: list[Any] = [[]]

    def scalar() -> Any:
        return draw.choice([None, True, 1.0, "text", draw.randrange(10**6), (1, ("a", 2))])

    def value(depth: int, size: int) -> Any:
        if not depth or draw.random() < 0.2:
            return draw.choice(made) if draw.random() < 0.2 else scalar()
        items = [value(depth - 1, draw.randrange(4)) for _ in range(size)]
        kinds: list[Callable[[], Any]] = [
            lambda: items,
            lambda: {(scalar(), i) if seed % 3 == 0 else f"key {i}": item for i, item in enumerate(items)},
            lambda: {draw.randrange(10**6) for _ in range(7 * size)},
        ]
        if seed % 2 and draw.random() < 0.03:
            kinds = [lambda: tuple(items), lambda: Holder(items=items), lambda: collections.deque(items)]
        made.append(draw.choice(kinds)())
        return made[-1]

    tables = [value(3, 70) for _ in range(3)]
    made[0].append(draw.choice(tables))
    return Holder(first=tables[0], inner=Holder(more={"tables": tables[1:]}), current=draw.choice(made))


def calls_in(work: Callable[[], object]) -> int:
    """Counts the calls of functions that are written in Python."""
    events: list[str] = []
    sys.setprofile(lambda _, event, __: events.append(event))
    try:
        work()
    finally:
        sys.setprofile(None)
    return events.count("call")


class Copies(unittest.TestCase):
    def test_a_copy_has_the_values_the_order_and_the_aliases_of_a_deep_copy(self) -> None:
        for seed in range(60):
            state = random_state(seed)
            want = shape_of(state, copy.deepcopy(state))
            self.assertTrue(shape_of(state, deep_copy(state)) == want, f"seed {seed}")
            self.assertTrue(shape_of(state, separate_copy(state)) == want, f"seed {seed}")

    def test_a_list_in_a_tuple_is_not_shared(self) -> None:
        state = Holder(rows=[(i, (i, [])) for i in range(100)])
        deep_copy(state).rows[5][1][1].append("seen")
        self.assertEqual(state.rows[5], (5, (5, [])))

    def test_a_function_in_a_table_is_still_refused(self) -> None:
        state = Holder()
        state.rows = [*range(100), lambda: state]
        self.assertRaisesRegex(TypeError, "a copy would share", separate_copy, state)

    def test_the_items_of_a_table_are_not_visited_one_by_one(self) -> None:
        def calls(make: Callable[[int], Holder], size: int) -> int:
            state = [make(size)]
            return calls_in(lambda: separate_copy(state))

        for name, make in {
            "texts": lambda size: Holder(docs=[f"text {i}" for i in range(size)]),
            "rows": lambda size: Holder(inner=Holder(docs={i: {"tags": ["a"], "at": (i, 1)} for i in range(size)})),
            "a class that shares": lambda size: Sharing(docs=[{"id": i} for i in range(size)]),
        }.items():
            with self.subTest(name):
                calls(make, 100)  # the first copy of a class fills a cache of copyreg
                self.assertEqual(calls(make, 1000), calls(make, 100))
