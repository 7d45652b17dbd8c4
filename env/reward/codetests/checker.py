"""Runs tests in a sandbox without the reply, one `request` of checker.go for each line of input.

A line of output begins with ? for a question to the reply, or with = for a verdict.
doc.go names the versions of APPS and LiveCodeBench that the comments refer to.
"""

# ruff: noqa: BLE001, TC004
# Its job is to run foreign code. python.go puts the files of the imports below before this text.

import ast
import builtins
import json
import math
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from plain import Copies, connect, decode, encode, send, send_ready
    from plus import OutOfTime, ReferenceRaised
    from source import (
        FUNCTIONS,
        IMPORTS,
        Source,
        UnusableTest,
        names_bound_by,
        nodes_of,
    )
    from suite import Report, module_for_tests, run_suite, run_tree

# output.go has the same tolerance.
TOLERANCE = 1e-6

# A reply that names one of these can have another result in a second run, or for a copy of its argument.
UNREPEATABLE = ["id", "random", "secrets", "threading", "urandom", "uuid"]


class ReplyEnded(BaseException):
    """The reply cannot be asked any more. A test with `except Exception` does not catch this."""


class Reply:
    """The code of the reply, in its own sandbox."""

    def __init__(self) -> None:
        self.input, self.output = connect()
        self.ended = False
        self.has_raised = False
        self.returned: Any = None

    def ask(self, *question: "object") -> "Any":
        """Calls a method of the Server in reply.py, and returns its result or raises its exception."""
        send(self.output, "?", question)
        line = self.input.readline()
        try:
            answer = json.loads(line)
            if "raised" not in answer:
                return answer["result"]
            name, arguments = answer["raised"]
            kind = vars(builtins)[name]
            assert issubclass(kind, Exception)
            error = kind(*decode(arguments))
        except Exception:
            # The line is empty if the reply has exited, and can be anything if the reply has written it itself.
            self.ended = True
            raise ReplyEnded from None
        self.has_raised = True
        raise error


def same_value(got: "object", want: "object") -> bool:
    """Compares the result of a function with the JSON of a case."""
    if isinstance(want, list):
        # JSON has no tuples, so (1, 2) is right for [1, 2]. APPS and LiveCodeBench turn a tuple into a list too.
        return isinstance(got, (list, tuple)) and len(got) == len(want) and all(map(same_value, got, want))
    if isinstance(want, dict) and isinstance(got, dict):
        # JSON has only texts as keys, so {1: 2} is right for {"1": 2}.
        got = {key if isinstance(key, str) else json.dumps(key): value for key, value in got.items()}
        return got.keys() == want.keys() and all(same_value(got[key], want[key]) for key in want)
    if isinstance(want, float) and isinstance(got, (int, float)):
        # 0.1 + 0.2 is right for 0.3. An integer gets no tolerance: 1000000001 is wrong for 1000000000.
        return math.isclose(got, want, rel_tol=TOLERANCE, abs_tol=TOLERANCE)
    return bool(got == want)


def has_integer_keys(value: "object") -> bool:
    return isinstance(value, dict) and all(key.lstrip("-").isdigit() for key in value)


def run_case(reply: Reply, name: str, case: "dict[str, Any]") -> None:
    """Raises unless the function returns the output of the case."""
    reply.returned = None  # the result of the last case must not count against the memory of this one
    arguments = json.loads(case["Input"])
    want = json.loads(case["Output"])
    in_apps_form = case["Wrapped"]
    if in_apps_form and arguments and has_integer_keys(arguments[0]):
        # JSON has turned {1: 2} into {"1": 2}. APPS's run_test undoes that, for the first argument only.
        arguments[0] = {int(key): value for key, value in arguments[0].items()}
    got = decode(reply.ask("case", name, encode(arguments)))
    reply.returned = got
    if same_value(got, want):
        return
    # Rows of APPS may have [3] for the result 3, and its run_test accepts the first entry of any list.
    # We ask for a list of one entry, or else 1 would be right for [1, 2].
    is_wrapped = in_apps_form and isinstance(want, list) and len(want) == 1
    assert is_wrapped and same_value(got, want[0])


class Function:
    """Stands for a function of the reply."""

    def __init__(self, run: "SecondRun", name: str) -> None:
        vars(self).update(_run=run, _name=name)

    def __call__(self, /, *positional: "object", **named: "object") -> "Any":
        return self._run.call(self._name, (positional, named))

    def __getattr__(self, name: str) -> "Any":
        # pytest asks every global variable whether it is a fixture. Only what the tests ask counts.
        if any(node.attr == name for node in self._run.source.attributes) or self._run.source.loaded & {
            "getattr",
            "hasattr",
        }:
            self._run.wants_more = True
        raise AttributeError(name)

    def __setattr__(self, name: str, value: "object") -> None:
        self._run.wants_more = True


