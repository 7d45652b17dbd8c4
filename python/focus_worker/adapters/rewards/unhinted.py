"""Recognizes the idioms of public rewards that have no type hints. It is never asked about a parameter with a hint.

Many rewards for TRL read `completion[0]["content"]`, because the prompts of their authors were messages. With a text,
that line could only fail. So such a reward gets messages for any prompt. A reward that would get messages and reads a
text is asked for a hint, because `"42" in completion` would be false without an error.
"""

from __future__ import annotations

import ast
import inspect
import re
from contextlib import suppress

from ...boundary.hints import innermost
from ...boundary.reward_texts import MESSAGES, TEXT
from ...runtime.reach import Reach
from ..sources import Definition, definition_of, name_of

MESSAGE_KEYS = ("content", "role", "tool_calls")
# These functions return their argument's items, or one of them.
SAME_ITEMS = {"deepcopy", "filter", "iter", "list", "next", "reversed", "sorted", "tqdm", "tuple"}
TEXT_METHODS = set(dir(str)) - set(dir(list))
TEXT_FUNCTIONS = {"findall", "finditer", "float", "fullmatch", "int", "literal_eval", "loads"}
# An item of a list has a depth that is one less than that of the list.
OTHER, MESSAGE, COMPLETION, BATCH = range(4)
EITHER = "either"  # the code asks which form it has got


def mentions_messages(source: str) -> bool:
    """Says whether a source looks up a key that messages have, in any value."""
    # The key of a judge's answer, as in choice['message']['content'], does not count.
    return re.search(r"(?<!\['message'\])(\[|get\()'(content|role|tool_calls)'", source) is not None


def looks_like_easyr1(source: str) -> bool:
    """Says whether a source has the keys of EasyR1's input and of its result."""
    return "'overall'" in source and "['response']" in source


def ignores(function: object, parameter: str) -> bool:
    """Says whether the source of a function shows that it never reads a parameter. `len(completions)` does not count."""
    node = definition_of(function) if inspect.isfunction(function) and innermost(function) is function else None
    if node is None:
        return False
    tree = ast.parse(ast.unparse(node).replace("len(completions)", "len()"))
    return not any(name_of(one) == parameter for one in ast.walk(tree))


def forms_read(function: object, parameter: str) -> set[str] | None:
    """Returns the forms in which a function is seen to read a parameter: any of TEXT, MESSAGES and EITHER.

    It is None if the code has a key of messages, and no source shows whose key that is.
    """
    reach = Reach(function, None)
    own = definition_of(innermost(function))
    if own is None:
        return None if mentions_messages(reach.source()) else set()
    helpers = {code.co_name: node for code in reach.codes if (node := definition_of(code))}
    forms: set[str] = set()
    with suppress(RecursionError):  # a sum of a thousand texts is that deep
        Uses(helpers, forms, {parameter: COMPLETION if parameter in ("completion", "prompt") else BATCH}).read(own)
    return forms


