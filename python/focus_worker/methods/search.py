"""Calls a search."""

from __future__ import annotations

import numbers
import types
from typing import Any

from ..boundary.results import describe
from ..boundary.signatures import is_async
from ..runtime.blame import JobError
from ..runtime.calls import Unsupported
from ..runtime.files import locate
from .dialogue import BadValue, Dialogue, Frame
from .loading import bind, definition_of, find
from .reads import attributes_in, declaration, declared_value, names_used
from .scores import allow_scores
from .search_tree import GivenTree, NoAttribute
from .tasks import Tasks
from .unshared import Unshared

MOST_ROLLOUTS = 2**16  # of one tree


def planned_rollouts(value: object) -> int:
    """Checks that declaration. It returns 0 if there is none."""
    if value is None:
        return 0
    if isinstance(value, bool) or not isinstance(value, numbers.Integral) or not 1 <= int(value) <= MOST_ROLLOUTS:
        raise Unsupported(f"`planned_rollouts` is {value!r:.80}, and must be a whole number from 1 to {MOST_ROLLOUTS}")
    return int(value)


class Adapter:
    waits = True

    def __init__(self, module: types.ModuleType, frame: Frame) -> None:
        found = find(module, frame, "search")
        owner, self.search = bind(found, frame, "search")
        if not is_async(self.search):
            raise Unsupported(
                f"{definition_of(self.search or found)}: write `async def search(t)`, so that it can await t.expand"
            )
        self.unshared = Unshared([owner])
        given = frame["object"]
        names = given.reach.names() | given.reach.texts() if given else attributes_in(locate(frame["path"]))
        own_names = names if given else names_used(self.search, owner)
        declared = declaration("reads_rewards", self.search, owner, module, frame)
        self.about: Frame = {
            "declared": declared is not None,
            "reward": "reward" in names if declared is None else declared,
            "reward_in_search": "reward" in own_names,
            "value": "value" in names,
            "planned": planned_rollouts(declared_value("planned_rollouts", self.search, owner, module, frame)),
        }

    def only_makes_coroutine(self, given: Frame) -> bool:
        return True

    def forget(self, task: str) -> None:
        """Does nothing, because a tree ends with its dialogue."""

    async def run(self, dialogue: Dialogue, given: Frame) -> Frame:
        tree = GivenTree(dialogue, given, has_rewards=given["rewards"])

        def report() -> Frame:
            self.unshared.check(self.search, "Keep the data of a search in local variables")
            return tree.report()

        dialogue.report = report
        allow_scores(dialogue, tree._sampled)
        try:
            returned = await self.play(dialogue, tree)
        except Exception as error:
            # int(node.text) fails on a made-up text, and perhaps never on a real one. That must not refuse the job.
            is_sure = (
                isinstance(error, (BadValue, NoAttribute, ImportError, JobError))
                or type(error) is NameError
                or not (tree.has_grown or tree.has_asked)
            )
            if is_sure or not given["rehearsal"]:
                raise
            return {"result": {"doubt": "{line}: {type}: {message}".format(**describe(error))}, "report": report()}
        # A search can return anything else, such as the paths of its last call. That means nothing.
        result = {"answer": returned.id} if tree.has(returned) else {}
        if result and not returned.done:
            tree.warn("it has returned a node that is not `done`, which is no answer. Expand that node to its end")
        return {"result": result, "report": report()}

    async def play(self, dialogue: Dialogue, tree: GivenTree) -> Any:
        """Runs the search, and refuses an end that would leave a part of its tree unplayed without a sign."""
        coroutine = self.search(tree)
        tasks = dialogue.tasks = Tasks(coroutine, dialogue.call.randomness.seed, dialogue.pause_again)
        try:
            returned = await coroutine
            for line in [*dialogue.unawaited.values(), *(need.line for need in dialogue.unsent)]:
                raise BadValue("the search has returned without an `await` for this call", line)
            if not tasks.have_ended():
                raise BadValue(
                    "the search has returned before a task that it started: await all of them",
                    definition_of(self.search),
                )
            if not tree.has_grown:
                raise BadValue(
                    "the search has played nothing: begin with `await t.expand([t.root])`", definition_of(self.search)
                )
            return returned
        finally:
            tasks.cancel()
