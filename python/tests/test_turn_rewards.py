"""`gae` with the rewards of turns: its expected gradient over all rollouts of small games, and its targets on real runs."""

import collections
import functools
import json
import random
import tempfile
import unittest
import warnings

import critic_games as games
import numpy as np
import runs
import test_critic_oracle as oracle
from focus_rollouts import Run, gae, info, pack, play, trainable

SEEDS = range(8)
ENDINGS = ("adds", "replaces", "breaks")
METHOD = {"search": "group", "size": 1, "estimator": "critic", "overlong": "score"}


def before(pay):
    return np.cumsum(pay) - pay


# A rule gets the pay and the sequence of each token, in the order of time. It says what to subtract from the return.
def counted_past(pay, sequences, reward, facts):
    return facts.counts * before(pay)


def rescaled_to_the_return(pay, sequences, reward, facts):
    return reward * before(pay) / pay.sum()


def all_but_own_later_turns(pay, sequences, reward, facts):
    return np.array([pay.sum() - pay[t:][sequences[t:] == own].sum() for t, own in enumerate(sequences)])


def past_in_the_order_of_rows(pay, sequences, reward, facts):
    is_of_task = [(sequences[t:] >= own).all() for t, own in enumerate(sequences)]
    order = np.argsort(is_of_task, kind="stable")  # the rows of side questions stand first
    return before(pay[order])[np.argsort(order)]


def no_past_after_a_crash(pay, sequences, reward, facts):
    return before(pay) * (not facts.broke)


WRONG_RULES = {
    rescaled_to_the_return: "adds",
    all_but_own_later_turns: "adds",
    past_in_the_order_of_rows: "adds",
    no_past_after_a_crash: "breaks",
}

paying_game = functools.cache(games.paying_game)


def rows_of(rollout, facts, rule):
    """Yields the tokens of each training sequence, with a row in which each token is a turn."""
    pay = np.zeros(len(rollout.tokens))
    pay[[token.move is not None for token in rollout.tokens]] = facts.of_moves
    sequences = np.array([token.sequence for token in rollout.tokens])
    earned = rule(pay, sequences, rollout.reward, facts)
    for number in set(sequences):
        tokens = [token for token in rollout.tokens if token.sequence == number]
        turns = [{"at": at} for at in range(len(tokens))]
        yield tokens, {
            "loss_mask": [int(token.trained) for token in tokens],
            "return": rollout.reward,
            "info": json.dumps({"turns": turns, "volatile": {"earned": earned[sequences == number].tolist()}}),
            "valid": 1,
            "advantages": [0.0] * len(tokens),
            "anchor_logprobs": None,
            "outcome_adaptive": 0,
            "method": METHOD,
        }  # fmt: skip


def perfect(sequences):
    """Returns the mean of the targets that `gae` gives after each context, which is what a critic learns in the end."""
    sums, weights = collections.Counter(), collections.Counter()
    for probability, tokens, row in sequences:
        [targets] = gae([row], [np.zeros(len(tokens))], rewards="turns")
        for token, target in zip(tokens, targets.returns):
            sums[token.context] += probability * target
            weights[token.context] += probability * token.trained
    return {context: sums[context] / (weight or 1) for context, weight in weights.items()}


def arbitrary(sequences):
    return collections.defaultdict(functools.partial(random.Random(0).uniform, -5, 5))


def compared(rule, ending, lam, critic_of):
    """Returns the expected gradient of a rule and the true one, for the moves of all games."""
    got, true = [], []
    for seed in SEEDS:
        game, pays = paying_game(seed, ending)
        sequences = [
            (rollout.probability, tokens, row)
            for rollout, facts in zip(oracle.play(game), pays, strict=True)
            for tokens, row in rows_of(rollout, facts, rule)
        ]
        critic, gradient = critic_of(sequences), collections.Counter()
        for probability, tokens, row in sequences:
            [targets] = gae([row], [[critic[token.context] for token in tokens]], lam, rewards="turns")
            for token, advantage in zip(tokens, targets.advantages):
                if token.move:
                    gradient[token.context] += probability * (token.move.taken - token.move.p) * advantage
        got += [gradient[context] for context in sorted(gradient)]
        true += list(oracle.true_gradient(game))
    return np.array(got), np.array(true)


