"""Tasks by the recipe of BABILong's qa1: the facts of a bAbI story stand at random places among the sentences of a book.

To read your own documents, replace `training_tasks` and `test_tasks`. reader.py lists the columns of a task.
"""

import pathlib
import random
import re
from typing import TypedDict

import chunks
import corpus
from chunks import Size

CHUNK_TOKENS = 88
PLACE = re.compile(r"\b(in|into|to|at) (the|a|his|her|their) \w+")


class Task(TypedDict):
    prompt: list[dict[str, str]]
    chunks: list[str]
    begin: str
    notes: str
    answer: str
    states: list[str]
    """The right notes after each chunk, or "" before the first fact about the person. Only reports read them."""
    last_room: str
    """The answer of the rule "anyone's last room"."""


class Texts:
    """Hides the stories of one file of facts in one book."""

    def __init__(self, facts: pathlib.Path, book: pathlib.Path, size: Size, seed: str) -> None:
        self.stories = corpus.stories(facts)
        self.sentences = corpus.book(book)
        self.rooms = sorted({story.answer for story in self.stories})
        self.size = size
        self.random = random.Random(seed)

    def task(self, story: corpus.Story, tokens: int, chunk_tokens: int) -> Task:
        """Adds successive sentences of the book to a story, until the text has about `tokens` tokens."""
        text: list[str] = []
        left = tokens - sum(map(self.size, story.facts))
        at = self.random.randrange(len(self.sentences))
        while left > self.size(sentence := self.sentences[(at + len(text)) % len(self.sentences)]) / 2:
            text.append(sentence)
            left -= self.size(sentence)
        places = sorted(self.random.randint(0, len(text)) for _ in story.facts)
        for inserted, (place, fact) in enumerate(zip(places, story.facts, strict=True)):
            text.insert(place + inserted, fact)
        parts = chunks.split(" ".join(text), chunk_tokens, self.size)
        begin = f"{story.name} is in the"
        return {
            "prompt": [{"role": "user", "content": f"Where is {story.name}?"}],
            "chunks": parts,
            "begin": begin,
            # With first notes such as "unknown", a model learns to keep the first room that it sees.
            "notes": f"{begin} {self.random.choice(self.rooms)}.",
            "answer": story.answer,
            "states": states(story, parts),
            "last_room": corpus.room(story.facts[-1]),
        }


def states(story: corpus.Story, parts: list[str]) -> list[str]:
    seen, rooms = [], []
    for part in parts:
        seen += [sentence for sentence in chunks.sentences(part) if sentence in story.facts]
        rooms.append(corpus.room_of(story.name, seen))
    return [f"{story.name} is in the {room}." if room else "" for room in rooms]


def training_tasks(data: pathlib.Path, kind: str, count: int, size: Size, seed: str) -> list[Task]:
    """Returns tasks of the kind `short` (about two small chunks) or `places` (whole chunks that are rich in places)."""
    texts = Texts(data / "qa1_train.txt", data / "book_train.txt", size, seed)
    if kind == "short":
        tokens, chunk_tokens = 45, 30
        texts.sentences = [sentence for sentence in texts.sentences if size(sentence) <= 20]
    else:
        tokens, chunk_tokens = 190, CHUNK_TOKENS
        texts.sentences = [sentence for sentence in texts.sentences if PLACE.search(sentence) and size(sentence) <= 44]
    stories = [story for story in texts.stories if len(story.facts) <= 4]
    if not texts.sentences or not stories:
        raise corpus.DataError(
            f"{data}: the training needs stories of at most 4 facts, and short sentences with places"
        )
    tasks: list[Task] = []
    for _ in range(100 * count):
        task = texts.task(texts.random.choice(stories), tokens, chunk_tokens)
        # Keeping the first notes never pays, and taking anyone's last room pays less often than in bAbI.
        if task["notes"] == task["states"][-1] or (task["last_room"] == task["answer"] and texts.random.random() < 0.5):
            continue
        tasks.append(task)
        if len(tasks) == count:
            return tasks
    raise corpus.DataError(f"{data}: the answers of qa1_train.txt need at least two different rooms")


def test_tasks(data: pathlib.Path, book: str, tokens: int, count: int, size: Size, seed: str) -> list[Task]:
    """Returns tasks of about `tokens` tokens, from bAbI's test file and another book. Unlike in training, none is left out."""
    texts = Texts(data / "qa1_test.txt", data / book, size, seed)
    if count > len(texts.stories):
        raise corpus.DataError(f"{data / 'qa1_test.txt'} has only {len(texts.stories)} questions: test fewer texts")
    return [texts.task(story, tokens, CHUNK_TOKENS) for story in texts.random.sample(texts.stories, count)]
