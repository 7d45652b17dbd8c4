"""The harmless edits of the example that needs reasoning-gym. The stage `worlds` runs them."""

from edits import Edits, example


class SokobanTest(Edits):
    def test_a_solved_puzzle(self):
        rows = ["+++++++", "+*@-X-+", *["+-----+"] * 4, "+++++++"]
        row = {"gamestr": "\n".join(map(" ".join, rows)), "limit": 3}
        source = example("examples/search/sokoban/puzzle.py")
        self.check_class(source, "Sokoban", row, ["R", "R"], (1, []), solver="off")
