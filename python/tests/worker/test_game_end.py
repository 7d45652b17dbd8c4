"""When a game ends. In Gymnasium, that is at `terminated` or at `truncated`."""

from played import Played

GAME = """
class Game:
    def reset(self): return "Move."
    def step(self, action): return "Moved.", 1.0, *%s
"""


class GameEnd(Played):
    def test_a_game_gets_no_move_after_its_end(self) -> None:
        # Each move earns 1, so the reward counts the moves that the game has got.
        for rest, moves in (
            ([False], 3),
            ([True], 1),
            ([False, {"level": 2}], 3),
            ([True, {}], 1),
            ([False, False, {"level": 2}], 3),
            ([True, False, {}], 1),
            ([False, True, {}], 1),
            ([True, True, {}], 1),
        ):
            with self.subTest(after_the_reward=rest):
                reward, _ = self.play(GAME % rest, "Game", {}, ["a", "b", "c"], convention="gymnasium")
                self.assertEqual(reward, moves)
