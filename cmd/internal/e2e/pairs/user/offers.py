"""The game with a tool whose description differs by task, or also changes in the middle."""

from typing import Any

import game
from tools import Tools


class ByTask(Tools):
    def operation(self, name: str, arguments: dict[str, int]) -> dict[str, object]:
        return self.move(**arguments)


class Changing(ByTask):
    def schemas(self) -> list[dict[str, Any]]:
        return [game.tool(str(self.task), changes=game.changes_after(len(self.game.told)))]