class SecondRun(Report):
    """Runs tests again that have passed in one process with the reply. Here the reply can neither read nor forge them."""

    def __init__(self, source: Source, reply: Reply) -> None:
        self.source = source
        self.reply = reply
        self.index = source.request["Start"]
        self.passed = set(source.request["Passed"] or ())
        self.copies = Copies()
        self.functions: list[str] = []
        # wants_more says that the tests have wanted more of a function than a call, such as f.cache_info.
        self.wants_more = False
        self.has_called = False

    def call(self, name: str, arguments: "object") -> "Any":
        if self.source.request["Plus"] and self.index not in self.passed:
            raise OutOfTime  # the reply has failed for this input already, perhaps by an endless loop
        self.has_called = True
        data = self.copies.encode(arguments)
        try:
            result = self.reply.ask("call", name, data)
        except StopIteration as error:
            # It would end the loop of `assert all(map(f, inputs))` early, and the assert would hold.
            if "StopIteration" not in self.source.loaded:
                raise RuntimeError from error
            raise
        return self.copies.decode(result)

    def prepare_variables(self) -> "dict[str, Any]":
        """Returns the global variables of the tests. Builtins and the functions of the prompt are ours."""
        source = self.source
        variables = module_for_tests({})
        run_tree(source.given, variables)
        unknown = source.free - variables.keys() - vars(builtins).keys() - source.implied_modules()
        self.functions = sorted(source.asked_for | unknown)
        solution = type(sys)("solution")
        vars(solution).update({name: Function(self, name) for name in self.functions})
        sys.modules["solution"] = solution
        variables.update({name: vars(solution)[name] for name in self.functions})
        method = source.request["Method"]
        if method:
            variables["Solution"] = type("Solution", (), {method: Function(self, "Solution()." + method)})
            self.functions.remove("Solution")
        return variables

    def is_faithful(self) -> bool:
        """Reports whether an honest reply would have got the same here as in one process."""
        if not self.has_called or self.wants_more or not self.copies.are_faithful():
            return False
        # In one process, the reply would see the global variables of the tests.
        lines = [line for line in self.source.top_level if not isinstance(line, IMPORTS)]
        nodes = [
            node
            for line in lines
            for node in ([line] if isinstance(line, (*FUNCTIONS, ast.ClassDef)) else nodes_of([line]))
        ]
        shared = [name for node in nodes for name in names_bound_by(node)]
        return self.reply.ask("faithful", self.functions, shared + UNREPEATABLE) is True

    def finish(self, error: "BaseException | None") -> None:
        """Sends the verdict and waits for the end of the sandbox. Only so can it end a run of any test runner."""
        try:
            is_doubtful = error is None or isinstance(error, (OutOfTime, ReferenceRaised))
            fails_strictly = self.source.request["Strict"] and error is not None
            differs = self.reply.ended or fails_strictly or not is_doubtful and self.is_faithful()
        except (Exception, ReplyEnded):
            differs = True  # an honest reply answers that question
        send(self.reply.output, "=", {"Failed": "wrong"} if differs else {})
        self.reply.input.read()

    def test(self, error: "BaseException | None") -> None:
        if self.index in self.passed and (error or self.reply.ended):
            self.finish(error)
        self.index += 1
        if self.index == self.source.request["Stop"]:
            self.finish(None)

    def run(self) -> None:
        try:
            run_suite(self.source, self.prepare_variables(), self)
        except BaseException as error:
            self.finish(error)
        self.finish(None)


class DryRun(SecondRun):
    """Runs asserts up to their first call of the reply."""

    def call(self, name: str, arguments: "object") -> "Any":
        self.has_called = True
        raise ReplyEnded

    def test(self, error: "BaseException | None") -> None:
        if error:
            raise error


def dry_run(request: "dict[str, Any]", reply: Reply) -> None:
    """Raises UnusableTest unless the tests compile, have their packages, and get as far as using the reply."""
    source = Source(request)
    source.require_packages()
    if not source.tests:
        return
    if not (
        source.free or source.asked_for & source.loaded or source.imported_from_reply or "solution" in source.bound
    ):
        raise UnusableTest("the tests never call the code of the reply")
    # Other tests could change the files or the modules of this checker, which tries all rows.
    if request["Runner"] or not source.needs_only_calls():
        return
    run = DryRun(source, reply)
    try:
        run_suite(source, run.prepare_variables(), run)
    except BaseException as error:
        # The error may also say that a name of the reply is no function, as in `assert len(PRIMES) == 4`.
        if (
            run.has_called
            or isinstance(error, (AssertionError, AttributeError, TypeError))
            and source.loaded & set(run.functions)
        ):
            return
        raise UnusableTest(f"the tests raise {type(error).__name__} before they use the reply: {error}") from None
    # Tests that only define `def verify(): ...` raise nothing, so every reply would get 1.
    at_top_level = nodes_of([line for line in source.top_level if not isinstance(line, FUNCTIONS)])
    if not run.has_called and not any(isinstance(node, ast.Name) and node.id in run.functions for node in at_top_level):
        raise UnusableTest("the tests never call the code of the reply")


def short_repr(value: "object") -> str:
    """Returns the beginning of a value's repr. Writing all of a huge value could reach a limit and change the verdict."""
    import reprlib

    class Short(reprlib.Repr):
        def repr_int(self, x: int, level: int) -> str:
            return str(x) if x.bit_length() < 1000 else "<a huge integer>"

        def repr_instance(self, x: "object", level: int) -> str:
            return repr(x) if x is None or isinstance(x, (bool, float, complex)) else f"<{type(x).__name__}>"

    short = Short()
    short.maxlevel = 3
    short.maxlist = short.maxtuple = short.maxdict = short.maxset = 20
    short.maxstring = 200
    return short.repr(value)


def verdict_of(request: "dict[str, Any]", reply: Reply) -> "dict[str, str]":
    if request["DryRun"]:
        try:
            dry_run(request, reply)
        except UnusableTest as error:
            return {"Unusable": str(error)[:300]}
        return {}
    reply.ended = reply.has_raised = False
    try:
        run_case(reply, request["Names"][0], request["Case"])
    except (Exception, ReplyEnded):
        if reply.ended or reply.has_raised:
            return {"Failed": "error"}
        return {"Failed": "wrong", "Returned": short_repr(reply.returned)}
    return {}


def serve_tests() -> None:
    reply = Reply()
    send_ready(reply.output)
    for line in reply.input:
        request = json.loads(line)
        if request["Passed"]:
            SecondRun(Source(request), reply).run()
        else:
            send(reply.output, "=", verdict_of(request, reply))
