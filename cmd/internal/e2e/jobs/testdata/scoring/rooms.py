"""A walk to room 2, which gives 1. Each other move costs 0.125, and the fourth one ends the walk."""


class Rooms:
    def reset(self):
        self.room = self.moves = 0
        return "room 0"

    def step(self, reply):
        self.room = max(0, self.room + (1 if reply.endswith("up") else -1))
        self.moves += 1
        if self.room == 2:
            return "You have won.", 1.0, True
        return f"room {self.room}", -0.125, self.moves == 4
