"""Finds out whether the code of a tool may use a typed parameter as JSON, against its hint.

Release 0.5.0 gave all tools JSON, so such code has worked, and must keep its rewards. Only a use that cannot work with
JSON rules that out. The search follows the value through variables, loops, attributes of `self`, and calls of the
user's functions.
"""

from __future__ import annotations

import ast
import inspect
import typing
from collections.abc import Iterator
from contextlib import suppress
from enum import Enum
from types import FunctionType
from typing import Any

from ..boundary.hints import options_of, signature_of
from ..boundary.records import classes_in, fields_of, is_enum, is_record, is_typed_dict
from ..boundary.typed_tools import JsonUse
from ..runtime.blame import is_library
from .bodies import definition_of, name_of

PASSES = 4  # each pass over the code follows the value at least one step further
CONTAINERS = (list, tuple, set, frozenset, dict)

Position = tuple[int, int]  # a line and a column


def nodes_of(function: object) -> list[ast.AST]:
    """Returns the nodes of a function. There are none without a source."""
    definition = definition_of(function)
    return list(ast.walk(definition)) if definition else []


def item_of(hint: object, key: object = None) -> Any:
    """Returns the hint of what a container holds, or None."""
    for one in options_of(hint):
        if is_typed_dict(one):
            return fields_of(one).get(str(key))
        inner = [part for part in typing.get_args(one) if part is not ...]
        if typing.get_origin(one) is dict and inner:
            return inner[0] if key is None else inner[1]
        if len(inner) == 1:
            return inner[0]
    return None


