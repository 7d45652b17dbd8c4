"""Follows a completion through the source of a reward, to see whether it is used as a text or as messages.

The result keeps the rewards of released jobs, and causes warnings. It can miss a use.
"""

from __future__ import annotations

import ast
import inspect
import textwrap
import types
from contextlib import suppress
from typing import Any

from ..boundary.hints import innermost, layers_of
from ..boundary.reward_texts import MESSAGES, TEXT
from ..runtime.blame import is_library
from ..runtime.reach import Reach, attributes

# The depth of a value says what it holds: a batch is a list of completions, and a completion can be a list of messages.
# So an item of a list has a depth that is one less.
OTHER, MESSAGE, COMPLETION, BATCH = range(4)
MAX_CALLS = 200
TEXT_METHODS = set(dir(str)) - set(dir(list))
PARSERS = {"loads", "safe_load", "literal_eval", "model_validate_json"}
TEXT_FUNCTIONS = {*PARSERS, "int", "float"}
PATTERN_FUNCTIONS = {"search", "match", "fullmatch", "findall", "finditer", "sub"}
SAME_ITEMS = {"list", "tuple", "reversed", "sorted", "iter", "filter", "deepcopy", "tqdm"}


def definition_of(function: Any) -> Any:
    """Returns the syntax tree of a function, or None if it has no source."""
    with suppress(OSError, TypeError, SyntaxError):
        source = inspect.getsource(function)
        # A text of several lines in a method can begin at the margin, so the method cannot be dedented.
        tree = ast.parse("if 1:\n" + textwrap.indent(source, " "))
        kinds = ast.Lambda if function.__name__ == "<lambda>" else (ast.FunctionDef, ast.AsyncFunctionDef)
        return next((node for node in ast.walk(tree) if isinstance(node, kinds)), None)
    return None


def forms_used(function: object, parameter: str, depth: int) -> set[str]:
    """Returns the forms in which a function reads a parameter: TEXT, MESSAGES, both or neither."""
    return findings_of(function, parameter, depth).forms


def findings_of(function: object, parameter: str, depth: int) -> Findings:
    findings = Findings(function)
    with suppress(RecursionError):
        findings.enter(function, [], {parameter: depth})
    return findings


def ignores(function: object, parameter: str) -> bool:
    """Says whether the source of a function shows that it never reads a parameter. `len(completions)` does not count."""
    node = definition_of(function) if inspect.isfunction(function) and innermost(function) is function else None
    if node is None:
        return False
    tree = ast.parse(ast.unparse(node).replace("len(completions)", "len()"))
    return not any(name_of(one) == parameter for one in ast.walk(tree))


class Findings:
    """The forms in which one parameter is read, in all functions that it is passed to."""

    def __init__(self, root: object) -> None:
        self.home = str(getattr(innermost(root), "__module__", "")).partition(".")[0]
        self.forms: set[str] = set()
        self.calls = 0
        self.is_sure = True  # each function had a source; in any other, a key can belong to another value

    def enter(self, called: object, positional: list[int], named: dict[str, int]) -> int:
        """Follows a call with arguments of these depths, and returns the depth of its result."""
        layers = layers_of(called)
        function = layers[-1]
        if not inspect.isfunction(function):
            return OTHER
        if is_library(function.__code__.co_filename) and str(function.__module__).partition(".")[0] != self.home:
            return OTHER
        node = definition_of(function)
        if node is None:
            self.is_sure = False
            reach = Reach(function, None)
            if reach.texts() & {"content", "tool_calls"}:
                self.forms.add(MESSAGES)
            elif any(PARSERS.intersection(code.co_names) for code in reach.codes):
                self.forms.add(TEXT)
            return OTHER
        values = dict(function.__globals__)
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
            with suppress(ValueError):  # it has no value yet
                values[name] = cell.cell_contents
        owners = [one.__self__ for one in layers if inspect.ismethod(one)]
        values.update(zip(function.__code__.co_varnames, owners))
        return BodyReader(self, values, {}).run(node, [OTHER] * len(owners) + positional, named)


