"""An environment of one to four turns. Long rollouts get less, so a mean over sequences is not the mean over rollouts."""

import zlib


class Guessing:
    def reset(self) -> None:
        self.replies: list[str] = []

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.replies.append(reply)
        number = zlib.crc32("".join(self.replies).encode())
        if number % 3 and len(self.replies) < 4:
            return "No.", 0.0, False
        return "Yes.", 1 / len(self.replies) + number % 5 / 16, True
