"""Calls a search that the user has written in Python."""

from __future__ import annotations

import numbers
import types
from typing import TYPE_CHECKING, Any

from ..boundary.results import describe
from ..boundary.signatures import is_async
from ..runtime.blame import JobError
from ..runtime.calls import Unsupported
from ..runtime.files import locate
from .dialogue import BadValue, Dialogue
from .loading import bind, definition_of, find, required
from .reads import attributes_in, declaration, declared_value, names_used
from .scores import allow_scores
from .search_memory import PARAMETERS, Memory
from .search_tree import GivenTree, NoAttribute
from .tasks import Tasks
from .unshared import Unshared

if TYPE_CHECKING:
    from ..runtime.frames import Frame
    from .messages import MethodStep, SearchDefinition, SearchInput, SearchReport, SearchResult

MAX_ROLLOUTS = 2**16  # the most rollouts that a search may plan for one tree


def planned_rollouts(value: object) -> int:
    """Checks the value of the user's declaration `planned_rollouts`. It returns 0 if there is none."""
    if value is None:
        return 0
    if isinstance(value, bool) or not isinstance(value, numbers.Integral) or not 1 <= int(value) <= MAX_ROLLOUTS:
        raise Unsupported(f"`planned_rollouts` is {value!r:.80}, and must be a whole number from 1 to {MAX_ROLLOUTS}")
    return int(value)


def are_paths(value: object) -> bool:
    """Says whether a value has the form of the result of t.expand."""
    return isinstance(value, list) and all(isinstance(path, list) for path in value)


class Adapter:
    waits = True

    def __init__(self, module: types.ModuleType, frame: Frame) -> None:
        found = find(module, frame, "search")
        owner, self.search = bind(found, frame, "search", PARAMETERS)
        if not is_async(self.search):
            raise Unsupported(
                f"{definition_of(self.search or found)}: write `async def search(t)`, so that it can await t.expand"
            )
        self.unshared = Unshared([owner])
        # A parameter with a default, or with a value in the job's `args`, is an option of the user's own.
        self.remembers = required(self.search, PARAMETERS)
        given = frame["object"]
        names = given.reach.names() | given.reach.texts() if given else attributes_in(locate(frame["path"]))
        own_names = names if given else names_used(self.search, owner)
        declared = declaration("reads_rewards", self.search, owner, module, frame)
        self.about: SearchDefinition = {
            "declared": declared is not None,
            "reward": "reward" in names if declared is None else declared,
            "reward_in_search": "reward" in own_names,
            "value": "value" in names,
            "state": "state" in self.remembers,
            "shared": "shared" in self.remembers,
            "planned": planned_rollouts(declared_value("planned_rollouts", self.search, owner, module, frame)),
        }

    def only_makes_coroutine(self, given: SearchInput) -> bool:
        return True

    def forget(self, task: str) -> None:
        """Does nothing, because a tree ends with its dialogue."""

    async def run(self, dialogue: Dialogue, given: SearchInput) -> MethodStep:
        tree = GivenTree(dialogue, given, has_rewards=given["rewards"])
        memory = Memory(self.remembers, given, definition_of(self.search))

        def report() -> SearchReport:
            self.unshared.check(
                self.search, "Keep the data of a search in local variables, or in a parameter `state` or `shared`"
            )
            news = tree.report()
            memory.add_writes(news)
            return news

        dialogue.report = report
        allow_scores(dialogue, tree._sampled)
        try:
            returned = await self.play(dialogue, tree, memory)
        except Exception as error:
            # A rehearsal makes up the replies. `int(node.text)` fails on such a text and perhaps never on a real one,
            # so an error refuses the job only if the made-up replies cannot be its cause.
            is_sure = (
                isinstance(error, (BadValue, NoAttribute, ImportError, JobError))
                or type(error) is NameError
                or not (tree.has_grown or tree.has_asked)
            )
            if is_sure or not given["rehearsal"]:
                raise
            failed: SearchResult = {"doubt": "{line}: {type}: {message}".format(**describe(error))}
            return {"result": failed, "report": report()}
        # Only a node of the tree counts as the answer. `return await t.expand(…)` is a usual way to end without one.
        if returned is not None and not tree.has(returned) and not are_paths(returned):
            tree.warn(
                "it has returned no node, so it has no answer. Return the last node of the rollout that you choose, or None"
            )
        result: SearchResult = {"answer": returned.id} if tree.has(returned) else {}
        if result and not returned.done:
            tree.warn("it has returned a node that is not `done`, which is no answer. Expand that node to its end")
        return {"result": result, "report": report()}

    async def play(self, dialogue: Dialogue, tree: GivenTree, memory: Memory) -> Any:
        """Runs the search.

        It is an error if the search returns before it has played, or while its work is unfinished.
        """
        coroutine = self.search(tree, **memory.arguments)
        tasks = dialogue.tasks = Tasks(coroutine, dialogue.call.randomness.seed, dialogue.pause_again)
        try:
            returned = await coroutine
            for line in [*dialogue.unawaited.values(), *(request.line for request in dialogue.unsent)]:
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
