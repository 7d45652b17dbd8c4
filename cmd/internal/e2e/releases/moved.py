"""Prints the lines of apidiff that say more than that a type has moved behind its alias.

apidiff knows a type of another package only by its path. members.go compares what these types hold.
"""

import re
import sys

MOVED = {
    r"focus/internal/(job\.(Deps|Estimator|Registry|ValueModel)|engine\.(Abilities|Player))\b": r"focus/cmd/internal/run/\1",
    r"\(ValueModel,": "(focus/cmd/internal/run/job.ValueModel,",
    r"focus/internal/base/chatapi\.Config\b": "focus/internal/chatapi.Config",
    r"(^|focus/policy\.)(Template|Written)\b": r"focus/internal/template.\2",
}


def today(text: str) -> str:
    for old, new in MOVED.items():
        text = re.sub(old, new, text)
    return text


for line in sys.stdin:
    change = re.search(r": changed from (.*) to (.*)", line)
    if not change or today(change[1]) != today(change[2]):
        print(line, end="")
