"""The method: the model reads one chunk at a time, and carries only its notes from one chunk to the next.

A task is a row with these columns:

- `prompt`: the question, as one message of the user.
- `chunks`: the parts of the document, in order.
- `begin`: the given words with which the notes and the answer begin, such as "Mary is in the".
- `notes`: the notes before the first chunk.
- `answer`: the words that should follow `begin` in the answer.
"""

import re
import string
from collections import defaultdict
from statistics import fmean

from focus_rollouts import Episode
from focus_rollouts.context import Compaction, Message
from focus_rollouts.scoring import Rollout

WORDS = 1
"""How many words of the model count after `begin`, in the notes and in the answer."""
TOKENS = 2
"""The limit of a reply. It must hold `WORDS` words, and the longest answer."""
WINDOW = 256
"""The most tokens that the model may see at once in a test. It must hold a chunk, the notes and the question."""


def first_sentence(written: str) -> str:
    return re.split(r"(?<=\w)[.!?]\s", written, maxsplit=1)[0]


def kept(written: str) -> str:
    """Returns the part of what the model has written after `begin` that goes on to the next chunk."""
    return " ".join(first_sentence(written).split()[:WORDS]).rstrip(string.punctuation.replace("%", ""))


def notes_of(begin: str, reply: str) -> str:
    return f"{begin} {kept(reply.removeprefix(begin))}."


def request(c: Compaction, text: str) -> list[Message]:
    return [
        {"role": "system", "content": "Be brief."},
        {"role": "user", "content": f"{text}\n{c.seed[-1]['content']}"},
    ]


async def compact(c: Compaction) -> list[Message]:
    """Replaces the notes after one chunk. Each call is a fold, and the answer after the last one sees only the notes."""
    chunks, begin = c.row["chunks"], c.row["begin"]
    old = c.state.get("notes", c.row["notes"])
    reply = await c.ask(request(c, f"{old} {chunks[c.folds]}"), max_tokens=TOKENS, begin=begin)
    c.state["notes"] = notes_of(begin, reply)
    if c.folds + 1 < len(chunks):
        c.again()
    else:
        c.write(begin)
    return request(c, c.state["notes"])


def at_once(c: Compaction) -> list[Message]:
    """Shows all chunks in one prompt, without notes. This is the baseline that does not fold."""
    c.write(c.row["begin"])
    return request(c, " ".join(c.row["chunks"]))


def words(text: str) -> list[str]:
    """Returns the words in lower case. A number keeps its sign and its decimals, so "-40" and "40.5" are not "40"."""
    return re.findall(r"-?\d+(?:[.,]\d+)*|\w+", text.lower())


def score(episode: Episode) -> float:
    """Gives 1 if the first `WORDS` words of the model's sentence are the right answer. It does not read the notes."""
    begin = episode.row["begin"]
    right = words(f"{begin} {episode.row['answer']}")
    said = words(begin + first_sentence(episode.answer.removeprefix(begin)))
    return float(said[: max(len(right), len(words(begin)) + WORDS)] == right)


def by_state(rollouts: list[Rollout]) -> list[list[float | None]]:
    """Gives each turn the change of value that it causes, from the final rewards alone.

    The notes are all that a rollout carries. So rollouts with equal notes after the same chunk are in the same state,
    and the value of that state is the mean value of what they did next. A turn that changes nothing is not trained.
    """
    values = [rollout.reward for rollout in rollouts]
    scale = fmean(values) + 1e-4  # a rare success counts more
    advantages: list[list[float | None]] = [[None] * len(rollout.turns) for rollout in rollouts]
    for turn in reversed(range(max(map(len, advantages)))):
        states: dict[str, list[int]] = defaultdict(list)
        for number, rollout in enumerate(rollouts):
            if turn < len(rollout.turns):  # a limit can end a rollout early
                states[kept(rollout.turns[turn - 1].text) if turn else ""].append(number)
        for rivals in states.values():
            before = fmean(values[number] for number in rivals)
            for number in rivals:
                if abs(values[number] - before) > 1e-9:
                    advantages[number][turn] = (values[number] - before) / scale
                values[number] = before
    return advantages
