"""Counts what CI ran, in the file `results` of $FOCUS_CI_LOGS.

    go test -json ... | count.py tests [PATTERN]
        Prints the tests that failed, and slow packages. Fails too if none passed. With a PATTERN, each of
        its alternatives must match a test that passed, and no test may be skipped,
        except for want of the outside data.
    go test -json ... | count.py slow
        Prints the arguments with which `go test` runs the tests that asked for FOCUS_SLOW_TESTS, one on each line.
    count.py idle
        Prints the tests that every stage skipped, except those of not-run.txt.
    count.py total REPEAT
        Prints the closing lines, with the first failed assertion of each test. A test counts
        once, however many stages ran it. REPEAT is the command that runs the failed stages, or empty.
"""

import collections
import json
import os
import pathlib
import re
import sys

RESULTS = pathlib.Path(os.environ["FOCUS_CI_LOGS"], "results")
SLOW_PACKAGE = 15  # seconds


def tests(pattern: str = "") -> bool:
    output = collections.defaultdict(list)
    ended = collections.defaultdict(list)
    for line in sys.stdin:
        if not line.startswith("{"):
            print(line, end="")
            continue
        event = json.loads(line)
        key = (event.get("Package") or event.get("ImportPath"), event.get("Test", ""))
        output[key].append(event.get("Output", ""))
        ended[event["Action"]].append(key)
        if not pattern and not key[1] and event.get("Elapsed", 0) >= SLOW_PACKAGE:
            print(f"{key[0]} took {event['Elapsed']:.0f} s")

    # A test that hangs or exits the process has no last event.
    ended["fail"] += set(ended["run"]).difference(ended["pass"], ended["fail"], ended["skip"])
    bad = ended["build-fail"] + ended["fail"]
    without_data = [key for key in ended["skip"] if "of the outside test data" in "".join(output[key])]
    if pattern:
        bad += [key for key in ended["skip"] if "/" not in key[1] and key not in without_data]
    for key in bad:
        print("did not pass:", *key, "\n" + "".join(output[key])[-6000:])
    passed = [test for _, test in ended["pass"] + without_data if test]
    unmatched = [p for p in alternatives(pattern) if not any(matches(p, test) for test in passed)]
    for part in unmatched:
        print(f"no test that matches {part!r} passed")
    with RESULTS.open("a", buffering=1) as file:  # whole lines, because another stage writes too
        for action in ("pass", "fail", "skip"):
            file.writelines(f"{action}\t{package}.{test}\n" for package, test in ended[action] if test)
        for key in ended["fail"]:
            if assertion := re.search(r"(?s)(Error Trace:|DATA RACE).{,600}", "".join(output[key])):
                file.write(f"why\t{key[1]}: {' '.join(assertion[0].split())}\n")
    return not bad and not unmatched


def slow() -> None:
    events = (json.loads(line) for line in sys.stdin if line.startswith("{"))
    asking = [event for event in events if "Test" in event and "FOCUS_SLOW_TESTS" in event.get("Output", "")]
    if not asking:
        return
    names = sorted({event["Test"].partition("/")[0] for event in asking})
    print(f"-run=^({'|'.join(names)})$")
    print(*sorted({event["Package"] for event in asking}), sep="\n")


def alternatives(pattern: str) -> list[str]:
    """Expands `Test(A|B)|C` to TestA, TestB and C."""
    group = re.search(r"\(([^()]*\|[^()]*)\)", pattern)
    if not group:
        return pattern.split("|")
    before, after = pattern[: group.start()], pattern[group.end() :]
    return sorted({p for choice in group[1].split("|") for p in alternatives(f"{before}({choice}){after}")})


def matches(pattern: str, test: str) -> bool:
    """Matches level by level, as `go test -run` does."""
    parts, names = pattern.split("/"), test.split("/")
    return len(parts) == len(names) and all(map(re.search, parts, names))


def recorded(kind: str) -> list[str]:
    lines = (line.partition("\t") for line in RESULTS.read_text().splitlines())
    return [name for first, _, name in lines if first == kind]


def always_skipped() -> set[str]:
    return set(recorded("skip")).difference(recorded("pass"), recorded("fail"))


def idle() -> bool:
    lines = pathlib.Path(__file__).with_name("not-run.txt").read_text().splitlines()
    excused = {line.partition("#")[0].strip() for line in lines}
    names = sorted(name for name in always_skipped() - excused if "/" not in name.partition(".")[2])
    print(*names)
    return not names


def total(repeat: str) -> bool:
    print()
    for name in recorded("left"):
        print("LEFT TO `.ci/run all`", name)
    print(", ".join(recorded("time")))
    for kind, label in (("SKIP", "NOT CHECKED"), ("FAIL", "FAILED"), ("why", "BECAUSE")):
        for name in recorded(kind):
            print(label, name)
    if repeat:
        print("To repeat the stages that failed:", repeat)
    passed = len(recorded("ok")) + len(set(recorded("pass")).difference(recorded("fail")))
    failed = len(recorded("FAIL")) + len(set(recorded("fail")))
    skipped = len(recorded("SKIP")) + len(always_skipped())
    print(f"ci: {passed} passed, {failed} failed, {skipped} skipped")
    return not failed


match sys.argv[1:]:
    case ["tests", *pattern]:
        sys.exit(not tests(*pattern))
    case ["slow"]:
        slow()
    case ["idle"]:
        sys.exit(not idle())
    case ["total", repeat]:
        sys.exit(not total(repeat))
    case _:
        sys.exit(__doc__)
