"""The tasks and their reward: a text with facts about people, and then a question about one of these facts."""

import random
import re
from typing import Any, NamedTuple

from focus_rollouts import Episode


class Kind(NamedTuple):
    """A kind of fact, as in "Anna lives in Oslo."."""

    verb: str
    question: str
    values: str


KINDS = {
    "city": Kind(
        "lives in",
        "Where does {} live?",
        "Paris London Rome Berlin Madrid Vienna Dublin Oslo Tokyo Boston Chicago Seattle Toronto Sydney Cairo Delhi"
        " Moscow Athens Lisbon Prague Denver Dallas Miami Houston",
    ),
    "job": Kind(
        "works as a",
        "What does {} work as?",
        "teacher nurse doctor lawyer farmer pilot baker painter driver dentist singer writer chef dancer soldier judge"
        " sailor waiter banker mechanic plumber tailor guard builder",
    ),
    "pet": Kind(
        "owns a",
        "What animal does {} own?",
        "dog cat horse rabbit parrot turtle goat snake mouse duck frog lizard pony pig sheep cow spider rat donkey"
        " monkey goose pigeon hamster fox",
    ),
    "food": Kind(
        "likes to eat",
        "What does {} like to eat?",
        "rice bread pasta pizza soup cheese apples beans cake salad eggs noodles grapes carrots potatoes cookies"
        " bananas oranges nuts honey chocolate corn peas yogurt",
    ),
    "sport": Kind(
        "enjoys",
        "What sport does {} enjoy?",
        "tennis golf soccer hockey swimming running boxing skiing baseball basketball cricket rugby cycling rowing"
        " sailing surfing climbing hiking skating volleyball wrestling bowling diving yoga",
    ),
    "language": Kind(
        "speaks",
        "What language does {} speak?",
        "French German Spanish Italian Russian Chinese Japanese Arabic Dutch Greek Polish Turkish Korean Hindi Swedish"
        " Danish Finnish Hebrew Thai Czech Hungarian Persian Portuguese Welsh",
    ),
}
NAMES = (
    "Anna Ben Clara David Emma Frank Grace Henry Julia Kevin Laura Mark Nina Oscar Paul Rose Sam Tom Victor Alice"
    " Bob Carol Dan Eve Fred Helen Jack Kate Leo Mary Nick Olivia Peter Ruth Sarah Tim Lucy Adam Jane Max"
)


def tasks(seed: int, count: int, asked: str, people: int, *, held_out: bool) -> list[dict[str, Any]]:
    """Returns tasks whose question is about the kind `asked`. Held-out tasks share no name or value with the others."""
    rng = random.Random(f"{seed} {held_out}")

    def draw(words: str) -> list[str]:
        """Returns a different word for each person, from the half of the words that these tasks may use."""
        shuffled = random.Random(seed).sample(words.split(), len(words.split()))
        return rng.sample(shuffled[held_out::2], people)

    made = []
    for _ in range(count):
        names = draw(NAMES)
        values = {kind: draw(KINDS[kind].values) for kind in KINDS}
        sentences = [
            f"{name} {KINDS[kind].verb} {value}."
            for kind in KINDS
            for name, value in zip(names, values[kind], strict=True)
        ]
        rng.shuffle(sentences)
        prompt = [
            {"role": "system", "content": "Be brief."},
            {"role": "user", "content": " ".join(sentences)},
            {"role": "assistant", "content": "OK."},
            {"role": "user", "content": KINDS[asked].question.format(names[0])},
        ]
        facts = {kind: values[kind][0] for kind in KINDS}
        begin = f"{names[0]} {KINDS[asked].verb}"
        made.append({"prompt": prompt, "names": names, "facts": facts, "asked": asked, "begin": begin})
    return made


def named(text: str, kind: str) -> set[str]:
    """Returns the values of a kind that a text has as words."""
    words = set(re.findall(r"\w+", text.lower()))
    return {value for value in KINDS[kind].values.split() if value.lower() in words}


def score(episode: Episode) -> float:
    """Gives 1 to an answer that names the right value and no other. It does not read the notes."""
    asked = episode.row["asked"]
    return float(named(episode.answer, asked) == {episode.row["facts"][asked]})


def kept(episode: Episode) -> set[str]:
    """Returns the kinds whose right value is in the notes. This is only reported, and is no part of the reward."""
    [notes] = episode.notes
    name, *others = episode.row["names"]
    if others:  # a value then helps only beside the name of its person
        notes = " ".join(sentence for sentence in re.split(r"[.\n]", notes) if name in sentence)
    return {kind for kind, value in episode.row["facts"].items() if value in named(notes, kind)}
