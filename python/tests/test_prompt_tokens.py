"""`Turn.prompt_tokens` is the length of the prompt that a mock server has got."""

import contextlib
import tempfile
import unittest
import warnings

import token_script
from focus_rollouts import Episode, Job, Run, Segments, Summarize, play
from focus_rollouts.context import Turns
from focus_rollouts.scoring import Rollout
from token_script import tokens

TASK = {"prompt": "Count."}
REPLIES = 4


class Counting:
    def reset(self, **row: object) -> None:
        self.count = 0

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.count += 1
        return f"Now {self.count}. " + "Go on. " * 40, 0.0, self.count == REPLIES


def lengths(episode: Episode, kind: str = "task") -> list[int]:
    return [turn.prompt_tokens for turn in episode.turns if turn.kind == kind]


class PromptTokensTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(warnings.catch_warnings(action="ignore"))
        # The lengths of the prompts with which the server has begun a reply, by the kind of the turn.
        self.seen: dict[str, list[int]] = {"task": [], "fold": []}
        policy = self.enterContext(token_script.policy(self.reply_to))
        self.job = {"policy": policy, "env": Counting, "search": {"size": 1}, "agent": {"max_steps": 50}}

    def reply_to(self, history: str) -> str:
        if "Count." in history or "Noted" in history:  # no probe of focus
            seen = self.seen["fold" if "Write notes" in history else "task"]
            length = len(tokens.encode(history + tokens.REPLY))
            if seen[-1:] != [length]:  # a later segment has the same history
                seen.append(length)
        return "Noted." if "Write notes" in history else "A reply of several segments."

    def test_rewards_estimators_batches_and_runs_have_the_lengths_that_the_server_saw(self) -> None:
        rewarded: list[Episode] = []
        credited: list[Rollout] = []

        def longest(episode: Episode) -> float:
            rewarded.append(episode)
            return max(lengths(episode))

        def credit(rollouts: list[Rollout]) -> list[float]:
            credited[:] = rollouts
            return [1 / rollout.turns[0].prompt_tokens for rollout in rollouts]  # the start check has a length too

        context = [Segments(tokens=8), Summarize(trigger=Turns(2), instruction="Write notes.", replace_request=True)]
        with Job(self.job, context=context, reward=longest, credit=credit, out="run") as job:
            [in_batch] = job.play([TASK]).episodes()
        [stored] = Run("run").episodes()

        want = self.seen["task"]
        self.assertEqual(len(want), REPLIES)
        self.assertNotEqual(want, sorted(want), "a fold shortens the prompt")
        self.assertGreater(len(stored.turns[0].segments), 1)
        for episode in rewarded[0], credited[0], in_batch, stored:
            self.assertEqual(lengths(episode), want)
        self.assertEqual(lengths(credited[0], "fold"), self.seen["fold"])
        self.assertEqual([stored.reward, longest(stored)], [max(want)] * 2)

    def test_a_reused_run_is_scored_with_the_same_lengths(self) -> None:
        first = play(self.job, tasks=[TASK])
        want = list(self.seen["task"])
        again = play(self.job, tasks=[TASK], reuse=first.path, reward=lambda episode: sum(lengths(episode)))
        self.assertEqual(self.seen["task"], want, "the server is not asked again")
        self.assertEqual([episode.reward for episode in again.episodes()], [sum(want)])
