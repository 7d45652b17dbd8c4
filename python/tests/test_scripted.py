"""A list of scripted replies tests a manager or a search in one call."""

import contextlib
import tempfile
import unittest
from typing import Any

from focus_rollouts import JobError, context, play

READ = {"name": "read", "arguments": {"id": 17}}
TASKS = [{"prompt": "Where is the parcel?", "answer": "Lisbon"}]


def read(id: int) -> str:
    """Read a note."""
    return f"Parcel {id} is in Lisbon."


async def compact(c: context.Compaction) -> Any:
    if c.turn == 1:
        notes = await c.ask([*c.messages, {"role": "user", "content": "Write notes."}])
        return [*c.seed, {"role": "user", "content": notes}]


async def fork(tree: Any) -> None:
    [turns] = await tree.expand([tree.root], steps=1)
    await tree.expand([turns[-1]] * 2)


def outcomes(replies: list[Any], **keys: Any) -> list[tuple[list[str], str, float | None]]:
    run = play(tasks=TASKS, tools=[read], reward="exact", policy={"kind": "scripted", "path": replies}, **keys)
    return sorted((list(e.notes), e.answer, e.reward) for e in run.episodes())


class ScriptedTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def test_a_set_of_replies_is_explained(self) -> None:
        with self.assertRaisesRegex(TypeError, "policy.path.1: .* Write each scripted reply"):
            outcomes([READ, {"a", "b"}])

    def test_a_reply_keeps_its_white_space(self) -> None:
        for text in "\n\nThe answer", " a\nb", "\ta\nb", "  def f():\n    return 1\n":
            for replies in [text], [{"prompt": "parcel", "turns": [[text]]}]:
                run = play(
                    tasks=TASKS, reward="exact", search={"size": 1}, policy={"kind": "scripted", "path": replies}
                )
                self.assertEqual(next(run.episodes()).turns[0].text, text)

    def test_a_call_notes_and_branches(self) -> None:
        replies = [READ, ["In Lisbon.", "No idea."], ["Lisbon", "Paris"]]
        want = [(["In Lisbon."], "Lisbon", 1.0), (["No idea."], "Paris", 0.0)]
        for manager in compact, context.Summarize(trigger=context.Turns(1), max_folds=1):
            for search in fork, {"size": 2}:
                with self.subTest(manager=manager, search=search):
                    self.assertEqual(outcomes(replies, context=manager, search=search), want)

    def test_each_question_of_a_fold_takes_one_reply(self) -> None:
        async def twice(c: context.Compaction) -> Any:
            if c.turn == 1:
                first = await c.ask([{"role": "user", "content": "Think."}])
                second = await c.ask([{"role": "user", "content": f"Shorten: {first}"}])
                return [*c.seed, {"role": "user", "content": second}]

        got = outcomes([READ, "draft", "notes", "Lisbon", "too far"], context=twice, search={"size": 1})
        self.assertEqual(got, [(["notes"], "Lisbon", 1.0)])

    def test_a_sub_agent_takes_the_replies_after_the_call_that_starts_it(self) -> None:
        class Delegates:
            async def delegate(self, c: context.Compaction) -> str:
                """Ask an assistant."""
                reports.append(await c.ask([{"role": "user", "content": "Find it."}], tools=True, steps=3))
                return "Done."

        reports: list[str] = []
        replies = [{"name": "delegate"}, READ, "report", "Lisbon", "too far"]
        self.assertEqual(outcomes(replies, context=Delegates(), search={"size": 1}), [([], "Lisbon", 1.0)])
        self.assertEqual(reports[-1], "report")

    def test_a_bad_list_names_its_reply(self) -> None:
        with self.assertRaisesRegex(JobError, "policy.path: reply 2: 4 is not text"):
            outcomes([READ, 4])
