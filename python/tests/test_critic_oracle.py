"""Compares the expected gradient of each rule for a critic with the true one, by playing every rollout of small games.

The verdicts are those of the table in docs/reference/gradients.md.
"""

import collections
import functools
import math
import random
import re
import unittest
from typing import NamedTuple

import critic_games as games
import numpy as np
import runs
from focus_rollouts import gae

LAMBDA = 0.95
RANDOM = [games.random_game(seed) for seed in range(40)]
UNBIASED, REVERSES = "unbiased", "can reverse a sign"


class Token(NamedTuple):
    sequence: int
    context: int  # a number for all that the sequence shows before this token
    trained: bool
    move: games.Move | None


class Played(NamedTuple):
    probability: float
    reward: float
    tokens: list[Token]  # in the order of time


@functools.cache
def play(game):
    numbers = collections.defaultdict(lambda: len(numbers))
    played = []
    for chance, reward, events in game():
        contexts, now, tokens = [numbers["task"]], 0, []
        for event in events:
            match event:
                case games.Begin(what):
                    before, now = now, len(contexts)
                    contexts.append(numbers["task" if what == "task" else ("notes", what)])
                    shown = []
                case games.BACK:
                    now, shown = before, []
                case games.See(what):
                    shown = [(what, False, None)]
                case games.Move(taken):
                    shown = [(("token", taken), True, event)]
                case games.Talk(count):
                    shown = [("talk", True, None)] * count
            for what, trained, move in shown:
                tokens.append(Token(now, contexts[now], trained, move))
                contexts[now] = numbers[contexts[now], what]
        policy = math.prod(games.odds(token.move.taken, token.move.p) for token in tokens if token.move)
        played.append(Played(chance * policy, reward, tokens))
    assert math.isclose(sum(one.probability for one in played), 1)
    return played


def perfect(played):
    """Returns the mean return after each context, which is what a critic learns in the end."""
    sums, weights = collections.Counter(), collections.Counter()
    for one in played:
        for token in one.tokens:
            sums[token.context] += one.probability * one.reward * token.trained
            weights[token.context] += one.probability * token.trained
    return {context: sums[context] / weight if weight else math.nan for context, weight in weights.items()}


def arbitrary(played):
    generator = random.Random(0)
    return {context: generator.uniform(-5, 5) for context in perfect(played)}


def advantages(tokens, reward, critic, lam):
    """Returns what `gae` gives to a training sequence of these tokens."""
    row = {
        "loss_mask": [int(token.trained) for token in tokens],
        "return": reward,
        "valid": 1,
        "advantages": [reward] * len(tokens),
        "anchor_logprobs": None,
        "outcome_adaptive": 0,
        "method": {"search": "group", "size": 1, "estimator": "critic", "overlong": "score"},
    }
    ((found, _),) = gae([row], [[critic[token.context] for token in tokens]], lam)
    return zip(tokens, found)


def sequences(rollout):
    return [[token for token in rollout.tokens if token.sequence == n] for n in {t.sequence for t in rollout.tokens}]


def by_length(tokens):
    return 1 - 1 / (1.5 * sum(token.trained for token in tokens))


def each_sequence(rollout, critic, lam=LAMBDA):
    for tokens in sequences(rollout):
        yield from advantages(tokens, rollout.reward, critic, lam)


def joined(rollout, critic):
    return advantages(rollout.tokens, rollout.reward, critic, LAMBDA)


def lambda_by_length(rollout, critic):
    for tokens in sequences(rollout):
        yield from advantages(tokens, rollout.reward, critic, by_length(tokens))


def compaction_rl(rollout, critic):
    for tokens in sequences(rollout):
        lam = by_length(tokens)
        later = sum(token.trained for token in rollout.tokens[rollout.tokens.index(tokens[-1]) + 1 :])
        yield from ((token, own * lam**later) for token, own in advantages(tokens, rollout.reward, critic, lam))


def expected_gradient(game, rule, critic_of=perfect):
    played = play(game)
    critic, gradient = critic_of(played), collections.Counter()
    for one in played:
        for token, advantage in rule(one, critic):
            if token.move:
                gradient[token.context] += one.probability * (token.move.taken - token.move.p) * advantage
    return np.array([gradient[context] for context in sorted(gradient)])


@functools.cache
def true_gradient(game):
    """Returns the slope of the expected return for the logit of each move. It uses no advantage and no critic.

    The expected return is linear in the probability p of a move, and p has the slope p (1 − p).
    """
    played = play(game)
    moves = {token.context: token.move.p for one in played for token in one.tokens if token.move}
    if_taken = collections.Counter()
    for one in played:
        for token in one.tokens:
            if token.move:
                without_it = one.probability / games.odds(token.move.taken, token.move.p)
                if_taken[token.context, token.move.taken] += without_it * one.reward
    return np.array([(if_taken[at, 1] - if_taken[at, 0]) * moves[at] * (1 - moves[at]) for at in sorted(moves)])


def compared(some_games, rule, critic_of=perfect):
    got = np.concatenate([expected_gradient(game, rule, critic_of) for game in some_games])
    return got, np.concatenate([true_gradient(game) for game in some_games])


def verdict(*arguments):
    got, true = compared(*arguments)
    if np.allclose(got, true, rtol=0, atol=1e-12):
        return UNBIASED
    return REVERSES if (got * true < -1e-12).any() else "weighs turns differently"


USUAL = [*games.SEVEN, *RANDOM]
LIMITS = [games.long_failures_without_a_fold, games.unmarked_fold]
# Each row of the table, with its games, its rule and its critic.
ROWS = {
    "`gae` at λ = 1, with any critic": (USUAL + LIMITS, functools.partial(each_sequence, lam=1), arbitrary),
    "`gae` below 1, with a perfect critic": (USUAL, each_sequence, perfect),
    "joined sequences below 1": (games.SEVEN, joined, perfect),
    "CompactionRL's factor": (games.SEVEN, compaction_rl, perfect),
    "`gae` below 1, with a wrong critic": (games.SEVEN, each_sequence, arbitrary),
    "`gae` with a λ by length": ([games.long_failures_without_a_fold], lambda_by_length, perfect),
    "`gae` below 1, with an unmarked fold": ([games.unmarked_fold], each_sequence, perfect),
}


class OracleTest(unittest.TestCase):
    def test_the_rule_is_unbiased_and_the_others_are_not(self):
        measured = {name: verdict(*arguments) for name, arguments in ROWS.items()}
        self.assertEqual(list(measured.values()), [UNBIASED] * 2 + [REVERSES] * 5)
        page = (runs.REPOSITORY / "docs/reference/gradients.md").read_text()
        table = re.search(r"(?m)^\| rule \| verdict \|.*\n.*\n((?:\|.*\n)+)", page)[1]
        self.assertEqual(dict(re.findall(r"(?m)^\| (.*?) \| (.*?) \|", table)), measured)

    def test_each_game_has_a_gradient(self):
        for game in USUAL + LIMITS:
            self.assertGreater(abs(true_gradient(game)).max(), 1e-3)

    def test_the_shares_of_reversed_signs(self):
        page = (runs.REPOSITORY / "docs/reference/gradients.md").read_text()
        shares = []
        for rule in joined, compaction_rl:
            got, true = compared(RANDOM, rule)
            shares.append(f"{100 * np.mean(got * true < 0):.0f} %")
        self.assertIn(f"reverses {shares[0]} of {len(true)} choices, and the factor {shares[1]}", page)
