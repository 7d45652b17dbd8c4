"""Prints the Go and Python files that were written after a commit.

    new_files.py COMMIT [FOLDER...]

A file is old if the commit has it, here or before a move, or if more than half of its long lines were moved
to it from files of the commit. Git's own detection of renames misses a file that was split.
"""

import pathlib
import subprocess
import sys

SOURCES = ("*.go", "*.py")
MIN_MOVED_LINES = 4
RELEASED = "cmd/testdata/released/"  # a stored run has the hashes of its files, so they never change


def git(*args: str) -> list[str]:
    return subprocess.check_output(["git", *args], text=True).splitlines()


def long_lines(lines: list[str]) -> set[str]:
    """Leaves out short lines, which unrelated files have in common."""
    return {line for line in map(str.strip, lines) if len(line) >= 20}


def old_paths(commit: str) -> set[str]:
    """Returns the paths of the commit, and those to which a later commit moved one of its files unchanged."""
    old = set(git("ls-tree", "-r", "--name-only", commit))
    for move in git("log", "--reverse", "--format=", "--name-status", "-M100%", "--diff-filter=R", f"{commit}.."):
        _, source, target = move.split("\t")
        if source in old:
            old.add(target)
    return old


def main(commit: str, *folders: str) -> None:
    old = old_paths(commit)
    diff = git("diff", "--no-color", "--no-renames", "--unified=0", commit, "--", *SOURCES)
    removed = long_lines([line[1:] for line in diff if line.startswith("-")])
    for name in git("ls-files", "--cached", "--others", "--exclude-standard", "--", *folders):
        path = pathlib.Path(name)
        if name in old or not any(map(path.match, SOURCES)) or not path.exists():
            continue
        if name.startswith(RELEASED):
            continue
        lines = long_lines(path.read_text().splitlines())
        moved = len(lines & removed)
        # A short file can share its few lines by chance, such as those of a TestMain.
        if moved < MIN_MOVED_LINES or 2 * moved <= len(lines):
            print(name)


main(*sys.argv[1:])
