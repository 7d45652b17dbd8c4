"""A game of ten turns that counts its open sessions."""

import sys

OPEN = sys.open_sessions = set()


class Game:
    def reset(self, **row):
        self.turns = 0
        OPEN.add(self)
        return "Walk."

    def __deepcopy__(self, _):
        other = Game()
        other.turns = self.turns
        OPEN.add(other)
        return other

    def step(self, reply):
        assert self in OPEN
        self.turns += 1
        return "Go on.", 0.0, self.turns == 10, {}

    def close(self):
        OPEN.discard(self)
