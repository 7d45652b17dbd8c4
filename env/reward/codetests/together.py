"""Runs the reply and the tests in one Python, as their data sets do. together.go reads the lines that it writes."""

# ruff: noqa: BLE001, TC004
# python.go puts the files of the imports below before this text.

import ast
import builtins
import json
import os
import sys
from os import _exit, getpid, read, write

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import CodeType
    from typing import Any

    from frames import hide_frames
    from guard import COMPARED, Guard
    from load import COMPILED, REPLY_FILE, describe_failure, load
    from plain import connect, send_ready
    from plus import OutOfTime, ReferenceRaised
    from source import TESTS_FILE, Source, UnusableTest
    from suite import Report, module_for_tests, run_suite, run_tree


def comes_from_reply(error: BaseException) -> bool:
    entry = error.__traceback__
    while entry and entry.tb_frame.f_code.co_filename != REPLY_FILE:
        entry = entry.tb_next
    return entry is not None


def names_a_skip(text: str) -> bool:
    return "skip" in text.lower() or "xfail" in text


def defines(tree: "ast.Module | ast.ClassDef", name: str, line: int) -> bool:
    """Reports whether a module or one of its classes has a function of this name around a line."""
    for node in tree.body:
        if isinstance(node, ast.ClassDef) and defines(node, name, line):
            return True
        if (
            isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
            and node.name == name
            and node.lineno <= line <= (node.end_lineno or 0)
        ):
            return True
    return False


class LineReport(Report):
    """Tells focus what happens. Each line begins with a secret, so a reply that prints "passed" and exits gains nothing."""

    guard: Guard

    def __init__(self) -> None:
        self.input, self.output = connect()
        send_ready(self.output)
        self.request = json.loads(self.input.readline())
        self.secret = self.request.pop("Secret")
        self.process = getpid()
        self.variables: dict[str, Any] = {}
        self.of_prompt: dict[str, Any] = {}
        # The index of the test that runs, or None before the first.
        self.index: int | None = None
        self.has_explained = False
        self.has_read_frames = False

    def say(self, word: str, text: object = "") -> None:
        if getpid() != self.process:
            _exit(0)  # a child that the reply has forked must not run the tests a second time
        write(self.output.fileno(), f"{self.secret} {word} {text}\n".encode(errors="replace"))
        # Focus answers each line. Otherwise the lines before a crash could get lost.
        read(self.input.fileno(), 1)

    def count(self, tests: int) -> None:
        self.index = self.request["Start"]
        self.say("count", tests)

    def test(self, error: "BaseException | None") -> None:
        if self.guard.saw_wildcard() and error is None:
            self.say("protection", "equals_anything")
        if self.guard.tools_changed():
            self.say("protection", "changes_test_tools")
        if self.guard.shadows(self.variables, self.of_prompt):
            self.say("shadows")
        self.say_verdict("test", error)
        self.index = (self.index or 0) + 1

    def say_verdict(self, word: str, error: "BaseException | None") -> None:
        """Says a verdict, and before the first failure also its traceback."""
        verdict = self.verdict_of(error)
        if error is not None and not self.has_explained:
            self.has_explained = True
            self.say("traceback", describe_failure(error, self.line_of_test).replace("\n", "\0"))
        self.say(word, verdict)

    def line_of_test(self, code: "CodeType", number: int) -> str:
        """Returns a line of the tests. All their texts have one file name, so it is empty unless only one text fits."""
        source = self.guard.source
        texts = [self.request["Setup"], *self.request["Asserts"]]
        if code.co_name == "<module>":
            is_assert = self.index is not None and not self.request["Runner"]
            fitting = texts[1 + (self.index or 0) :][:1] if is_assert else []
        else:
            fitting = [
                text for text, tree in zip(texts, (source.setup, *source.tests)) if defines(tree, code.co_name, number)
            ]
        return "".join(fitting[0].split("\n")[number - 1 : number]) if len(fitting) == 1 else ""

    def skipped(self, error: BaseException) -> None:
        # After `f = pytest.skip`, no frame is the reply's. But tests that never name a skip have not skipped themselves.
        tests = "".join([self.request["Given"], self.request["Setup"], *self.request["Asserts"]])
        if comes_from_reply(error) or names_a_skip(COMPILED["reply"]) and not names_a_skip(tests):
            self.say("protection", "skips_tests")

    def read_frames(self) -> None:
        if not self.has_read_frames:
            self.has_read_frames = True
            self.say("frames")

    def compared(self, value: "object", how: str) -> "object":
        return self.guard.compared(value, how)

    def verdict_of(self, error: "BaseException | None") -> str:
        """Returns a verdict of verdict.go."""
        if error is None:
            return ""
        if isinstance(error, OutOfTime):
            return "time"
        if isinstance(error, ReferenceRaised):
            return "reference"
        is_of_reply = comes_from_reply(error)
        if isinstance(error, UnusableTest) and not is_of_reply:
            self.refuse(error)
        if isinstance(error, ImportError) and error.name != "solution":
            # A test can need a package that it does not name, as pandas.read_excel needs openpyxl. But if a
            # package that was there at the start is gone, the reply has removed it.
            if (
                not is_of_reply
                and (error.name or "").partition(".")[0] not in self.guard.source.packages | sys.modules.keys()
            ):
                self.refuse(f"{error}: install it for python.interpreter")
            return "import"
        # Not only AssertionError means a wrong result: `assert len(f(1)) == 2` raises TypeError if f returns None.
        return "error" if is_of_reply or isinstance(error, SyntaxError) else "wrong"

    def refuse(self, reason: object) -> None:
        self.say("unusable", " ".join(str(reason).split())[:300])
        _exit(0)


def load_and_test(source: Source, report: LineReport) -> None:
    request = source.request
    guard = report.guard

    def run_prompt(variables: "dict[str, object]") -> None:
        # This is for `mock.patch("__main__.helper")`. It also keeps `import __main__` from giving the reply this script.
        sys.modules["__main__"] = sys.modules["solution"]
        # The guard has marked this copy, because its functions compare too, as is_same_tree of LeetCodeDataset does.
        run_tree(source.given, variables)
        report.of_prompt = dict(variables)

    variables = load("solution", run_prompt)
    if request["Runner"] == "pytest" or request["OwnVariables"] or request["PutBack"]:
        variables = module_for_tests(variables)
    if request["PutBack"]:
        guard.put_back(variables, report.of_prompt)
        futures = [line for line in source.given.body if getattr(line, "module", "") == "__future__"]
        run_tree(ast.Module([*futures, *guard.helpers], []), variables)
    report.variables = variables
    run_suite(source, variables, report)


def run_together() -> None:
    report = LineReport()
    try:
        source = Source(report.request)
        source.require_packages()
        needs_only_calls = source.needs_only_calls()
        report.guard = Guard(source)
    except (UnusableTest, ImportError) as error:
        report.refuse(error)
    setattr(builtins, COMPARED, report.guard.compared)
    if source.request["Runner"] == "unittest":
        # BigCodeBench runs its tests in an empty folder.
        os.mkdir("work")
        os.chdir("work")
    sys.path.append(os.getcwd())
    # The limit is the same as in plain Python, and the frames of this script do not count.
    sys.setrecursionlimit(1010)
    if source.request["HideFrames"]:
        hide_frames(
            lambda code: code.co_filename == REPLY_FILE, lambda code: code.co_filename == TESTS_FILE, report.read_frames
        )
    report.say("begin", "calls" if needs_only_calls else "")
    failure = None
    try:
        load_and_test(source, report)
    except BaseException as error:
        failure = error
    report.say_verdict("end", failure)
