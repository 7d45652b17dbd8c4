"""Writes the folder `recorded`: what real test runners print, and what the tasks' own harnesses make of it. See README.md."""

import importlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import types
from unittest import mock

HERE = pathlib.Path(__file__).resolve().parent
RECORDED = HERE / "recorded"
HARNESSES, NEW_PYTHON, OLD_PYTHON = sys.argv[1:]
WORK = pathlib.Path(tempfile.mkdtemp()).resolve()

# The __init__.py of these packages imports Docker and clients of models. The parsers need none of that.
for package in (
    "swebench",
    "swebench.harness",
    "terminal_bench",
    "terminal_bench.parsers",
    "harbor",
    "harbor.verifier",
    "harbor.models",
):
    sys.modules[package] = types.ModuleType(package)
    sys.modules[package].__path__ = [os.path.join(HARNESSES, *package.split("."))]
for unused in (
    "environments.base",
    "models.task.config",
    "models.task.task",
    "models.trial.paths",
    "utils.env",
    "utils.file_staging",
    "utils.scripts",
):
    sys.modules["harbor." + unused] = mock.Mock()
sys.modules["harbor.verifier.base"] = types.SimpleNamespace(BaseVerifier=object)
grading = importlib.import_module("swebench.harness.grading")
parsers = importlib.import_module("swebench.harness.log_parsers.python")
terminal_bench = importlib.import_module("terminal_bench.parsers.pytest_parser")
harbor = importlib.import_module("harbor.verifier.verifier")


def run(python, *args, **variables):
    """Returns the output of Python, without the paths of this machine."""
    env = {
        "PATH": os.environ["PATH"],
        "LANG": "C.UTF-8",
        "PYTHONUNBUFFERED": "1",
        "PYTHONDONTWRITEBYTECODE": "1",
        **variables,
    }
    text = subprocess.run(
        [python, *args], cwd=WORK, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    ).stdout
    venv = pathlib.Path(python).parent.parent
    base = pathlib.Path(python).resolve().parent.parent
    return text.replace(str(WORK), "/testbed").replace(str(venv), "/opt/venv").replace(str(base), "/opt/python")


def write_json(name, entries):
    lines = ",\n".join(" " + json.dumps(entry) for entry in entries)
    (RECORDED / name).write_text(f"[\n{lines}\n]\n")


def resolved(statuses, fail_to_pass, pass_to_pass):
    report = grading.get_eval_tests_report(statuses, {"FAIL_TO_PASS": fail_to_pass, "PASS_TO_PASS": pass_to_pass})
    return grading.get_resolution_status(report) == "RESOLVED_FULL"


def record_swe(name, output, parse_functions, names):
    """Asks for each name whether SWE-bench resolves a row that lists it. The first parser that knows a name decides."""
    (RECORDED / f"{name}.txt").write_text(output)
    found = [parse(output, None) for parse in parse_functions]
    entries = []
    for test in sorted(set(names).union(*found)):
        statuses = next((one for one in found if test in one), {})
        entries.append(
            {
                "name": test,
                "fail_to_pass": resolved(statuses, [test], []),
                "pass_to_pass": resolved(statuses, [], [test]),
            }
        )
    write_json(f"{name}.json", entries)


def record_pytest(name, python):
    plugin = WORK / name
    plugin.mkdir()
    shutil.copy(HERE.parent / "focus_report.py", plugin)
    (plugin / "changed").write_text("")
    output = run(
        python,
        "-m",
        "pytest",
        "-rA",
        "--tb=line",
        "tests/test_endings.py",
        PYTHONPATH=str(plugin),
        PYTEST_ADDOPTS="-p focus_report",
    )
    shutil.copy(plugin / "report", RECORDED / f"{name}.report")
    functions = [parsers.parse_log_pytest, parsers.parse_log_pytest_options, parsers.parse_log_matplotlib]
    names = ["tests/test_endings.py::" + test for test in ("test_skipped", "test_xpass", "test_does_not_exist")]
    # The parser of astropy, scikit-learn and Sphinx keeps the blanks of a name, and also the reason after it.
    whole = {
        test: status
        for test, status in parsers.parse_log_pytest_v2(output, None).items()
        if test.endswith("]") or status == "XFAIL"
    }
    record_swe(name, output, [*functions, lambda *_: whole], names)


def record_django(name, python):
    (WORK / "settings.py").write_text("SECRET_KEY = 'none'\n")
    output = run(
        python, "-m", "django", "test", "--verbosity", "2", "--settings=settings", "--parallel", "1", "endings"
    )
    record_swe(name, output, [parsers.parse_log_django], re.findall(r"(?m)^test_\w+ \([\w.]+\)(?= \.\.\.)", output))


def record_sympy(name, python):
    # The runner only looks in SymPy's own folder.
    home = subprocess.check_output([python, "-c", "import sympy; print(sympy.__path__[0])"], text=True).strip()
    tests = pathlib.Path(home, "endings", "tests")
    tests.mkdir(parents=True)
    shutil.copy(HERE / "samples/sympy_endings.py", tests / "test_a.py")
    (tests / "test_b.py").write_text(
        "def test_same_name():\n    pass\ndef test_last_of_a_file_that_passes():\n    pass\n"
    )
    output = run(
        python,
        "-c",
        "from sympy.testing.runtests import test; test('endings', verbose=True, colors=False, subprocess=False)",
    )
    shutil.rmtree(tests.parent)
    record_swe(name, output, [parsers.parse_log_sympy], re.findall(r"(?m)^test_\w+", output))


