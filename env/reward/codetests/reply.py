"""Answers what the checker asks of the reply's code. Nothing here is trusted, because that code can change it."""

# ruff: noqa: BLE001, TC004
# It reports any exception of the reply. python.go puts plain.py and load.py before this text.

import builtins
import json

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from load import (
        REPLY_FILE,
        allow_deep_recursion,
        compile_reply,
        keep_crash,
        load,
        read_text,
    )
    from plain import Copies, connect, decode, encode, send, send_ready


def names_in_reply() -> "set[str]":
    """Returns the global variables, modules and attributes that the code of the reply names."""
    parts = [compile_reply(read_text("/app/given"), read_text(REPLY_FILE))[1]]
    for part in parts:
        parts += [constant for constant in part.co_consts if isinstance(constant, type(part))]
    return {name for part in parts for name in part.co_names}


class Server:
    def __init__(self) -> None:
        self.mentioned = names_in_reply()
        self.variables = load("solution")
        self.functions: dict[str, Any] = {}
        self.copies = Copies()
        self.is_faithful = True

    def find(self, name: str) -> "Any":
        """Returns the function for a name, or for an expression such as Solution().f."""
        if name not in self.functions:
            self.functions[name] = eval(name, self.variables)
        return self.functions[name]

    def case(self, name: str, data: "object") -> "Any":
        # On LeetCode the function is a method of the class Solution. APPS and LiveCodeBench look there too.
        is_method = hasattr(self.variables.get("Solution"), name)
        return encode(self.find("Solution()." + name if is_method else name)(*decode(data)))

    def call(self, name: str, data: "object") -> "Any":
        positional, named = self.copies.decode(data)
        return self.copies.encode(self.find(name)(*positional, **named))

    def faithful(self, functions: "list[str]", shared: "list[str]") -> bool:
        """Reports whether the tests have seen all that they would have seen in one process."""
        values = [self.variables[name] for name in functions if name in self.variables]
        are_functions = all(callable(value) and not isinstance(value, type) for value in values)
        return self.is_faithful and are_functions and self.mentioned.isdisjoint(shared) and self.copies.are_faithful()

    def describe(self, error: Exception) -> "Any":
        """Returns what the checker needs to raise an exception again."""
        kind = type(error)
        # In one process, the tests may define the name that the reply lacks.
        is_simple = getattr(builtins, kind.__name__, None) is kind and not isinstance(error, (NameError, OSError))
        if not is_simple or error.__cause__ or vars(error) or self.copies.room < 0:
            self.is_faithful = False
            return ["Exception", encode(())]
        return [kind.__name__, self.copies.encode(error.args)]


def serve() -> None:
    questions, answers = connect()
    send_ready(answers)
    # The code is loaded only when the first question has come. Focus has then read the first line, so a reply
    # that exits at once fails its test, and does not look like a Python that cannot start.
    questions.peek(1)
    allow_deep_recursion()
    try:
        server = Server()
    except Exception as error:
        keep_crash(error)
        raise
    for line in questions:
        action, *arguments = json.loads(line)
        try:
            send(answers, "", {"result": getattr(server, action)(*arguments)})
        except Exception as error:
            if action == "case":
                keep_crash(error)
            send(answers, "", {"raised": server.describe(error)})