class Uses(ast.NodeVisitor):
    """Follows one parameter through a function and its helpers. Each visit returns the depth of its expression."""

    def __init__(self, helpers: dict[str, Definition], forms: set[str], depths: dict[str, int]) -> None:
        self.helpers = helpers
        self.forms = forms
        self.depths = depths  # the variables that hold a part of the parameter

    def read(self, function: Definition) -> None:
        for node in function.body if isinstance(function.body, list) else [function.body]:
            self.visit(node)

    def depth(self, node: ast.AST | None) -> int:
        return max(OTHER, node and self.visit(node) or OTHER)

    def bind(self, target: ast.expr, depth: int) -> None:
        if isinstance(target, ast.Name):
            self.depths = {**self.depths, target.id: depth}

    def bind_items(self, target: ast.expr, source: ast.expr) -> None:
        """Binds the variables of a loop."""
        if isinstance(target, ast.Tuple) and isinstance(source, ast.Call):
            sources = {"zip": source.args, "enumerate": [ast.Constant(0), *source.args]}.get(name_of(source.func), [])
            for item, one in zip(target.elts, sources, strict=False):
                self.bind_items(item, one)
        self.bind(target, self.depth(source) - 1)

    def look_up(self, holder: ast.expr, key: ast.expr) -> int:
        depth = self.depth(holder)
        if depth and isinstance(key, ast.Constant) and key.value in MESSAGE_KEYS:
            self.forms.add(MESSAGES)
        return depth if isinstance(key, ast.Slice) else depth - 1

    def visit_Name(self, node: ast.Name) -> int:
        return self.depths.get(node.id, OTHER)

    def visit_Subscript(self, node: ast.Subscript) -> int:
        self.visit(node.slice)
        return self.look_up(node.value, node.slice)

    def visit_Attribute(self, node: ast.Attribute) -> None:
        if self.depth(node.value) == COMPLETION and node.attr in TEXT_METHODS:
            self.forms.add(TEXT)

    def visit_Compare(self, node: ast.Compare) -> None:
        sides = [node.left, *node.comparators]
        depths = [self.depth(side) for side in sides]
        is_search = isinstance(node.ops[0], (ast.In, ast.NotIn)) and depths[:2] == [OTHER, COMPLETION]
        is_equation = isinstance(node.ops[0], (ast.Eq, ast.NotEq)) and sorted(depths) == [OTHER, COMPLETION]
        fits_messages = any(isinstance(side, ast.List) or ast.unparse(side) in ("None", "''") for side in sides)
        if is_search or is_equation and not fits_messages:
            self.forms.add(TEXT)

    def visit_Assign(self, node: ast.Assign | ast.AnnAssign | ast.NamedExpr) -> int:
        depth = self.depth(node.value)
        self.bind(node.targets[0] if isinstance(node, ast.Assign) else node.target, depth)
        return depth

    visit_AnnAssign = visit_NamedExpr = visit_Assign

    def visit_If(self, node: ast.If) -> None:
        self.visit(node.test)
        before = self.depths
        ends = []
        for branch in (node.body, node.orelse):
            self.depths = before
            for statement in branch:
                self.visit(statement)
            ends.append(self.depths)
        self.depths = {name: max(end.get(name, OTHER) for end in ends) for name in {*ends[0], *ends[1]}}

    def visit_IfExp(self, node: ast.IfExp) -> int:
        self.visit(node.test)
        return max(self.depth(node.body), self.depth(node.orelse))

    def visit_BoolOp(self, node: ast.BoolOp) -> int:
        return max(map(self.depth, node.values))

    def visit_For(self, node: ast.For) -> None:
        self.bind_items(node.target, node.iter)
        for statement in (*node.body, *node.orelse):
            self.visit(statement)

    def visit_ListComp(self, node: ast.ListComp | ast.GeneratorExp | ast.SetComp | ast.DictComp) -> int:
        inner = Uses(self.helpers, self.forms, self.depths)
        for loop in node.generators:
            inner.bind_items(loop.target, loop.iter)
            for condition in loop.ifs:
                inner.visit(condition)
        item = inner.depth(node.value if isinstance(node, ast.DictComp) else node.elt)
        return item and item + 1

    visit_GeneratorExp = visit_SetComp = visit_DictComp = visit_ListComp

    def visit_Call(self, node: ast.Call) -> int:
        name = name_of(node.func)
        positional = [self.depth(one) for one in node.args]
        named = {one.arg or "": self.depth(one.value) for one in node.keywords}
        if isinstance(node.func, ast.Attribute) and name == "get" and node.args:
            return self.look_up(node.func.value, node.args[0])
        self.visit(node.func)
        if COMPLETION in positional and name not in self.helpers:
            if name in TEXT_FUNCTIONS or ast.unparse(node.func).startswith("re."):
                self.forms.add(TEXT)
            if name in ("hasattr", "isinstance", "type"):
                self.forms.add(EITHER)
        self.follow(node.func, positional, named)
        for i, argument in enumerate(node.args):  # as in map(text_of, completions) or pool.submit(judge, one)
            self.follow(argument, [depth - (name in ("map", "filter")) for depth in positional[i + 1 :]], {})
        return max(positional, default=OTHER) - (name == "next") if name in SAME_ITEMS else OTHER

    def follow(self, called: ast.expr, positional: list[int], named: dict[str, int]) -> None:
        """Reads a helper that gets parts of the parameter."""
        helper = called if isinstance(called, ast.Lambda) else self.helpers.get(name_of(called))
        if helper is None or max([OTHER, *positional, *named.values()]) == OTHER:
            return
        parameters = [one.arg for one in helper.args.posonlyargs + helper.args.args if one.arg not in ("self", "cls")]
        others = {name: one for name, one in self.helpers.items() if one is not helper}  # a helper can call itself
        Uses(others, self.forms, {**dict(zip(parameters, positional, strict=False)), **named}).read(helper)
