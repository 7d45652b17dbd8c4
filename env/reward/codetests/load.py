"""Loads the code of a reply, as a module or as a program whose input is the file /app/input."""

# ruff: noqa: S102
# This is the sandbox.

import builtins
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from types import CodeType
    from typing import Any

REPLY_FILE = "/app/solution.py"
STAR_IMPORTS = "string re datetime copy random operator heapq bisect math itertools functools typing collections"


def add_imports(names: "dict[str, object]") -> None:
    """Adds what a solution on LeetCode can use without an import, such as List and Counter.

    This is most of import_string in LiveCodeBench, and of what APPS puts before a solution (see doc.go).
    """
    modules = [__import__(name) for name in STAR_IMPORTS.split()]
    for module in modules:
        public = getattr(module, "__all__", dir(module))
        # Builtins stay, as there: with math.pow in its place, pow(2, 10, 7) would raise.
        names.update({name: getattr(module, name) for name in public if name[0] != "_" and not hasattr(builtins, name)})
    names.update({module.__name__: module for module in modules})
    names.update(sys=sys, io=__import__("io"), json=__import__("json"), time=__import__("time"))
    names.update(stdin=sys.stdin, stdout=sys.stdout, maxsize=sys.maxsize)


def uses_undefined_names(code: str) -> bool:
    """Reports whether code reads a global variable that it does not define."""
    import symtable

    top = symtable.symtable(code, REPLY_FILE, "exec")
    known = {symbol.get_name() for symbol in top.get_symbols() if symbol.is_assigned() or symbol.is_imported()} | vars(builtins).keys()
    tables = [top]
    for table in tables:
        tables += table.get_children()
        if any(symbol.is_global() and symbol.get_name() not in known for symbol in table.get_symbols()):
            return True
    return False


def allow_deep_recursion() -> None:
    """Sets the limit of LiveCodeBench. A depth-first search is a right answer in a contest."""
    import resource

    sys.setrecursionlimit(50_000)
    # Calls through functools.cache use the stack of C, whose usual 8 MiB do not hold that many.
    wanted = 120 << 20
    soft, hard = resource.getrlimit(resource.RLIMIT_STACK)
    if 0 < soft < wanted and not 0 < hard < wanted:
        resource.setrlimit(resource.RLIMIT_STACK, (wanted, hard))


def read_text(path: str) -> str:
    with open(path, errors="replace") as file:
        return file.read()


def compile_reply(given: str, code: str) -> "tuple[CodeType, CodeType]":
    """Returns the code of the prompt, and that of the reply."""
    try:
        first = compile(given, "<prompt>", "exec")
    except SyntaxError:
        # The prompt can end with the head of the function. BigCodeBench's checker completes it like this.
        first = compile(given + "\n    pass", "<prompt>", "exec")
    try:
        # The reply is compiled alone, so that it can begin with `from __future__ import annotations`.
        return first, compile(code, REPLY_FILE, "exec")
    except SyntaxError:
        # The reply may be only the body of the function. HumanEval's checker always joins the two like this.
        return first, compile(given + "\n" + code, REPLY_FILE, "exec")


def load(name: str, run_prompt: "Callable[[dict[str, Any]], None] | None" = None) -> "dict[str, Any]":
    """Runs the reply as the module `name`, after the code of the prompt, and returns its variables."""
    code = read_text(REPLY_FILE)
    prompt, reply = compile_reply(read_text("/app/given"), code)
    module = type(sys)(name)
    sys.modules[name] = module
    module.__file__ = REPLY_FILE
    # The imports take longer than the start of Python, and each case has a new process.
    if os.environ.get("IMPORTS") and uses_undefined_names(code):
        add_imports(vars(module))
    if run_prompt:
        run_prompt(vars(module))
    else:
        exec(prompt, vars(module))
    exec(reply, vars(module))
    return vars(module)


def run_program() -> None:
    # The input is a file and no pipe, because solutions read it with os.read(0, os.fstat(0).st_size).
    os.dup2(os.open("/app/input", os.O_RDONLY), 0)
    allow_deep_recursion()
    load("__main__")
