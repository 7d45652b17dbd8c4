"""A plug-in for pytest that writes how each test ended to a file. It must work with Python 3.5 and pytest 3."""

import json
import os

import pytest

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import TracebackType

# A pytest that a test starts must not load this plug-in, or its tests would count as the repository's tests.
os.environ.pop("PYTEST_ADDOPTS", None)
HERE = os.path.dirname(__file__)
REPORT = os.open(os.path.join(HERE, "report"), os.O_WRONLY | os.O_CREAT | os.O_APPEND)
with open(os.path.join(HERE, "changed"), "rb") as changed:
    # The source files that the model has changed.
    CHANGED = {os.path.realpath(os.fsdecode(name)) for name in changed.read().split(b"\0") if name}


def caller_of_xfail(traceback: "TracebackType | None") -> str:
    """Returns the file of the last frame that is not pytest's own."""
    file = ""
    while traceback:
        frame = traceback.tb_frame
        if not frame.f_globals.get("__name__", "").startswith("_pytest."):
            file = frame.f_code.co_filename
        traceback = traceback.tb_next
    return os.path.realpath(file)


class Reporter:
    def __init__(self, config: "pytest.Config") -> None:
        self.config = config
        # A test can replace these functions in their modules.
        self.write = os.write
        self.dumps = json.dumps

    def record(self, status: str, nodeid: str) -> None:
        # The summary of pytest, from which the lists were made, has the path from the working folder.
        names = [nodeid, self.config.cwd_relative_nodeid(nodeid)]
        self.write(REPORT, (self.dumps([status, *names]) + "\n").encode())

    def pytest_runtest_makereport(self, item: "pytest.Item", call: "pytest.CallInfo[None]") -> None:
        # A test may call pytest.xfail(), and SWE-bench counts that as a pass. The model's code must not do it for the test.
        if (
            call.excinfo
            and call.excinfo.errisinstance(pytest.xfail.Exception)
            and caller_of_xfail(call.excinfo.tb) in CHANGED
        ):
            self.record("xfailed by the model", item.nodeid)

    def pytest_runtest_logreport(self, report: "pytest.TestReport") -> None:
        # pytest calls this for the setup, the call and the teardown of each test. An error in any of them is a failure.
        if report.failed:
            self.record("failed", report.nodeid)
        elif hasattr(report, "wasxfail"):
            # SWE-bench counts XFAIL as a pass. It does not know XPASS, so such a test has no result.
            if report.skipped:
                self.record("passed", report.nodeid)
        elif report.passed and report.when == "call":
            self.record("passed", report.nodeid)


def pytest_configure(config: "pytest.Config") -> None:
    config.pluginmanager.register(Reporter(config))
