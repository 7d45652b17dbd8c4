"""The plans of the gallery's planned_fork, in games whose best fork follows from their rules."""

import collections
import dataclasses
import math
import random
import runpy
import unittest
from unittest import mock

import runs

TURNS = 8
LAG = 20
PLAIN = (8, 0, 1)
METHOD = runpy.run_path(str(runs.REPOSITORY / "examples/methods/planned_fork.py"))


class Memory(collections.Counter):
    """A group's writes wait in `pending`."""

    def __init__(self):
        super().__init__()
        self.pending = []

    def add(self, name, amount, keep=1.0):
        self.pending.append((name, amount, keep))

    def apply(self, writes):
        for name, amount, keep in writes:
            self[name] = keep * self[name] + amount


@dataclasses.dataclass(eq=False)
class Node:
    turn: int = 0
    reward: float = 1.0
    logprobs: tuple = ()
    notes_logprobs: tuple = ()
    failed: bool = False


class Game:
    """A tree in which a rollout wins if its deciding turns are right. A path is one node, with a token for a turn."""

    def __init__(self, deciding, seed):
        self.root, self.random, self.deciding = Node(), random.Random(seed), deciding
        self.calls = []

    async def expand(self, nodes, steps=0):
        self.calls.append((len(nodes), steps))
        return [[self.after(node, steps or TURNS - node.turn)] for node in nodes]

    def after(self, node, steps):
        deciding = sum(node.turn <= turn < node.turn + steps for turn in self.deciding)
        is_right = self.random.random() < 0.4 ** (deciding / len(self.deciding))
        return Node(node.turn + steps, node.reward * is_right, (0.0,) * steps)

    def shape(self):
        """The trunks, their turns, and the branches of each."""
        (trunks, at), (leaves, _) = self.calls[0], self.calls[-1]
        return trunks, at, leaves // trunks


async def last_shapes(games):
    """Plays the games with one memory, and counts the shapes of the last 200 trees."""
    memory, writes = Memory(), collections.deque([[]] * LAG)
    for game in games:
        memory.apply(writes.popleft())
        memory.pending = []
        await METHOD["search"](game, memory)
        writes.append(memory.pending)
    return collections.Counter(game.shape() for game in games[-200:])


def squares(values):
    """Returns the sum of (weight x advantage)^2 over siblings, of which each is compared with the others."""
    n = len(values)
    return sum(((x - (sum(values) - x) / (n - 1)) / n) ** 2 for x in values)


class PlannedForkTest(unittest.IsolatedAsyncioTestCase):
    async def test_it_forks_only_where_that_pays(self):
        for deciding, want in [((6, 7), (4, 6, 6)), ((0, 1), (4, 2, 2)), ((3, 4), PLAIN), (range(TURNS), PLAIN)]:
            shapes = await last_shapes([Game(deciding, seed) for seed in range(800)])
            self.assertGreater(shapes[want], 170, (deciding, shapes))

    async def test_it_gives_up_a_fork_that_pays_no_more(self):
        shapes = await last_shapes([Game((6, 7) if seed < 800 else range(TURNS), seed) for seed in range(1400)])
        self.assertGreater(shapes[PLAIN], 170, shapes)

    async def test_it_tries_a_place_often_only_while_it_is_in_doubt(self):
        # With all noise after the sixth turn, a fork there gains 2.3. With 0.85 of it, it gains 1.5.
        for trees, after, chance in [(9, 1, 0.5), (10, 0.85, 0.5), (100, 0.85, 0.5), (100, 0.5, 0.02), (10, 1, 0.02)]:
            memory = Memory()
            memory.update({"trees 6": trees, "after 6": after, "total 6": 1, "head 6": 6, "tail 6": 2})
            for lot in (0.99 * chance, 1.01 * chance):
                game = Game((6, 7), 0)
                game.random = mock.Mock(randrange=lambda *_: 6, random=lambda lot=lot: lot)
                await METHOD["search"](game, memory)
                self.assertEqual(game.shape() == (8, 6, 2), lot < chance, (trees, after, lot))

    def test_the_forecast_is_the_ratio_of_sampled_noise(self):
        draw = random.Random(1).gauss
        for after, at, width in [(1, 6, 6), (0, 2, 2), (0.6, 4, 2)]:
            plain = forked = 0.0
            for _ in range(3000):
                plain += TURNS * squares([draw(0, 1) for _ in range(8)])
                starts = [draw(0, math.sqrt(1 - after)) for _ in range(4)]
                trunks = [[start + draw(0, math.sqrt(after)) for _ in range(width)] for start in starts]
                forked += at * squares([sum(ends) / width for ends in trunks])
                forked += (TURNS - at) * sum(map(squares, trunks)) / 4**2
            want = plain * 8 * TURNS / (forked * 4 * (at + width * (TURNS - at)))
            known = {"trees": 10, "after": after, "total": 1, "head": at, "tail": TURNS - at}
            got = METHOD["forecast"]({f"{name} {at}": value for name, value in known.items()}, at, width)
            self.assertAlmostEqual(got / want, 1, delta=0.05, msg=(after, at, width))

    async def test_a_failed_branch_has_no_reward_and_an_early_end_has_no_tail(self):
        ended, going = Node(reward=0.0, logprobs=(0.0,) * 3), Node(logprobs=(0.0,) * 4, notes_logprobs=(0.0,))
        broken, won = Node(reward=math.nan, logprobs=(0.0,), failed=True), Node(logprobs=(0.0,) * 7)
        tree = mock.Mock(expand=mock.AsyncMock(side_effect=[[[ended], [going]], [[ended], [ended], [broken], [won]]]))
        memory = Memory()
        await METHOD["fork"](tree, memory, 2, trunks=2, width=2)
        memory.apply(memory.pending)
        self.assertEqual(dict(memory), {"trees 2": 1, "after 2": 0, "total 2": 1, "head 2": 4, "tail 2": 2})
