"""Environments that keep a list of words, each in another place. `read` returns it."""

import asyncio
import collections
import functools
import itertools
import logging
import os
import pathlib
import shelve
import sqlite3
import subprocess
import threading
import uuid

FOLDER = os.path.dirname(__file__)
PAGES = {}
STORE = collections.UserDict()
LOG = logging.getLogger("diaries")
calls = 0


class Memory:
    tools = ("read", "write")

    def reset(self, **row):
        self.words, self.name = [], os.path.join(FOLDER, uuid.uuid4().hex)

    def write(self, word: str):
        self.words.append(word)

    def read(self):
        return "".join(self.words)


class Harmless(Memory):
    """It cannot be replayed. It imports, reads a file, counts and appends to a log, which is no state."""

    def write(self, word: str):
        global calls
        import fractions

        calls += int(fractions.Fraction(1))
        pathlib.Path(__file__).read_text()
        LOG.info(word)
        with open(os.path.join(FOLDER, "log"), "a") as log:
            log.write(word)
        super().write(word)
        return os.urandom(8).hex()


class Appended(Memory):
    def write(self, word: str):
        with open(self.name, "a") as file:
            file.write(word)

    def read(self):
        return pathlib.Path(self.name).read_text()


class Measured(Appended):
    def write(self, word: str):
        self.words.append(word)
        super().write(word)

    def read(self):
        return "".join(self.words).ljust(pathlib.Path(self.name).stat().st_size, "?")


class Late(Memory):
    """It names its file at once, but touches it only after the first word."""

    def write(self, word: str):
        if self.words:
            self._keep(word)
        else:
            self.words.append(word)

    def _keep(self, word):
        with open(self.name, "a+") as file:
            file.write(word)

    def read(self):
        return self.words[0] + pathlib.Path(self.name).read_text()


class Process(Late):
    def _keep(self, word):
        subprocess.run(f"printf {word} >> {self.name}", shell=True, check=True)


class Thread(Late):
    def _keep(self, word):
        thread = threading.Thread(target=super()._keep, args=(word,))
        thread.start()
        thread.join()


class Task(Late):
    async def write(self, word: str):
        async def later():
            await asyncio.sleep(0)
            Late.write(self, word)

        await asyncio.gather(later())


class Database(Late):
    def _keep(self, word):
        with sqlite3.connect(self.name) as base:
            base.execute("create table if not exists words (word)")
            base.execute("insert into words values (?)", [word])

    def read(self):
        return self.words[0] + "".join(word for (word,) in sqlite3.connect(self.name).execute("select word from words"))


class Shelved(Late):
    def _keep(self, word):
        with shelve.open(self.name) as shelf:
            shelf["words"] = shelf.get("words", "") + word

    def read(self):
        with shelve.open(self.name) as shelf:
            return self.words[0] + shelf["words"]


class Global(Late):
    def _pages(self):
        return PAGES

    def _keep(self, word):
        self._pages().setdefault(self.name, []).append(word)

    def read(self):
        return self.words[0] + "".join(self._pages()[self.name])


class Shelf:
    __slots__ = ("pages",)

    def __init__(self):
        self.pages = {}

    def get(self):
        return self.pages


SHELF = Shelf()
METHOD = Shelf().get
PARTIAL = functools.partial(Shelf.get, Shelf())
USERS = [{} for _ in range(100)]
LOCAL = threading.local()
LOCAL.pages = {}
NUMBERS = itertools.count()


class Slot(Global):
    def _pages(self):
        return SHELF.pages


class Method(Global):
    def _pages(self):
        return METHOD()


class Partial(Global):
    def _pages(self):
        return PARTIAL()


class Large(Global):
    def _pages(self):
        return USERS[70]


class Local(Global):
    def _pages(self):
        return LOCAL.pages


@functools.cache
def only_pages():
    return {}


@functools.lru_cache(maxsize=1000)
def pages_of(name):
    return {}


@functools.lru_cache(maxsize=1000)
def square(number):
    return number, number * number


class Singleton(Global):
    def _pages(self):
        return only_pages()


class Cached(Global):
    def _pages(self):
        return pages_of(self.name)


class Computes(Memory):
    """Its cache holds nothing that can change."""

    def write(self, word: str):
        square(next(NUMBERS))
        super().write(word)


class Named(Late):
    def _keep(self, word):
        setattr(Named, self.name, getattr(Named, self.name, "") + word)

    def read(self):
        return self.words[0] + getattr(Named, self.name)


class Attribute(Global):
    pages = None

    def _pages(self):
        Attribute.pages = Attribute.pages or {}
        return Attribute.pages


class Library(Global):
    def _pages(self):
        return STORE


class Closure(Memory):
    def reset(self, **row):
        super().reset()
        self.add = lambda word: self.words.append(word)

    def write(self, word: str):
        self.add(word)


class Locked(Memory):
    def write(self, word: str):
        self.lock = threading.Lock()
        super().write(word)


class Says(Harmless):
    branching = "copy"

    def reset(self, **row):
        super().reset()
        os.mkdir(self.name)


class Copies(Says):
    branching = None

    def __deepcopy__(self, memo):
        other = Copies()
        other.words = list(self.words)
        return other


class Tells(Appended):
    """It shows the name of its file."""

    def reset(self, **row):
        super().reset()
        pathlib.Path(self.name).touch()
        return self.name


class View(Memory):
    """It writes through a view of its array."""

    def reset(self, **row):
        import numpy

        self.page = numpy.full(8, "")
        self.lines, self.words = self.page.reshape(2, 4), 0

    def write(self, word: str):
        self.lines[0, self.words] = word
        self.words += 1

    def read(self):
        return "".join(self.page)