class OracleTest(unittest.TestCase):
    def test_the_rule_has_the_true_gradient(self):
        for ending in ENDINGS:
            for lam, critic_of in (1, arbitrary), (0.5, perfect):
                with self.subTest(ending=ending, lam=lam):
                    got, true = compared(counted_past, ending, lam, critic_of)
                    self.assertGreater(abs(true).max(), 0.01)
                    np.testing.assert_allclose(got, true, rtol=0, atol=1e-12)

    def test_each_wrong_rule_reverses_a_sign(self):
        for rule, ending in WRONG_RULES.items():
            with self.subTest(rule.__name__):
                got, true = compared(rule, ending, 1, arbitrary)
                self.assertTrue((got * true < -1e-12).any())


class Stairs:
    """Pays 1, 2, 4 and 8, so that a sum tells which steps it has."""

    def reset(self, **row):
        self.steps = 0

    def step(self, reply):
        self.steps += 1
        return f"Stair {self.steps}.", 2.0 ** (self.steps - 1), self.steps == 4


def seven(response):
    return 7.0


class RealRunsTest(unittest.TestCase):
    def targets(self, **keys):
        """Returns the kind and the target of each turn of one rollout."""
        out = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(warnings.catch_warnings(action="ignore"))
        job = {"env": Stairs, "policy": "tinylm", "credit": "critic", "search": {"size": 1}, "agent": {"max_tokens": 8}}
        rows = list(play(job | keys, tasks=[{"prompt": "Climb."}], out=out, quiet=True).rows())
        values = [np.sin(np.arange(len(row["token_ids"]))) for row in rows]
        [packed] = pack(rows)
        want = gae(rows, values, 0.9, 0.7, rewards="turns")
        got = packed.gae(np.sin(packed.positions[packed.predictors] + 1), 0.9, 0.7, rewards="turns")
        for number, row in enumerate(rows):
            trained = np.flatnonzero(row["loss_mask"])
            np.testing.assert_allclose(np.array(got)[:, packed.rows == number], np.array(want[number])[:, trained])
        found = []
        for row, (_, returns) in zip(rows, gae(rows, values, rewards="turns")):
            for turn in info(row)["turns"]:
                [target] = set(returns[turn["at"] : turn["at"] + turn["n"]].round(9))
                found.append(("fold" if "fold" in turn else "task", target))
        return found

    def test_a_turn_has_what_is_still_to_come(self):
        self.assertEqual(self.targets(), [("task", 15), ("task", 14), ("task", 12), ("task", 8)])

    def test_the_past_crosses_a_new_sequence(self):
        context = {"kind": "keep_recent", "keep": 1, "trigger": {"kind": "turns", "every": 2}}
        self.assertEqual([target for kind, target in self.targets(context=context) if kind == "task"], [15, 14, 12, 8])

    def test_a_penalty_counts_for_its_notes_and_not_for_later_ones(self):
        """The embedded model writes no structured notes, so each try costs 0.1, and the rollout ends after the fold."""
        notes = {"kind": "summarize", "trigger": {"kind": "turns", "every": 2}, "max_reply_tokens": 8}
        found = self.targets(
            context=notes | {"structured_summary": True}, agent={"max_tokens": 8, "max_fold_failures": 1}
        )
        self.assertEqual(found, [("task", 2.8), ("task", 1.8), ("fold", -0.2), ("fold", -0.1)])

    def test_steps_that_a_reward_replaces_are_not_subtracted(self):
        self.assertEqual(self.targets(reward=seven, warnings={"env-reward-unused": "ignore"}), [("task", 7)] * 4)

    def test_rows_of_an_earlier_release_are_refused(self):
        stored = Run(runs.REPOSITORY / "cmd/testdata/released/0.8.0/training-killed/run")
        with warnings.catch_warnings(action="ignore"):
            row = next(filter(trainable, stored.rows()))
        values, [packed] = [np.zeros(len(row["token_ids"]))], pack([row])
        self.assertEqual(set(gae([row], values)[0].returns), {0, row["return"]})
        with self.assertRaisesRegex(ValueError, 'before 0.9.0: pass rewards="end"'):
            gae([row], values, rewards="turns")
        with self.assertRaisesRegex(ValueError, "before 0.9.0"):
            packed.gae(packed.old_logprobs, rewards="turns")
        with self.assertRaisesRegex(ValueError, "rewards is 'turn'"):
            gae([row], values, rewards="turn")
