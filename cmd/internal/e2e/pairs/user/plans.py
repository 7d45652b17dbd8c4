"""What the manager in Python does in each call. That follows from a checksum of all that its branch has shown it."""

import random
import re
import zlib
from dataclasses import dataclass, replace

EDITED = " (edited)"
# The hint of the search in Python.
BEGIN = "Q"
SAID = "Try again."
REFUSAL = "That cannot be pinned."
# A request that ends with SHORT is asked with `begin` and `stop`.
SHORT = " Be short."
STOP = ": left"
# The ends of the requests to a sub-agent, from `compact` and from a tool.
ORDER = " Help with luck 7."
ORDER_OF_TOOL = ORDER + " A tool waits."
SUB_STEPS = 2
REVIEW = "Write the notes on the rollout"
# The random letters with which reasoning and answers begin.
LETTERS = re.compile(r"(?m)^[a-zHM]{4,6}(?=[^a-z])")


@dataclass(frozen=True)
class Plan:
    # Each question goes on from the one before. If live is set, the first goes on from the conversation.
    questions: int = 0
    live: bool = False
    train: bool = True
    # "none" returns None, "same" the same messages, "edit" changes the last turn, and "cut" keeps only that and notes.
    change: str = "none"
    # It replaces some letters of the open reply by their number.
    hides: bool = False
    # With "gather", two questions are asked at once. With "delegate", one goes to a sub-agent.
    form: str = "chain"


def extended(trail: int, *seen: object) -> int:
    return zlib.crc32(repr(seen).encode(), trail)


def first_letters(content: str) -> str:
    return re.split("[^a-z]", content)[0]


def plan(trail: int, *, inside: bool, may_ask: bool, may_delegate: bool) -> Plan:
    rng = random.Random(trail)
    if rng.random() < (0.7 if inside else 0.3):
        return Plan()
    chain = Plan(
        questions=rng.choice([0, 0, 0, 0, 1, 1, 2]) if may_ask else 0,
        live=rng.random() < 0.7,
        train=rng.random() < 0.7,
        change=rng.choice(["none", "same", "edit", "cut"]),
        hides=inside and rng.random() < 0.8,
    )
    if chain.questions and may_delegate and not inside and rng.random() < 0.5:
        return replace(chain, questions=1, form="delegate")
    if chain.questions == 2 and rng.random() < 0.5:
        return replace(chain, form="gather")
    return chain


def calls_again(trail: int) -> bool:
    """Says whether a cut asks for another call, in a job with chains."""
    return trail % 3 > 0


def are_unusable(notes: str) -> bool:
    """The notes decide, because a call that is repeated has the same trail."""
    return "" < first_letters(notes) < "i"


def request(trail: int) -> str:
    return f"Write the notes {trail:08x}."


def review(text: str) -> str:
    return f"{REVIEW} {extended(0, text):08x}."


def report(answer: str, results: list[str]) -> str:
    return f"{extended(0, first_letters(answer), results):08x}"


def heading(trail: int, folds: int) -> str:
    return f"Change {folds} at {trail:08x}:"


def refuses(pinned: str) -> bool:
    return pinned < "g"


def asks(pinned: str) -> bool:
    return pinned[4] < "n"


def trains(pinned: str) -> bool:
    return pinned[5] > "f"


def cuts(pinned: str) -> bool:
    return pinned > "p"


def appended(open_text: str) -> str:
    """Returns a letter without which nobody can read the move. A call that appends it does nothing else."""
    return "m" if re.fullmatch(r"[a-h][a-z]{5} <m>[01]</", open_text) else ""


def written(open_text: str) -> tuple[str, str]:
    """Returns a text for c.write, and the end that it replaces. A call that writes does nothing else."""
    if re.fullmatch(r"[i-p][a-z]{5} <m>0</", open_text):
        return "1</m", "0</"
    if re.fullmatch(r"(<think>\n)?[i-p][a-z]{3,5} <m>[01]</", open_text):
        return "m", ""
    if re.fullmatch(r'[i-p][a-z]{5}<tool_call>\n{"nam', open_text):
        return "e", ""
    return "", ""