def record_terminal_bench():
    (WORK / "tests/test_import.py").write_text("import no_such_module\n")

    def tests(*names):
        return ["-rA", *(f"tests/test_endings.py::test_{name}" for name in names)]

    outputs = {}
    for name, args in [
        ("all pass", tests("passes", "click")),
        ("one fails", tests("passes", "fails")),
        ("an error in a setup", tests("passes", "setup_error")),
        ("an error in a teardown", tests("passes", "teardown_error")),
        ("an error in an import", [*tests("passes"), "tests/test_import.py", "--continue-on-collection-errors"]),
        ("one is skipped", tests("passes", "skipped")),
        ("all are skipped", tests("skipped")),
        ("an expected failure", tests("passes", "xfail_mark")),
        ("an unexpected pass", tests("passes", "xpass")),
        ("a test prints a pass and fails", tests("prints_a_pass_and_fails")),
        ("no test", tests("does_not_exist")),
        ("all pass without -rA", tests("passes")[1:]),
    ]:
        outputs[name] = run(NEW_PYTHON, "-m", "pytest", "--tb=short", *args)
    for name, lines in [
        ("an empty summary", ""),
        ("a second run passes", "FAILED a.py::test_a - assert 0\nPASSED a.py::test_a\n"),
        ("a second run fails", "PASSED a.py::test_a\nFAILED a.py::test_a - assert 0\n"),
        ("one name in two files", "FAILED a.py::test_a\nPASSED b.py::test_a\n"),
        ("only the last dash ends a name", "FAILED a.py::test_a - 1 - 2\nPASSED a.py::test_a\n"),
        ("the cause of an error is part of its name", "ERROR a.py::test_a - cause\nPASSED a.py::test_a\n"),
        ("an error of the script after the tests", "PASSED a.py::test_a\n  ERROR: no space\n"),
        ("failures without a name", "FAILED\nFAILED - cause\nFAILED a.py::\n"),
        ("a skip after a failure", "FAILED a.py::test_a\nSKIPPED a.py::test_a\n"),
        ("an expected failure after a failure", "FAILED a.py::test_a\nXFAIL a.py::test_a\n"),
    ]:
        outputs[name] = "== short test summary info ==\n" + lines
    entries = []
    for name, output in outputs.items():
        try:
            statuses = terminal_bench.PytestParser().parse(output)
            # This is Harness._is_resolved in terminal_bench/harness/harness.py.
            verdict = "resolved" if all(status.name == "PASSED" for status in statuses.values()) else "unresolved"
        except ValueError:
            verdict = "parse error"
        entries.append({"name": name, "verdict": verdict, "output": output})
    write_json("terminal-bench.json", entries)


def record_harbor():
    verifier = object.__new__(harbor.Verifier)
    verifier.trial_paths = types.SimpleNamespace(
        reward_text_path=WORK / "reward.txt", reward_json_path=WORK / "reward.json"
    )
    texts = [
        "1\n",
        "0\n",
        "0.25",
        " 1.0 \r\n",
        "1e-1",
        ".5",
        "-1",
        "2",
        "",
        "\n",
        "nan",
        "inf",
        "-inf",
        "1e999",
        "true",
        "1\n0\n",
        "1/2",
    ]
    texts += [
        "+1.",
        "1_0",
        "1__0",
        "_1",
        "1_.0",
        "1e1_0",
        "0x1p0",
        "1,0",
        ".",
        "1e",
        "Infinity",
        "1e-999",
        "1\0",
        '{"reward": 1}',
    ]
    texts += ["\ufeff1", "\xa01\u2003", "\x1c1", "\u0661", "\uff10.\uff15", "\U0001d7d9", "\xb2"]
    objects = ['{"reward": 1}', '{"reward": 0.5}\n', '{"reward": true}', '{"reward": false}', '{"accuracy": 0.75}']
    objects += [
        '{"reward": 0, "style": 1}',
        '{"accuracy": 0, "reward": 1, "tests": 12}',
        "",
        '{"reward": "1"}',
        '{"reward": null}',
    ]
    objects += [
        '{"reward": NaN}',
        '{"reward": 1e999}',
        '{"reward": 1, "note": "good"}',
        '{"reward": {"a": 1}}',
        "[1]",
        '{"reward": 1',
    ]
    objects += [
        "1",
        "null",
        "{}",
        '\ufeff{"reward": 1}',
        '{"reward": 0, "reward": 1}',
        '{"Reward": 1, "reward": 0}',
        '{"reward": 1} x',
    ]
    entries = []
    for file, parse, contents in [
        ("reward.txt", verifier._parse_reward_text, texts),
        ("reward.json", verifier._parse_reward_json, objects),
    ]:
        for content in contents:
            (WORK / file).write_text(content)
            try:
                rewards = harbor.VerifierResult(rewards=parse()).rewards
            except (harbor.RewardFileEmptyError, harbor.VerifierOutputParseError, ValueError):
                rewards = None
            entries.append({"file": file, "content": content, "rewards": rewards})
    write_json("harbor.json", entries)


(WORK / "tests").mkdir()
shutil.copy(HERE / "samples/pytest_endings.py", WORK / "tests/test_endings.py")
shutil.copy(HERE / "samples/django_endings.py", WORK / "endings.py")
record_pytest("pytest-9", NEW_PYTHON)
record_pytest("pytest-5", OLD_PYTHON)
record_django("django-5", NEW_PYTHON)
record_django("django-2", OLD_PYTHON)
record_sympy("sympy", NEW_PYTHON)
record_terminal_bench()
record_harbor()
shutil.rmtree(WORK)
