"""The rules: make four moves, all of them 1. Each observation has a checksum of all that the game was told."""

import base64
import re
import struct
import zlib
from typing import Any

MOVES = 4
BUG = "a bug in the game"
DESCRIPTION = r"Go\d\d:\d"  # it is as long as the usual one, so that the same limits are reached


def png(width: int, shade: int) -> bytes:
    def chunk(kind: bytes, data: bytes) -> bytes:
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    header = struct.pack(">IIBBBBB", width, 8, 8, 2, 0, 0, 0)
    line = b"\0" + bytes([shade % 256]) * 3 * width
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", zlib.compress(line * 8)) + chunk(b"IEND", b"")


def pictures_of(text: str) -> list[bytes]:
    """Returns the picture of each observation in a text."""
    checksums = [int(found, 16) for found in re.findall(r"seen ([0-9a-f]{8})", text)]
    return [png(16 + checksum % 2 * 16, checksum) for checksum in checksums]


def url(picture: bytes) -> str:
    return "data:image/png;base64," + base64.b64encode(picture).decode()


def parts(text: str, picture: bytes) -> list[dict[str, object]]:
    """Returns an observation as the content of a chat message."""
    return [{"type": "text", "text": text}, {"type": "image_url", "image_url": {"url": url(picture)}}]


def changes_after(moves: int) -> int:
    """Counts how often the tool of user/offers.py has changed."""
    return int(moves >= MOVES // 2)


def tool(task: str, *, changes: int) -> dict[str, Any]:
    """Describes the tool `move` in words that differ by task and by change."""
    parameters = {"type": "object", "properties": {"value": {"type": "integer"}}, "required": ["value"]}
    description = f"Go{int(task.rpartition('-')[2]):02}:{changes}"
    return {"type": "function", "function": {"name": "move", "description": description, "parameters": parameters}}


def good(text: str) -> bool:
    return re.findall(r"<m>(\d)</m>", text)[-1:] == ["1"]


def unreadable(text: str) -> bool:
    """Chooses one reply in six, for which the fragile reward raises."""
    return text[2:3] in ("a", "b", "c", "d")


def letter(text: str) -> str:
    """Returns one of the random letters of a reply."""
    return text.removeprefix("<think>\n")[2:3]


def breaks_step(text: str) -> bool:
    """Chooses one reply in 24, for which the broken `step` raises."""
    return letter(text) == "e"


def effort(text: str) -> float:
    """Returns a small score that each reasoning and each observation of a text adds to."""
    return (text.count("</think>") + len(re.findall(r"left \d", text))) / 128


class Game:
    def __init__(self) -> None:
        self.told: list[str] = []

    def play(self, move: str) -> tuple[str, bytes]:
        """Returns the text and the picture of the observation."""
        self.told.append(move)
        checksum = zlib.crc32(repr(self.told).encode())
        verdict = "RIGHT" if good(move) else "WRONG"
        text = f"seen {checksum:08x} left {max(0, MOVES - len(self.told))} {verdict:.<120}"
        return text, pictures_of(text)[0]

    def over(self) -> bool:
        return len(self.told) >= MOVES

    def mistake(self) -> int | None:
        """Returns the number of the first bad move."""
        return next((number for number, move in enumerate(self.told) if not good(move)), None)

    def just_erred(self) -> bool:
        return self.mistake() == len(self.told) - 1

    def score(self) -> float:
        return float(self.over() and self.mistake() is None)

    def bonus(self) -> float:
        """Returns what `get_reward` adds to the rewards of `step`, also after a limit."""
        return (1 + len(self.told)) / 256

    def breaks_score(self) -> bool:
        """Chooses one game in eight, for which the broken `get_reward` raises."""
        return bool(self.told) and letter(self.told[-1]) in ("f", "g", "h")

    def scores_of_two(self) -> dict[str, float]:
        """Returns the scores of two agents that take turns."""
        return {name: float(all(map(good, self.told[first::2]))) for first, name in enumerate("xo")}


def first_observation(row: dict[str, object]) -> object:
    """Returns None if the row has a prompt."""
    shade = row.get("shade")
    return [png(48, shade), row["first"]] if isinstance(shade, int) else row.get("first")
