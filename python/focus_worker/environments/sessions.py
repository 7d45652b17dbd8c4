"""Opens, copies and closes the sessions of environments."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, Any

from ..adapters.environments.base import Environment, OpenAgain
from ..adapters.environments.offered import Offer
from ..boundary.messages import for_wire
from ..boundary.results import text_of
from ..runtime.blame import is_starved
from ..runtime.calls import Call, Limit, Randomness, Scope
from .shared import separate_copy
from .tables import deep_copy

if TYPE_CHECKING:
    from ..runtime.frames import Frame
    from ..runtime.messages import StepAnswer


class Session:
    """One episode of an environment, with its own random numbers."""

    def __init__(self, environment: Environment, randomness: Randomness) -> None:
        self.environment, self.randomness = environment, randomness
        self.state: Any = None
        self.offer: Offer | None = None  # its tools, or None while it has those of the environment
        self.scope = Scope()
        self.copied = False  # the session is a copy, or has been copied
        self.opening = self.closed = False
        self.settings: Mapping[str, object] = {}  # the keys of a frame, for a `close` that focus has not asked for

    def call(self, frame: Frame) -> Call:
        return Call(frame["limit"], self.randomness, self.scope)

    async def watched(self, work: Callable[[], Awaitable[StepAnswer]]) -> StepAnswer:
        """Runs work and returns its answer.

        If the session may share state with a copy, it asks focus for a replay instead.
        """
        watch = self.environment.watch
        if not watch:
            return await work()
        if self.needs_replay():
            return {"replay": self.why_not_copied()}
        try:
            with watch:
                answer = await work()
        except (Exception, Limit):
            # The error can come from shared state, such as a file that the other copy has removed. Then it must not be scored.
            if self.needs_replay():
                return {"replay": self.why_not_copied()}
            raise
        # This very call can be the first one that shows shared state. Then its answer is not trusted either.
        if self.needs_replay():
            return {"replay": self.why_not_copied()}
        return answer

    def needs_replay(self) -> bool:
        """Says whether the session may share state with a copy."""
        return self.copied and bool(self.why_not_copied())

    def why_not_copied(self) -> str:
        return str(self.environment.watch.why) if self.environment.watch else ""

    async def open(self, frame: Frame) -> StepAnswer:
        """Makes the state, and returns the first messages."""
        call = self.call(frame)
        self.opening = True
        try:
            while True:
                with suppress(OpenAgain):
                    self.state, messages = await self.environment.open(call, frame)
                    break
                call = await self.start_anew(call, frame)
            messages = for_wire(getattr(self.state, "reset", "the environment"), messages)
            answer: StepAnswer = {"messages": messages}
            await self.add_tools(call, answer)
        except BaseException:
            self.state, self.closed = call.made, True
            raise
        finally:
            self.opening = False
            if self.closed:
                with suppress(Exception, Limit):  # `close` can fail, because `reset` has not ended
                    await self.close(frame)
        return answer

    async def step(self, frame: Frame) -> StepAnswer:
        """Plays a reply or a tool call."""
        if self.offer:
            frame["described"] = self.offer.described
        call = self.call(frame)
        answer = await self.environment.step(call, self.state, frame.get("text") or "", frame.get("call"))
        if not answer.get("done"):
            await self.add_tools(call, answer)
        return answer

    async def add_tools(self, call: Call, answer: StepAnswer) -> None:
        """Names the tools of the session in an answer, if they have changed."""
        environment, last = self.environment, self.offer
        self.offer = now = await environment.offer_of(call, self.state, last)
        if now is None or now is last:
            return
        # The answer to `probe` has no warnings, and `open` adds its own.
        if call.frame["op"] == "step" and (news := environment.guesses.news().get("guesses")):
            answer["guesses"] = [*(answer.get("guesses") or ()), *news]
        usual = environment.tools if environment.relays is None else environment.relays
        before = last or Offer(usual, environment.unchecked())
        if now.tools != before.tools or set(now.unchecked) != set(before.unchecked):
            answer["tools"], answer["unchecked"] = now.tools, now.unchecked

    async def start_anew(self, failed: Call, frame: Frame) -> Call:
        """Releases the state of a failed try, and resets the random numbers, because later sessions open at the first try."""
        state, failed.made = failed.made, None
        with suppress(Exception, Limit):  # `close` can fail, because `reset` has not ended
            await self.environment.release(self.call(frame), state)
        self.randomness = Randomness(frame["seed"])
        return self.call(frame)

    async def copy_to(self, other: Session, frame: Frame) -> StepAnswer:
        """Gives another session a deep copy of the state. If that cannot be done, it asks focus for a replay."""
        if why := self.why_not_copied():
            return {"replay": why}
        variables = self.scope.variables()
        try:
            # They are copied together, because a context variable can refer to the object.
            other.state, *values = await self.call(frame).run(
                separate_copy if self.environment.watch else deep_copy, [self.state, *variables.values()]
            )
        except (Exception, Limit) as error:
            # A lack of memory says nothing about whether the object can be copied.
            if is_starved(error):
                raise
            return {"replay": f"copy.deepcopy: {text_of(error)}"}
        for variable, value in zip(variables, values):
            other.scope.context.run(variable.set, value)
        other.offer = self.offer
        self.copied = other.copied = True
        return {}

    async def close(self, frame: Frame) -> None:
        """Lets the object release what it holds, once. A session that is still being opened does so afterwards."""
        self.closed = True
        if not self.opening:
            state, self.state = self.state, None
            watch = self.environment.watch
            try:
                with watch or nullcontext():
                    await self.environment.release(self.call(frame), state)
            finally:
                self.scope.end()
