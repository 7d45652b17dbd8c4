"""An environment that answers each reply with a new screenshot. It needs no Pillow."""

import functools
import os
import random
import struct
import zlib

WIDTH, HEIGHT = 1280, 720
LETTER_WIDTH, LETTER_HEIGHT = 8, 16


def chunk(kind: bytes, body: bytes) -> bytes:
    return struct.pack(">I", len(body)) + kind + body + struct.pack(">I", zlib.crc32(kind + body))


@functools.cache
def page() -> bytes:
    """Returns a PNG without its last chunk. It shows lines of random letters."""
    rng = random.Random(0)
    greys = [bytes([grey] * 3) for grey in (255, 255, 255, 255, 170, 85, 0)]
    letters = [[b"".join(rng.choices(greys, k=LETTER_WIDTH)) for _ in range(LETTER_HEIGHT)] for _ in range(64)]
    rows = []
    for _ in range(HEIGHT // LETTER_HEIGHT):
        line = rng.choices(letters, k=rng.randrange(WIDTH // LETTER_WIDTH))
        rows += [b"\0" + b"".join(letter[y] for letter in line).ljust(3 * WIDTH, b"\xff") for y in range(LETTER_HEIGHT)]
    head = struct.pack(">IIBBBBB", WIDTH, HEIGHT, 8, 2, 0, 0, 0)  # RGB with 8 bits
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", zlib.compress(b"".join(rows)))


class Screens:
    def reset(self, turns: int, pictures: bool) -> list[str | bytes] | str:
        self.turn, self.turns, self.pictures = 0, turns, pictures
        return self.screen()

    def step(self, reply: str) -> tuple[list[str | bytes] | str, float, bool]:
        self.turn += 1
        if self.turn == self.turns:
            return "Done.", len(reply) % 2, True
        return self.screen(), 0.0, False

    def screen(self) -> list[str | bytes] | str:
        if not self.pictures:
            return "The screen:"
        # A comment gives each file another hash, so focus decodes and stores every one. New pixels would cost
        # this program more than that.
        comment = chunk(b"tEXt", b"Comment\0" + os.urandom(16).hex().encode())
        return ["The screen:", page() + comment + chunk(b"IEND", b"")]
