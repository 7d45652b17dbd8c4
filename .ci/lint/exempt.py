"""Checks or updates the list of exempt files at the end of .golangci.yml.

    exempt.py check           fails if the list names a file that is gone, whose name a new file could take
    exempt.py update COMMIT   follows these through the renames since COMMIT, or removes them

A listed file stays exempt, however much it is edited.
"""

import collections
import pathlib
import re
import subprocess
import sys
import textwrap

SETTINGS = pathlib.Path(".golangci.yml")
# The list is one regular expression. YAML joins the lines of a quoted string that end in a backslash.
HEADING = '        path: "^(\\\n'
ENTRY = re.compile(r"          \|([\w/-]+)/\(([\w|]+)\)\\")
ENDING = '          )[.]go$"\n'
WIDTH = 120


def listed(entries: str) -> set[str]:
    files: set[str] = set()
    for line in entries.splitlines():
        entry = ENTRY.fullmatch(line)
        if not entry:
            sys.exit(f"{SETTINGS}: this entry does not name single files: {line}")
        files.update(f"{entry[1]}/{name}.go" for name in entry[2].split("|"))
    return files


def entries_for(files: set[str]) -> str:
    names = collections.defaultdict(list)
    for path in map(pathlib.PurePath, sorted(files)):
        names[str(path.parent)].append(path.stem)
    entries = ""
    for folder in sorted(names):
        entry = f"          |{folder}/({{}})\\\n"
        for line in textwrap.wrap(" ".join(names[folder]), WIDTH - len(entry)):
            entries += entry.format(line.replace(" ", "|"))
    return entries


def renames(commit: str) -> list[list[str]]:
    """Returns the old and the new name of each file that was moved after the commit, the earliest first."""
    log = ["git", "log", "--reverse", "--find-renames", "--diff-filter=R", "--name-status", "--format=", f"{commit}.."]
    return [line.split("\t")[1:] for line in subprocess.check_output(log, text=True).splitlines() if line]


def main(action: str, commit: str = "") -> None:
    settings, _, entries = SETTINGS.read_text().removesuffix(ENDING).partition(HEADING)
    exempt = listed(entries)
    gone = {name for name in exempt if not pathlib.Path(name).exists()}
    if action == "update":
        for old, new in renames(commit):
            if old in gone:
                gone.add(new)
        kept = {name for name in exempt | gone if pathlib.Path(name).exists()}
        SETTINGS.write_text(settings + HEADING + entries_for(kept) + ENDING)
    elif gone:
        sys.exit(f"{SETTINGS} exempts files that are gone; run `.ci/generate`: {' '.join(sorted(gone))}")


main(*sys.argv[1:])
