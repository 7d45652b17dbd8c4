"""Runs the tests of a row as their own runner does, and tells a `Report` how each has ended."""

# ruff: noqa: BLE001, S102, TC004
# Its job is to run foreign code. python.go puts source.py and plus.py before this text.

import ast
import os
import sys
from functools import partial
from types import FunctionType

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

    from plus import plus_tests
    from source import TESTS_FILE, Source, UnusableTest


class Report:
    """Is told what happens. The error of a test that has passed is None."""

    def count(self, tests: int) -> None:
        """Gets the number of all tests, before the first runs."""

    def test(self, error: "BaseException | None") -> None:
        """Gets the end of the next test, from the test `Start` of the request on."""

    def skipped(self, error: BaseException) -> None:
        """Gets the exception with which the current test is skipped. It then counts as passed."""

    def compared(self, value: "object", how: str) -> "object":
        """Gets a value that a test compares, and returns it."""
        return value


def run_tree(tree: ast.Module, variables: "dict[str, object]") -> None:
    exec(compile(tree, TESTS_FILE, "exec"), variables)


def run_suite(source: Source, variables: "dict[str, Any]", report: Report) -> None:
    """Runs the tests with these global variables. It raises what goes wrong before or after the single tests."""
    request = source.request
    for name in source.implied_modules() - variables.keys():
        variables[name] = __import__(name)
    run_tree(source.setup, variables)
    if request["Plus"]:
        run_each(plus_tests(request, variables[request["Names"][0]], report.compared), request["Start"], report)
        return
    if not request["Runner"]:
        variables["__name__"] = "__main__"  # a script of tests can have them under `if __name__ == "__main__":`
        run_each([partial(run_tree, tree, variables) for tree in source.tests], request["Start"], report)
        return
    for tree in source.tests:
        run_tree(tree, variables)
    if request["Runner"] == "unittest":
        run_unittest(source, variables, report)
    elif source.needs_pytest():
        run_pytest(source, variables, report)
    else:
        names = dict.fromkeys(function.name for function in source.test_functions())
        run_each([variables[name] for name in names], request["Start"], report)


def run_each(tests: "list[Callable[[], object]]", start: int, report: Report) -> None:
    report.count(len(tests))
    for test in tests[start:]:
        failure = None
        try:
            test()
        except BaseException as error:
            failure = error
        report.test(failure)


def run_unittest(source: Source, variables: "dict[str, Any]", report: Report) -> None:
    import unittest

    errors: list[BaseException] = []

    class Result(unittest.TestResult):
        def addError(self, test: "object", err: "Any") -> None:
            if not isinstance(test, unittest.TestCase):
                raise err[1]  # setUpClass or tearDownClass has raised it
            errors.append(err[1])

        addFailure = addError

        def addSubTest(self, test: "object", subtest: "object", err: "Any") -> None:
            if err:
                errors.append(err[1])

        def addSkip(self, test: "object", reason: str) -> None:
            error = sys.exc_info()[1]
            if error:
                report.skipped(error)

        def stopTest(self, test: "object") -> None:
            report.test(errors[0] if errors else None)
            errors.clear()

    # Only the classes of the tests count. A reply may have tests of its own.
    names = dict.fromkeys(line.name for line in source.top_level if isinstance(line, ast.ClassDef))
    if "TestCases" in names and source.request["Names"] == ["task_func"]:
        names = {"TestCases": None}  # BigCodeBench's checker runs no other class
    classes = [variables[name] for name in names if issubclass(variables[name], unittest.TestCase)]
    tests = [test for kind in classes for test in unittest.TestLoader().loadTestsFromTestCase(kind)]
    report.count(len(tests))
    unittest.TestSuite(tests[source.request["Start"] :]).run(Result())


def run_pytest(source: Source, variables: "dict[str, object]", report: Report) -> None:
    import pytest

    errors: list[BaseException] = []
    own_names = {getattr(line, "name", "") for line in source.top_level}

    class Plugin:
        def pytest_pycollect_makeitem(self, collector: "pytest.Collector", name: str) -> "Any":
            # pytest would also collect the reply's own tests, and a function of it with a name such as test_prime.
            return [] if isinstance(collector, pytest.Module) and name not in own_names else None

        def pytest_collection_modifyitems(self, items: "list[pytest.Item]") -> None:
            report.count(len(items))
            del items[: source.request["Start"]]

        @pytest.hookimpl(hookwrapper=True, tryfirst=True)  # type: ignore[misc,untyped-decorator,unused-ignore]
        def pytest_runtest_makereport(self, item: "pytest.Item", call: "pytest.CallInfo[None]") -> "Any":
            raised = call.excinfo.value if call.excinfo else None
            made = (yield).get_result()
            error = call.excinfo.value if call.excinfo else AssertionError()
            if isinstance(error, pytest.FixtureLookupError):
                error = UnusableTest(
                    f"pytest lacks the fixture {error.argname}: install its plugin for python.interpreter"
                )
            if made.failed:
                errors.append(error)
            elif made.skipped and not item.get_closest_marker("xfail"):
                # By now pytest has replaced a SkipTest with its own exception, which lacks the frames of the reply.
                report.skipped(skip_behind(raised or error))

        def pytest_runtest_logfinish(self) -> None:
            report.test(errors[0] if errors else None)
            errors.clear()

    # pytest needs a file. It stays empty, because pytest finds the module in sys.modules.
    path = "/app/test_solution.py"
    os.close(os.open(path, os.O_CREAT))
    sys.modules["test_solution"].__file__ = path
    options = [
        "--noconftest",
        "-c",
        os.devnull,
        "--rootdir=/app",
        "-p",
        "no:cacheprovider",
        "--assert=plain",
        "--tb=no",
        "-q",
    ]
    pytest.main([*options, path], plugins=[Plugin()])


def skip_behind(error: BaseException) -> BaseException:
    """Returns the SkipTest for which pytest has raised an error in a TestCase, or else that error."""
    unittest = sys.modules.get("unittest")
    cause = error.__context__
    return cause if cause and unittest and isinstance(cause, unittest.SkipTest) else error


def steers_pytest(name: str, value: "object") -> bool:
    """Reports whether a variable is a mark, a hook or a fixture. With `pytestmark = pytest.mark.skip`, no test would run."""
    if name.startswith(("pytestmark", "pytest_")):
        return True
    # A fixture is a function with this attribute before pytest 8.4.
    return (
        type(value).__module__ == "_pytest.fixtures"
        or type(value) is FunctionType
        and hasattr(value, "_pytestfixturefunction")
    )


def module_for_tests(variables: "dict[str, object]") -> "dict[str, Any]":
    """Returns the variables of a module test_solution that begins with copies of these.

    KodCode puts `from solution import *` before each file of tests, in pipeline/step2.2_gen_unit_tests.py.
    """
    module = type(sys)("test_solution")
    vars(module).update(
        {
            name: value
            for name, value in variables.items()
            if not name.startswith("__") and not steers_pytest(name, value)
        }
    )
    sys.modules[module.__name__] = module
    return vars(module)
