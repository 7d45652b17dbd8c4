"""Runs a type checker on the examples, the manual, the example jobs and testdata.

    check.py FOLDER COMMAND...

It copies them into the new FOLDER, and adds that folder to the command. The checker must refuse exactly the lines that
end in `# refused`. With the variable SEES_TRL, it must also refuse those that end in `# refused with TRL`.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import yaml  # type: ignore[import-untyped, unused-ignore]

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
USES_PACKAGE = re.compile(r"^ *(from|import) focus_rollouts\b", re.MULTILINE)
BLOCK = re.compile(
    r"(?:(?:as|[Aa]dd this to) `(?P<script>[^`]+)`:\n\n)?^```python\n(?P<code>.*?)^```", re.MULTILINE | re.DOTALL
)
ERROR = re.compile(r"^ *(\S+\.py):(\d+)(?::\d+ -|:) error: (.*)", re.MULTILINE)
# A block of the manual can use names that its page only describes, such as the reader's model.
FRAGMENT = '# pyright: reportUndefinedVariable=false\n# mypy: disable-error-code="name-defined"\n'


def examples() -> Iterator[tuple[str, str]]:
    """Yields the name and the source of each script, notebook and block of the manual."""
    for path in ROOT.glob("examples/**/*.py"):
        if not path.name.startswith("test_"):
            yield str(path.relative_to(ROOT)), path.read_text()
    for path in ROOT.glob("examples/*.ipynb"):
        cells = json.loads(path.read_text())["cells"]
        yield path.name, "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    for path in [ROOT / "README.md", ROOT / "docs/tutorial.md", *ROOT.glob("docs/guides/*.md")]:
        yield from scripts_of(path).items()


def scripts_of(page: Path) -> dict[str, str]:
    """Joins the blocks of a page that form one script, because only the first of them has the imports."""
    text = page.read_text()
    scripts: dict[str, str] = {}
    for block in BLOCK.finditer(text):
        if page.name == "README.md":
            script = "example"
        else:
            script = block["script"] or str(text.count("\n", 0, block.start()) + 1)
        name = f"{page.name}:{script}"
        scripts[name] = scripts.get(name, FRAGMENT) + block["code"]
    return scripts


def jobs_as_calls() -> str:
    """Writes each example job as a call of `play`."""
    calls = []
    for path in sorted(ROOT.glob("examples/**/*.yaml")):
        text = path.read_text()
        if "job.schema.json" in text.partition("\n")[0]:
            keys = ", ".join(f"{key}={value!r}" for key, value in yaml.safe_load(text).items())
            calls.append(f"play({keys})  # {path.relative_to(ROOT)}")
    assert calls, "no example job names the schema"
    return "\n".join(["from focus_rollouts import play", *calls])


def main() -> None:
    folder, *command = sys.argv[1:]
    files = {re.sub(r"\W", "_", name) + ".py": text for name, text in examples() if USES_PACKAGE.search(text)}
    files |= {path.name: path.read_text() for path in HERE.glob("testdata/*.py")}
    files["example_jobs.py"] = jobs_as_calls()
    marks = ("# refused", "# refused with TRL") if "SEES_TRL" in os.environ else ("# refused",)
    wanted: set[tuple[str, int]] = set()
    Path(folder).mkdir()
    for name, text in files.items():
        Path(folder, name).write_text(text)
        wanted |= {(name, i) for i, line in enumerate(text.splitlines(), 1) if line.endswith(marks)}

    output = subprocess.run([*command, folder], stdout=subprocess.PIPE, text=True, check=False).stdout
    errors = {(Path(path).name, int(line)): text for path, line, text in ERROR.findall(output)}
    if not errors:
        sys.exit(f"the checker has refused nothing:\n{output}")
    wrong = sorted(wanted ^ errors.keys())
    for name, line in wrong:
        print(f"{name}:{line}: {errors.get((name, line), 'this mistake was accepted')}")
        if name in files:
            print("   ", files[name].splitlines()[line - 1].strip())
    print(f"{len(files)} files, {len(wanted)} marked mistakes, {len(wrong)} wrong verdicts")
    sys.exit(bool(wrong))


if __name__ == "__main__":
    main()