class BodyReader(ast.NodeVisitor):
    """Follows the completion through one function. Each method visit_* returns the depth of its expression."""

    def __init__(self, findings: Findings, values: dict[str, object], depths: dict[str, int]) -> None:
        self.findings = findings
        self.values = values
        self.depths = depths
        self.returned = OTHER

    def run(
        self, node: ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda, positional: list[int], named: dict[str, int]
    ) -> int:
        self.findings.calls += 1
        if self.findings.calls > MAX_CALLS:
            return OTHER
        names = [one.arg for one in node.args.posonlyargs + node.args.args]
        self.depths.update({**dict.fromkeys(names, OTHER), **dict(zip(names, positional)), **named})
        if isinstance(node, ast.Lambda):
            return self.depth(node.body)
        for statement in node.body:
            self.visit(statement)
        return self.returned

    def depth(self, node: ast.AST | None) -> int:
        return OTHER if node is None else max(OTHER, self.visit(node) or OTHER)

    def bind(self, target: ast.AST, depth: int) -> None:
        if isinstance(target, ast.Name):
            self.depths[target.id] = depth
        for item in getattr(target, "elts", ()):
            self.bind(item, depth - 1)

    def bind_items(self, target: ast.AST, source: ast.expr) -> None:
        """Binds the variables of a loop."""
        if isinstance(source, ast.Call) and isinstance(target, ast.Tuple):
            sources = {"zip": source.args, "enumerate": [ast.Constant(0), *source.args]}.get(name_of(source.func))
            if sources:
                for item, one in zip(target.elts, sources):
                    self.bind_items(item, one)
                return
        self.bind(target, self.depth(source) - 1)

    def visit_Name(self, node: ast.Name) -> int:
        return self.depths.get(node.id, OTHER)

    def visit_Assign(self, node: ast.Assign | ast.AnnAssign | ast.NamedExpr) -> int:
        depth = self.depth(node.value)
        for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
            self.bind(target, depth)
        return depth

    visit_AnnAssign = visit_NamedExpr = visit_Assign

    def visit_Return(self, node: ast.Return) -> None:
        self.returned = max(self.returned, self.depth(node.value))

    def visit_FunctionDef(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> None:
        self.values[node.name] = node
        self.follow(node, [], {})  # an inner function can read the variables around it

    visit_AsyncFunctionDef = visit_FunctionDef

    def visit_If(self, node: ast.If) -> None:
        self.visit(node.test)
        before = self.depths
        ends = []
        for branch in (node.body, node.orelse):
            self.depths = dict(before)
            for statement in branch:
                self.visit(statement)
            ends.append(self.depths)
        self.depths = {name: max(end.get(name, OTHER) for end in ends) for name in {*ends[0], *ends[1]}}

    def visit_For(self, node: ast.For) -> None:
        self.bind_items(node.target, node.iter)
        for statement in node.body + node.orelse:
            self.visit(statement)

    def visit_ListComp(self, node: ast.ListComp | ast.GeneratorExp | ast.SetComp | ast.DictComp) -> int:
        inner = BodyReader(self.findings, self.values, dict(self.depths))
        for loop in node.generators:
            inner.bind_items(loop.target, loop.iter)
            for condition in loop.ifs:
                inner.visit(condition)
        item = inner.depth(node.value if isinstance(node, ast.DictComp) else node.elt)
        return item + 1 if item else OTHER

    visit_GeneratorExp = visit_SetComp = visit_DictComp = visit_ListComp

    def visit_IfExp(self, node: ast.IfExp) -> int:
        self.visit(node.test)
        return max(self.depth(node.body), self.depth(node.orelse))

    def visit_BoolOp(self, node: ast.BoolOp) -> int:
        return max(map(self.depth, node.values))

    def visit_BinOp(self, node: ast.BinOp) -> int:
        depth = max(self.depth(node.left), self.depth(node.right))
        return depth if isinstance(node.op, ast.Add) else OTHER

    def visit_Subscript(self, node: ast.Subscript) -> int:
        depth = self.depth(node.value)
        self.visit(node.slice)
        if isinstance(node.slice, ast.Slice):
            return depth
        if depth == MESSAGE:
            self.findings.forms.add(MESSAGES)
        return depth - 1

    def visit_Attribute(self, node: ast.Attribute) -> None:
        depth = self.depth(node.value)
        if depth == MESSAGE and node.attr in ("get", "items", "values"):
            self.findings.forms.add(MESSAGES)
        if depth == COMPLETION and node.attr in TEXT_METHODS:
            self.findings.forms.add(TEXT)

    def visit_Compare(self, node: ast.Compare) -> None:
        sides = [node.left, *node.comparators]
        is_equation = isinstance(node.ops[0], (ast.Eq, ast.NotEq))
        # Printed messages can contain an answer, but they never equal one.
        depths = [self.depth(printed_by(side) if is_equation else side) for side in sides]
        if isinstance(node.ops[0], (ast.In, ast.NotIn)) and depths[:2] == [OTHER, COMPLETION]:
            self.findings.forms.add(TEXT)
        fits_messages = any(isinstance(side, ast.List) or ast.unparse(side) in ("None", "''") for side in sides)
        if is_equation and sorted(depths) == [OTHER, COMPLETION] and not fits_messages:
            self.findings.forms.add(TEXT)

    def visit_Call(self, node: ast.Call) -> int:
        self.visit(node.func)
        name = name_of(node.func)
        positional = [self.depth(one) for one in node.args]
        named = {one.arg or "": self.depth(one.value) for one in node.keywords}
        if not any([*positional, *named.values()]):
            return OTHER
        if COMPLETION in positional:
            self.note_call(name, node)
        for i, argument in enumerate(node.args[:-1]):  # as in map(text_of, completions) or pool.submit(judge, one)
            rest = [max(OTHER, depth - (name in ("map", "filter"))) for depth in positional[i + 1 :]]
            self.follow(self.value_of(argument), rest, {})
        if name in SAME_ITEMS or name == "next":
            return max(positional, default=OTHER) - (name == "next")
        return self.follow(self.value_of(node.func), positional, named)

    def note_call(self, name: str, node: ast.Call) -> None:
        """Notes what a function of a library expects of the completion that it gets."""
        owner = self.value_of(node.func.value) if isinstance(node.func, ast.Attribute) else None
        is_pattern = type(owner).__module__ == "re" or attributes(owner).get("__name__") == "re"
        if name in TEXT_FUNCTIONS or name in PATTERN_FUNCTIONS and is_pattern:
            self.findings.forms.add(TEXT)
        if name == "apply_chat_template":
            self.findings.forms.add(MESSAGES)
        if name in ("isinstance", "hasattr", "type"):
            self.findings.forms.update((TEXT, MESSAGES))

    def follow(self, called: object, positional: list[int], named: dict[str, int]) -> int:
        if isinstance(called, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
            return BodyReader(self.findings, self.values, dict(self.depths)).run(called, positional, named)
        return self.findings.enter(called, positional, named)

    def value_of(self, node: ast.AST) -> Any:
        """Returns what a name or an attribute stands for, or None. It runs no property."""
        if isinstance(node, ast.Name):
            return self.values.get(node.id)
        if not isinstance(node, ast.Attribute):
            return node if isinstance(node, ast.Lambda) else None
        owner = self.value_of(node.value)
        if owner is None:
            return None
        value = inspect.getattr_static(owner, node.attr, None)
        is_method = isinstance(value, (types.FunctionType, staticmethod, classmethod))
        return getattr(owner, node.attr) if is_method else value


def printed_by(node: ast.expr) -> ast.expr:
    """Returns the x of str(x) or f"{x}", or else the node itself."""
    if isinstance(node, ast.Call) and name_of(node.func) == "str" and node.args:
        return node.args[0]
    if isinstance(node, ast.JoinedStr) and len(node.values) == 1 and isinstance(node.values[0], ast.FormattedValue):
        return node.values[0].value
    return node


def name_of(node: ast.AST) -> str:
    return str(getattr(node, "attr", None) or getattr(node, "id", ""))
