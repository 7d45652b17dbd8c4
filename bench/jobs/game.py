"""An environment that answers each reply with the output of a linter."""


class Game:
    def reset(self, turns: int, lines: int) -> str:
        self.turn, self.turns, self.lines = 0, turns, lines
        return "Begin."

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.turn += 1
        output = "".join(
            f"src/part_{len(reply) + i}.py:{self.turn}: unused variable total\n" for i in range(self.lines)
        )
        done = self.turn == self.turns
        return output, float(done and len(reply) % 2), done
