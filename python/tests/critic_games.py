"""Small games with folds, each with all its rollouts, so that an expected gradient is an exact sum.

A game yields each rollout as its chance, its return and its events. The chance is that of the environment alone.
"""

import itertools
import random
from typing import NamedTuple

BOTH = (0, 1)


class Move(NamedTuple):
    """A token that the policy chooses. It takes 1 with the probability `p`, and has one parameter for each context."""

    taken: int
    p: float = 0.5


class Talk(NamedTuple):
    """Trained tokens that are certain."""

    tokens: int


class See(NamedTuple):
    """An observation."""

    what: object


class Begin(NamedTuple):
    """The start of a new sequence, whose context has only `what`."""

    what: object


BACK = "the sequence before the last `Begin` goes on"


def odds(happens, p):
    return p if happens else 1 - p


def lost_fact():
    """The notes keep a fact or lose it, and the context after the fold shows which."""
    for kept in BOTH:
        yield 1, kept, [Move(kept), Talk(4), Begin(kept), Talk(60)]


def false_fact():
    """The notes copy a fact rightly or wrongly. After the fold, both look alike."""
    for fact, right in itertools.product(BOTH, BOTH):
        yield 0.5, right, [See(fact), Move(right, 0.7), Talk(4), Begin(fact == right), Talk(60)]


def done_too_early():
    """Unfinished work can still succeed, but only if the notes do not call it done."""
    yield 0.7, 1, [See("finished"), Talk(4), Begin("done"), Talk(60)]
    yield 0.3, 0, [See("unfinished"), Move(0), Talk(4), Begin("done"), Talk(60)]
    for won in BOTH:
        yield 0.3 * odds(won, 0.4), won, [See("unfinished"), Move(1), Talk(4), Begin("to do"), Talk(60)]


def skipped_test():
    """A test finds the bug, if there is one, and half of the found bugs get mended. The notes name only a found bug."""
    for bug, tests, mended in itertools.product(BOTH, repeat=3):
        found = bool(bug and tests)
        reward = mended if found else 1 - bug
        yield odds(bug, 0.3) / 2, reward, [Move(tests), See(found), Talk(20), Begin(found), Talk(60)]


def paid_before_the_fold():
    """Some tasks offer 1 at once or 0.5 at the end. The notes name only what is still to come."""
    yield 0.7, 0, [See("no offer"), Talk(5), Begin("nothing"), Talk(60)]
    yield 0.3, 1, [See("offer"), Talk(1), Move(1), Talk(4), Begin("nothing"), Talk(60)]
    yield 0.3, 0.5, [See("offer"), Talk(1), Move(0), Talk(4), Begin("a half"), Talk(60)]


def long_failures():
    """A safe move earns more than a risky one, whose failures are long."""
    yield 1, 0.5, [Move(1), Talk(30), Begin("safe"), Talk(30)]
    yield 0.35, 1, [Move(0), Talk(30), Begin("risky"), See("won"), Talk(10)]
    yield 0.65, 0, [Move(0), Talk(30), Begin("risky"), See("lost"), Talk(120)]


def side_question():
    """A move decides the reward, and the context of a side question lacks it."""
    for right in BOTH:
        yield 1, right, [Move(right), Talk(4), Begin("question"), Talk(30), BACK, Talk(30)]


SEVEN = (lost_fact, false_fact, done_too_early, skipped_test, paid_before_the_fold, long_failures, side_question)


def long_failures_without_a_fold():
    """A risky move earns a little more than a safe one. Its failures are long, so they get a larger λ."""
    yield 1, 0.48, [Move(0), Talk(10)]
    yield 0.5, 1, [Move(1), Talk(5), See("won"), Talk(2)]
    yield 0.5, 0, [Move(1), Talk(5), See("lost"), Talk(60)]


def unmarked_fold():
    """In lost tasks, a fold leaves exactly the context that the better move leads to in the other tasks."""
    yield 0.5, 0, [See("lost"), Talk(1), Begin("task"), See("open"), See(("token", 1)), Talk(30)]
    yield 0.5, 1, [See("open"), Move(1), Talk(30)]
    yield 0.5, 0.9, [See("open"), Move(0), Talk(30)]


def random_game(seed):
    """Returns a game of three moves, with a fold after each and sometimes a side question. The notes have one bit."""

    def draw(*about):
        return random.Random(f"{seed} {about}").random()

    def move(taken, *context):
        return Move(taken, 0.1 + 0.8 * draw("policy", context))

    asks = [draw("asks", turn) < 0.3 for turn in range(3)]

    def game():
        for fact, *moves in itertools.product(BOTH, repeat=4 + sum(asks)):
            left, past, events, visible = iter(moves), [fact], [See(fact)], fact
            for turn in range(3):
                past.append(next(left))
                events += [move(past[-1], turn, visible), Talk(1 + int(8 * draw("reply", past)))]
                if asks[turn]:
                    past.append(next(left))
                    events += [
                        Begin(("question", turn)),
                        move(past[-1], turn, "question"),
                        BACK,
                        See(past[-1]),
                        Talk(1),
                    ]
                visible = (draw("notes", past) < 0.5, 1 + int(20 * draw("length", past)))
                events += [Begin((turn, visible[0])), Talk(visible[1])]
            yield 0.5, draw("reward", past), events

    return game


def paying_game(seed, ending):
    """Returns a game whose moves are paid at once, and for each of its rollouts the `Pay`.

    After a move, a sub-agent may move too, and a fold may follow. `ending` says how the return follows from the pay.
    """

    def draw(*about):
        return random.Random(f"{seed} {about}").random()

    asks = [draw("asks", turn) < 0.5 for turn in range(3)]
    rollouts, pays = [], []
    for fact, *moves in itertools.product(BOTH, repeat=4 + sum(asks)):
        left, past, events, visible, of_moves = iter(moves), [fact], [See(fact)], [fact], []
        for turn in range(3):
            past.append(next(left))
            events += [Move(past[-1], 0.1 + 0.8 * draw("policy", visible)), Talk(1 + int(3 * draw("reply", past)))]
            of_moves.append(draw("pay", past))
            visible = [*visible, past[-1]]
            if asks[turn]:
                past.append(next(left))
                events += [Begin(("question", turn)), Move(past[-1], 0.4), BACK, See(past[-1]), Talk(1)]
                of_moves.append(draw("pay", past))
            if draw("folds", turn) < 0.5:
                visible = [turn, draw("notes", past) < 0.5]
                events += [Begin(tuple(visible)), Talk(2)]
        pay = Pay(of_moves, ending != "replaces", ending == "breaks" and draw("breaks", past) < 0.3)
        rollouts.append((0.5, 0 if pay.broke else pay.counts * sum(of_moves) + draw("score", past), events))
        pays.append(pay)
    return lambda: iter(rollouts), pays


class Pay(NamedTuple):
    """What the environment has paid for each move of a rollout, in the order of time."""

    of_moves: list[float]
    counts: bool  # False if the job's reward replaces that of the environment.
    broke: bool  # The environment broke at the end, so the return is 0 and `reward_step` is null.
