"""Prints the lines of apidiff that say more than that a type has moved behind its alias.

apidiff knows a type of another package only by its path. members.go compares what these types hold.
"""

import re
import sys

MOVED = {
    # Internal packages change their folders, but keep their names.
    r"focus/(cmd/)?internal/(\w+/)*": "internal/",
    r"\(ValueModel,": "(internal/job.ValueModel,",
    r"(^|focus/policy\.)(Template|Written)\b": r"internal/template.\2",
}


def today(text: str) -> str:
    for old, new in MOVED.items():
        text = re.sub(old, new, text)
    return text


for line in sys.stdin:
    change = re.search(r": changed from (.*) to (.*)", line)
    if not change or today(change[1]) != today(change[2]):
        print(line, end="")
