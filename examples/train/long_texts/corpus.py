"""Reads bAbI's stories and the books from a folder, and downloads the files that it lacks."""

import io
import pathlib
import re
import sys
import tarfile
import tempfile
import urllib.request
from typing import NamedTuple

import chunks

BABI = "https://s3.amazonaws.com/text-datasets/babi_tasks_1-20_v1-2.tar.gz"
# The address of each file, and its path if the address is an archive.
SOURCES = {
    "qa1_train.txt": (BABI, "tasks_1-20_v1-2/en-10k/qa1_single-supporting-fact_train.txt"),
    "qa1_test.txt": (BABI, "tasks_1-20_v1-2/en-10k/qa1_single-supporting-fact_test.txt"),
    "book_train.txt": ("https://www.gutenberg.org/cache/epub/74/pg74.txt", ""),  # The Adventures of Tom Sawyer
    "book_test.txt": ("https://www.gutenberg.org/cache/epub/1661/pg1661.txt", ""),  # The Adventures of Sherlock Holmes
    "book_fresh.txt": ("https://www.gutenberg.org/cache/epub/1342/pg1342.txt", ""),  # Pride and Prejudice
}
FACT = re.compile(r"\d+ (\w+ [\w ]+ the \w+\.)")
QUESTION = re.compile(r"\d+ Where is (\w+)\? *\t(\w+)(\t.*)?")


class DataError(Exception):
    """Says what is wrong with a file of facts or a book, and what to do."""


class Story(NamedTuple):
    """Facts such as "Mary went to the garden.", and the room in which `name` is after them."""

    facts: list[str]
    name: str
    answer: str


def stories(path: pathlib.Path) -> list[Story]:
    """Returns a story for each question of a file in the format of bAbI's task 1."""
    found = []
    facts: list[str] = []
    for number, line in enumerate(text_of(path).splitlines(), 1):
        line = line.replace("\N{NO-BREAK SPACE}", " ").strip()
        if line.startswith("1 "):
            facts = []
        if fact := FACT.fullmatch(line):
            facts.append(fact[1])
        elif question := QUESTION.fullmatch(line):
            story = Story(list(facts), question[1], question[2])
            if room_of(story.name, facts) != story.answer:
                raise DataError(f"{path}:{number}: the facts before it do not leave {story.name} in the {story.answer}")
            found.append(story)
        elif line:
            raise DataError(
                f"{path}:{number}: write a fact such as '1 Mary went to the garden.', "
                "or '2 Where is Mary?', a tab and the room"
            )
    if not found:
        raise DataError(f"{path} has no question: delete it to download bAbI's file")
    return found


def room_of(name: str, facts: list[str]) -> str:
    """Returns the room to which the last fact about a person leads, or "" without such a fact."""
    own = [fact for fact in facts if fact.startswith(f"{name} ")]
    return room(own[-1]) if own else ""


def room(fact: str) -> str:
    return fact.split()[-1].removesuffix(".")


def book(path: pathlib.Path) -> list[str]:
    """Returns the whole sentences of a book, without Project Gutenberg's header and licence."""
    text = re.split(r"\*\*\* ?START OF TH.*", text_of(path), maxsplit=1)[-1]
    text = re.split(r"\*\*\* ?END OF TH|End of (?:the )?Project Gutenberg", text, maxsplit=1)[0]
    # A fact after an unfinished sentence would be a part of it, and a chunk could end within the fact.
    found = [sentence for sentence in chunks.sentences(text) if chunks.SENTENCE_END.search(f"{sentence} ")]
    if not found:
        raise DataError(f"{path} has no sentence: replace it with a book as plain text")
    return found


def text_of(path: pathlib.Path) -> str:
    if not path.exists():
        download(path)
    try:
        return path.read_text(encoding="utf-8-sig")
    except UnicodeDecodeError:
        raise DataError(f"{path} is not in UTF-8: save it with that encoding") from None


def download(path: pathlib.Path) -> None:
    if path.name not in SOURCES:
        raise DataError(f"there is no file {path}")
    url, member = SOURCES[path.name]
    print(f"downloading {path} from {url}", file=sys.stderr)
    try:
        with urllib.request.urlopen(url, timeout=60) as reply:
            content = reply.read()
        if member:
            with tarfile.open(fileobj=io.BytesIO(content)) as archive:
                file = archive.extractfile(member)
                content = file.read() if file else b""
    except (OSError, KeyError, tarfile.TarError) as error:
        raise DataError(f"{url}: {error}. Put {member or 'that file'} at {path}, or name another folder") from None
    path.parent.mkdir(parents=True, exist_ok=True)
    # The file appears at once, so that a stop or a second process never finds half a book.
    with tempfile.NamedTemporaryFile(dir=path.parent, delete=False) as unfinished:
        unfinished.write(content)
    pathlib.Path(unfinished.name).replace(path)
