"""Rewrites a reward or an environment in ways that change nothing outside focus."""

import ast
import pathlib

from focus_worker.runtime.blame import JobError
from focus_worker.runtime.calls import Unsupported
from played import Played

ROOT = pathlib.Path(__file__).parents[3]
WRAPPERS = """
import functools
def _bare(function):
    def call(*args, **kwargs):
        return function(*args, **kwargs)
    return call
def _wraps(function):
    return functools.wraps(function)(_bare(function))
class _Wrapper:
    def __init__(self, function):
        self.function = function
    def __call__(self, *args, **kwargs):
        return self.function(*args, **kwargs)
"""


def example(path):
    return (ROOT / path).read_text()


def without_hints(source):
    tree = ast.parse(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.arg):
            node.annotation = None
        elif isinstance(node, ast.FunctionDef):
            node.returns = None
    return ast.unparse(tree)


def rewritten(source, name, change):
    """Applies change to a function, or to each public method of a class."""
    tree = ast.parse(source)
    top = next(node for node in tree.body if getattr(node, "name", "") == name)
    for node in top.body if isinstance(top, ast.ClassDef) else [top]:
        if isinstance(node, ast.FunctionDef) and node.name[0] != "_":
            change(node)
    return ast.unparse(tree) + "\n"


def delegating(target):
    def change(node):
        names = [one.arg for one in node.args.args if one.arg != "self" or not target.startswith("self.")]
        names += [f"**{node.args.kwarg.arg}"] if node.args.kwarg else []
        docstring = node.body[:1] if ast.get_docstring(node) else []
        node.body = docstring + ast.parse(f"return {target.format(node.name)}({', '.join(names)})").body

    return change


def add_keywords(node):
    node.args.kwarg = node.args.kwarg or ast.arg("unused")


def make_async(node):
    node.__class__ = ast.AsyncFunctionDef


def add_decorator(node):
    node.decorator_list.append(ast.Name("_wraps"))


def add_bare_decorator(node):
    if node.name in ("score", "step", "get_reward"):  # it would hide the parameters of a tool from TRL too
        node.decorator_list.append(ast.Name("_bare"))


class Edits(Played):
    def edits(self, source, name):
        """Returns the edited texts by the names of the edits."""
        is_class = name[0].isupper()
        method = ".{}" * is_class
        module = self.module(source)
        renamed = source.replace(f"class {name}:", "class _moved:").replace(f"def {name}(", "def _moved(")
        wrapped = f"{WRAPPERS}{source}\n{name} = _Wrapper({name})"
        if is_class:
            wrapped = rewritten(source, name, delegating("self.inner.{}")) + (
                f"import {module}\n"
                f"{name}.__init__ = lambda self, **args: setattr(self, 'inner', {module}.{name}(**args))\n"
                f"{name}.done = property(lambda self: getattr(self.inner, 'done', False))"
            )
        moved = rewritten(source, name, delegating(f"{module}.{name}{method}"))
        return {
            "none": source,
            "a function": renamed + "\n" + rewritten(source, name, delegating("_moved" + method)),
            "a module": f"{moved}_own = {name}\nimport {module}\nfrom {module} import *\n{name} = _own",
            "a decorator": WRAPPERS + rewritten(source, name, add_decorator),
            "a bare decorator": WRAPPERS + rewritten(source, name, add_bare_decorator),
            "a partial": f"import functools\n{renamed}\n{name} = functools.partial(_moved)",
            "a wrapper class": wrapped,
            "**kwargs": rewritten(source, name, add_keywords),
            "async": rewritten(source, name, make_async),
            "quoted hints": "from __future__ import annotations\n" + source,
            "no source": source,
        }

    def check(self, source, name, run, want):
        """With hints, each edit gives what is wanted and no warning. Without, a warning or a refusal names a hint."""
        for edit, text in self.edits(source, name).items():
            with self.subTest(edit, source=source[:70]):
                self.assertEqual(run(text, has_source=edit != "no source"), want)
                self.assertEqual(self.warnings, "")
        for edit, text in self.edits(without_hints(source), name).items():
            with self.subTest(edit, source=source[:70], hints=False):
                try:
                    got = run(text, has_source=edit != "no source")
                except Unsupported as refusal:
                    self.assertIn("env.convention", str(refusal))
                    continue
                except JobError as refusal:
                    self.assertIn("type hint", str(refusal))
                    continue
                except TypeError as error:
                    got = error
                if got != want:
                    self.assertIn("type hint", self.warnings, got)

    def check_reward(self, source, samples, want):
        self.check(source, "score", lambda text, **keys: self.scores(text, samples, **keys), want)

    def check_class(self, source, name, row, moves, want, **args):
        self.check(source, name, lambda text, **keys: self.play(text, name, row, moves, args=args, **keys), want)
