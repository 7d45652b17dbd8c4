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
# A move usually changes a file's imports. Files that were moved and edited up to this commit have passed the checks
# as new ones, so they stay new.
ONLY_EXACT_MOVES_UNTIL = "9aa235b7"


def git(*args: str) -> list[str]:
    return subprocess.check_output(["git", *args], text=True).splitlines()


def long_lines(lines: list[str]) -> set[str]:
    """Leaves out short lines, which unrelated files have in common."""
    return {line for line in map(str.strip, lines) if len(line) >= 20}


def old_paths(commit: str) -> set[str]:
    """Returns the paths of the commit, and those to which later commits moved its files."""
    old = set(git("ls-tree", "-r", "--name-only", commit))
    log = ("log", "--reverse", "--format=", "--name-status", "--diff-filter=R", f"^{commit}")
    for move in git(*log, "-M100%", ONLY_EXACT_MOVES_UNTIL) + git(*log, "-M", f"{ONLY_EXACT_MOVES_UNTIL}.."):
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