class ParameterFlow:
    """Knows which expressions hold a parameter of a tool, or a part of it."""

    def __init__(self, tool: object, owner: type, name: str, hint: object) -> None:
        self.owner = owner
        self.bodies: dict[Any, list[ast.AST]] = {}
        self.ends: dict[tuple[Any, str], Position] = {}  # where a variable gets another value, as in `x = x.value`
        # The hints of variables by their function and name. Attributes of `self` have no function.
        self.hints: dict[tuple[Any, str], Any] = {(self.read(tool), name): hint}
        for _ in range(PASSES):
            for function, node in self.nodes():
                self.follow(function, node)
        self.classes = [kind for kind in classes_in(hint) if not is_typed_dict(kind)]
        self.typed_attributes: set[str] = set()  # as after `self.wanted = Size(answer)`
        reset = self.read(getattr(owner, "reset", None))
        for node in self.bodies.get(reset, ()):
            if isinstance(node, ast.Assign) and self.is_typed(reset, node.value):
                self.typed_attributes.update(ast.unparse(one) for one in node.targets if isinstance(one, ast.Attribute))

    def read(self, function: Any) -> Any:
        """Adds the body of a function to the search, and returns the function without its wrappers, or None."""
        function = inspect.unwrap(getattr(function, "func", function))
        function = getattr(function, "__func__", function)
        if not inspect.isfunction(function):
            return None
        if function not in self.bodies:
            self.bodies[function] = nodes_of(function)
        return function

    def nodes(self) -> list[tuple[Any, ast.AST]]:
        return [(function, node) for function, nodes in self.bodies.items() for node in nodes]

    def hint_of(self, function: FunctionType, node: ast.AST | None) -> Any:
        """Returns the type that an expression has if it holds the parameter or a part of it, and otherwise None."""
        if isinstance(node, ast.Name):
            at = (node.lineno, node.col_offset)
            return self.hints.get((function, node.id)) if at <= self.ends.get((function, node.id), at) else None
        if isinstance(node, ast.Attribute):
            return self.hints.get((None, ast.unparse(node)))
        if isinstance(node, ast.Subscript):
            whole = self.hint_of(function, node.value)
            return whole if isinstance(node.slice, ast.Slice) else item_of(whole, getattr(node.slice, "value", 0))
        if isinstance(node, ast.Call) and node.args and ast.unparse(node.func) in ("list", "set", "sorted", "tuple"):
            return self.hint_of(function, node.args[0])
        if isinstance(node, ast.BoolOp):
            return self.hint_of(function, node.values[0])
        return None

    def assign(self, function: FunctionType, target: ast.AST, hint: Any) -> None:
        if hint is None:
            return
        if isinstance(target, ast.Name):
            self.hints.setdefault((function, target.id), hint)
        elif isinstance(target, ast.Subscript):
            self.assign(function, target.value, dict[Any, hint])
        elif ast.unparse(target).startswith("self."):
            self.hints.setdefault((None, ast.unparse(target)), hint)
            for _, method in inspect.getmembers(self.owner, inspect.isfunction):
                self.read(method)

    def follow(self, function: FunctionType, node: ast.AST) -> None:
        if isinstance(node, ast.Assign):
            self.follow_assignment(function, node)
        elif isinstance(node, (ast.AnnAssign, ast.AugAssign)):
            self.assign(function, node.target, self.hint_of(function, node.value))
        elif isinstance(node, (ast.For, ast.comprehension)):
            target, items = node.target, node.iter
            if isinstance(items, ast.Call) and ast.unparse(items.func) == "enumerate" and items.args:
                target, items = getattr(target, "elts", [items])[-1], items.args[0]
            self.assign(function, target, item_of(self.hint_of(function, items)))
        elif isinstance(node, ast.Call):
            self.follow_call(function, node)

    def follow_assignment(self, function: FunctionType, node: ast.Assign) -> None:
        target, value = node.targets[0], node.value
        if isinstance(target, ast.Tuple) and isinstance(value, ast.Tuple):
            for left, right in zip(target.elts, value.elts):
                self.assign(function, left, self.hint_of(function, right))
        elif hint := self.hint_of(function, value):
            self.assign(function, target, hint)
        elif isinstance(target, ast.Name) and target.id in (getattr(one, "id", "") for one in ast.walk(value)):
            self.ends.setdefault((function, target.id), (node.end_lineno or 0, node.end_col_offset or 0))

    def follow_call(self, function: FunctionType, call: ast.Call) -> None:
        hints = [self.hint_of(function, one) for one in call.args]
        named = {one.arg: self.hint_of(function, one.value) for one in call.keywords if one.arg}
        if not any([*hints, *named.values()]):
            return
        if isinstance(call.func, ast.Attribute) and call.func.attr in ("add", "append") and len(hints) == 1:
            item = hints[0]
            self.assign(function, call.func.value, list[item])  # type: ignore[valid-type]
        called = self.value_of(function, call.func)
        if inspect.isfunction(called) and not is_library(called.__code__.co_filename):
            names = [name for name in signature_of(called).parameters if name != "self"]
            for name, hint in [*zip(names, hints), *named.items()]:
                self.assign(self.read(called), ast.Name(name, ast.Store()), hint)

    def value_of(self, function: FunctionType, node: ast.AST) -> Any:
        """Returns a literal, a global variable or an attribute of the class. None means that it is not known."""
        if isinstance(node, ast.Name):
            return self.owner if node.id == "self" else function.__globals__.get(node.id)
        if isinstance(node, ast.Attribute):
            holder = self.value_of(function, node.value)
            is_plain = inspect.ismodule(holder) or inspect.isclass(holder) or is_enum(type(holder))
            return getattr(holder, node.attr, None) if is_plain else None
        with suppress(ValueError, TypeError):
            return ast.literal_eval(node)
        return [self.value_of(function, key) for key in node.keys if key] if isinstance(node, ast.Dict) else None

    def class_of(self, function: FunctionType, node: ast.AST | None) -> Any:
        """Returns the enum or record that an expression is. With `Order | dict`, the code is right to expect both."""
        options = [one for one in options_of(self.hint_of(function, node)) if one is not type(None)]
        return options[0] if options and all(is_enum(one) or is_record(one) for one in options) else None

    def classes_in(self, function: FunctionType, node: ast.AST) -> list[Any]:
        """Returns the enums and records that an expression is or holds, if they do not equal their JSON."""
        parts = node.values if isinstance(node, ast.Dict) else [node]
        found = [kind for part in parts for kind in classes_in(self.hint_of(function, part))]
        return [kind for kind in found if not issubclass(kind, (dict, str, int, float))]

    def needs_json(self, function: FunctionType, node: ast.AST) -> bool:
        """Says whether an operation works only with JSON."""
        if isinstance(node, ast.Attribute) and (kind := self.class_of(function, node.value)):
            has_it = hasattr(kind, node.attr) or node.attr in fields_of(kind)
            return not has_it and hasattr(str if is_enum(kind) else dict, node.attr)
        if isinstance(node, ast.Subscript) and (kind := self.class_of(function, node.value)):
            return is_record(kind) and not hasattr(kind, "__getitem__")
        if isinstance(node, ast.Subscript) and (kind := self.class_of(function, node.slice)):
            return self.value_of(function, node.value) is kind
        if isinstance(node, ast.keyword) and node.arg is None:
            return bool(self.class_of(function, node.value))
        if isinstance(node, ast.Dict):
            return any(self.class_of(function, value) for key, value in zip(node.keys, node.values) if key is None)
        if isinstance(node, ast.Call) and node.args and self.classes_in(function, node.args[0]):
            called = ast.unparse(node.func)
            if called == "isinstance" and self.class_of(function, node.args[0]):
                return ast.unparse(node.args[-1]) in ("dict", "str")
            return called in ("json.dumps", "json.dump") and not {one.arg for one in node.keywords} & {"default", "cls"}
        return False

    def operands_beside(self, function: FunctionType, node: ast.AST) -> Iterator[ast.AST]:
        """Yields the expressions that the parameter is compared with, added to, or looked up in."""
        pairs: list[tuple[ast.AST, ast.AST]] = []
        if isinstance(node, ast.Compare) and not isinstance(node.ops[0], (ast.Is, ast.IsNot)):
            left, right = node.left, node.comparators[0]
            # The keys of a dict can be texts, whatever its values are.
            asks_for_key = isinstance(node.ops[0], (ast.In, ast.NotIn)) and not self.class_of(function, right)
            if asks_for_key and not classes_in(item_of(self.hint_of(function, right))):
                pairs = [(left, right)]
            else:
                pairs = [(left, right), (right, left)]
        elif isinstance(node, ast.BinOp) and isinstance(node.op, ast.Add):
            pairs = [(node.left, node.right), (node.right, node.left)]
        elif isinstance(node, ast.Subscript) and isinstance(node.ctx, ast.Load):
            pairs = [(node.slice, node.value)]
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in ("get", "join"):
            pairs = [(key, node.func.value) for key in node.args[:1]]
        elif type(node).__name__ == "Match":  # Python 3.9 has no such class
            match: Any = node
            pairs = [(match.subject, case.pattern.value) for case in match.cases if is_value_pattern(case.pattern)]
        for own, other in pairs:
            if self.classes_in(function, own) and self.hint_of(function, other) is None:
                yield other

    def needs_type(self, function: FunctionType, node: ast.AST) -> bool:
        """Says whether an operation cannot work with JSON."""
        if isinstance(node, ast.Attribute) and (kind := self.class_of(function, node.value)):
            return node.attr in fields_of(kind) or not hasattr(str if is_enum(kind) else dict, node.attr)
        if isinstance(node, ast.Call) and node.args and name_of(node.func) in ("asdict", "astuple"):
            return bool(self.class_of(function, node.args[0]))
        if isinstance(node, ast.Compare) and isinstance(node.ops[0], (ast.Is, ast.IsNot)):
            return bool(self.class_of(function, node.left)) and self.is_typed(function, node.comparators[0])
        return any(self.is_typed(function, other) for other in self.operands_beside(function, node))

    def is_typed(self, function: FunctionType, node: ast.AST) -> bool:
        """Says whether an expression is like Size.BIG, Size(answer) or a table with such keys."""
        if isinstance(node, (ast.Tuple, ast.List, ast.Set, ast.Dict)):
            items = node.keys if isinstance(node, ast.Dict) else node.elts
            return bool(items) and all(item and self.is_typed(function, item) for item in items)
        if isinstance(node, (ast.Attribute, ast.Subscript, ast.Call)):
            maker = node.func if isinstance(node, ast.Call) else node.value
            if any(name_of(maker) == kind.__name__ for kind in self.classes):
                return True
        value = self.value_of(function, node)
        values = value if type(value) in CONTAINERS and value else [value]
        return ast.unparse(node) in self.typed_attributes or all(type(one) in self.classes for one in values)

    def columns(self) -> set[str]:
        """Returns the attributes in which `reset` keeps a column of the row, such as "self.answer"."""
        nodes = nodes_of(getattr(self.owner, "reset", None))
        parameters = {node.arg for node in nodes if isinstance(node, ast.arg)}
        assignments = [node for node in nodes if isinstance(node, ast.Assign)]
        return {
            ast.unparse(one.targets[0]) for one in assignments if ast.unparse(one.value).split("[")[0] in parameters
        }


