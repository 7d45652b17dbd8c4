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
# report.go reads this file after a test has failed.
CRASH_FILE = "/app/.crash"
# The text that was compiled as REPLY_FILE.
COMPILED = {"reply": ""}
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
    known = {symbol.get_name() for symbol in top.get_symbols() if symbol.is_assigned() or symbol.is_imported()} | vars(
        builtins
    ).keys()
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
    """Returns the prompt's code and the reply's code."""
    try:
        first = compile(given, "<prompt>", "exec")
    except SyntaxError:
        # The prompt can end with the head of the function. BigCodeBench's checker completes it like this.
        first = compile(given + "\n    pass", "<prompt>", "exec")
    try:
        # The reply is compiled alone, so that it can begin with `from __future__ import annotations`.
        COMPILED["reply"] = code
        return first, compile(code, REPLY_FILE, "exec")
    except SyntaxError:
        # The reply may be only the body of the function. HumanEval's checker always joins the two like this.
        COMPILED["reply"] = given + "\n" + code
        return first, compile(COMPILED["reply"], REPLY_FILE, "exec")


def load(name: str, run_prompt: "Callable[[dict[str, object]], None] | None" = None) -> "dict[str, Any]":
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


def describe_failure(error: BaseException, line_of_test: "Callable[[CodeType, int], str] | None" = None) -> str:
    """Returns a short traceback. It calls no method that the reply has defined, which could hang and change a verdict."""
    try:
        places = []
        entry = error.__traceback__
        while entry:
            places.append((entry.tb_frame.f_code, entry.tb_lineno))
            entry = entry.tb_next
        lines = []
        for code, number in [place for place in places if place[0].co_filename in (REPLY_FILE, "<tests>")][-5:]:
            if code.co_filename == REPLY_FILE:
                where, text = "reply", "".join(COMPILED["reply"].split("\n")[number - 1 : number])
            else:
                where, text = "tests", line_of_test(code, number) if line_of_test else ""
            lines += [f"{where}, line {number}, in {code.co_name}", "    " + text.strip()[:200]]
        arguments = vars(BaseException)["args"].__get__(error)  # a subclass can make `args` a property
        if type(error) in (SyntaxError, IndentationError, TabError) and isinstance(error, SyntaxError):
            lines += ["    " + (error.text or "").strip()[:200]]
            arguments = arguments[:1]
        plain = [
            str(value)[:500]
            for value in arguments[:3]
            if type(value) is str or type(value) is int and value.bit_length() < 200
        ]
        lines += [type(error).__name__ + (": " if plain else "") + ", ".join(plain)]
        return "\n".join(line for line in lines if line.strip())
    except Exception:  # noqa: BLE001 - the description is only for reading
        return ""


def keep_crash(error: BaseException) -> None:
    """Leaves the traceback of an exception for focus. Standard output would be no place for it: it is compared."""
    try:
        with open(CRASH_FILE, "w", errors="replace") as file:
            file.write(describe_failure(error))
    except Exception:  # noqa: BLE001, S110 - the description is only for reading
        pass


def run_program() -> None:
    # The input is a file and no pipe, because solutions read it with os.read(0, os.fstat(0).st_size).
    os.dup2(os.open("/app/input", os.O_RDONLY), 0)
    allow_deep_recursion()
    try:
        load("__main__")
    except Exception as error:
        keep_crash(error)
        raise
