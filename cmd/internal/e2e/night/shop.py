"""The environment and the reward of the night's job."""

import os
import time

from moments import reach


class Shop:
    def reset(self) -> None:
        pass

    def fetch(self, ticket: str) -> str:
        """Fetch the parcel."""
        reach("tool", ticket=ticket, worker=os.environ.get("NIGHT_WORKER"), began=time.monotonic())
        return "Here is the parcel."


def score(response: str, number: int) -> float:
    verdict, _, drawn = response.partition(" ")
    return number + (1024 if verdict == "got" else 0) + (int(drawn) / 4096 if drawn.isdigit() else 0)