def is_value_pattern(pattern: ast.AST) -> bool:
    return type(pattern).__name__ == "MatchValue"


def is_json(value: Any) -> bool:
    """Says whether a value surely is no enum or record, and holds none. An empty container may get some later."""
    if type(value) in CONTAINERS:
        return bool(value) and all(map(is_json, value))
    return type(value) in (str, int, float)


def find_json_use(tool: object, owner: type, name: str, hint: object, *, rows_are_json: bool) -> JsonUse | None:
    """Says how a tool may use a parameter as JSON, or returns None if it needs the type.

    owner is its class, or `object`.
    """
    flow = ParameterFlow(tool, owner, name, hint)
    columns = flow.columns() if rows_are_json else set()
    uses = []
    for function, node in flow.nodes():
        others = flow.operands_beside(function, node)
        is_beside_json = any(is_json(flow.value_of(function, one)) or ast.unparse(one) in columns for one in others)
        if is_beside_json or flow.needs_json(function, node):
            uses.append(node)
    if not uses and any(flow.needs_type(function, node) for function, node in flow.nodes()):
        return None
    suspects = uses or [nodes[0] for nodes in flow.bodies.values() if nodes]
    by_name = any(reads_names(kind, node) for kind in flow.classes if is_enum(kind) for node in suspects)
    return JsonUse(ast.unparse(uses[0]).splitlines()[0] if uses else "", not by_name)


def reads_names(kind: type[Enum], use: ast.AST) -> bool:
    """Says whether a use may expect the names of an enum's members, and the values differ from them."""
    names = [member.name for member in kind if member.name != member.value]
    code = ast.unparse(use)
    has_numbers = not all(isinstance(member.value, str) for member in kind)
    return any(has_numbers or repr(name) in code or f"{kind.__name__}[" in code for name in names)
