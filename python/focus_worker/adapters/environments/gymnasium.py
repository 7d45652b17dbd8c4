"""Plays a class with the methods of Gymnasium."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ...boundary.declarations import Guesses
from ...boundary.members import listed_tools
from ...boundary.messages import add_observation, observation_for_wire, prompt_of
from ...boundary.metrics import metrics_of
from ...boundary.results import as_score
from ...boundary.signatures import Signature, is_async
from ...runtime.blame import JobError
from ...runtime.calls import FRAME, Call, Unsupported
from .base import Options, as_written, packages_of, sample
from .chosen_tools import WithChosenTools
from .games import (
    adds_get_reward,
    declared_adding,
    declares_text,
    gem_bases,
    methods_beside_step,
    misnamed_reward,
    with_suffix,
)
from .resets import Reset, layers_of_game
from .steps import read_reset, read_step
from .textworld import RunningScore, feedback_of

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import StepAnswer, StepCall

INDENTED = re.compile(r"(?:[ \t]*[\r\n])*(?:[ \t]{2,}|\t)\S")


class Gymnasium(WithChosenTools):
    """An environment whose actions are text, with the methods of Gymnasium.

    It needs no base class, and can have tools too.
    """

    convention = "gymnasium"
    tasks = "seeds"

    def __init__(self, make: Callable[..., object], options: Options) -> None:
        super().__init__(make, options)
        made = sample(make, options)
        self.kind = type(made)
        self.reset = Reset(made, self.guesses)
        reset = self.reset.signature
        if set(reset.names) - {"seed", "options"} or reset.keywords and "gymnasium" not in packages_of(type(made)):
            self.tasks = "rows"  # `reset` asks for columns
        takes_columns = reset.keywords or bool(set(reset.names) - {"seed"})
        self.either = takes_columns and not reset.missing({"seed", "options"})
        self.offer(self.chosen_tools(), made)
        self.waits = self.waits or is_async(made.step)
        # If get_reward cannot count anyway, the user gets no warning about it.
        cannot_count = hasattr(made, "get_reward") and not self.tools and why_not_scored(made)
        own_reward = adds_get_reward(made, Guesses() if cannot_count else self.guesses)
        if own_reward and not self.tools:
            self.ignores_reward = why_not_scored(made)
        self.has_outcome = own_reward and not self.ignores_reward
        # `step` mentions get_reward, and is taken to return it. The first reward of a step confirms that.
        is_guessed = not own_reward and declared_adding(made) is None
        self.may_lose_reward = is_guessed and hasattr(made, "get_reward") and not why_not_scored(made)
        self.adds_reward = self.has_outcome and declared_adding(made) is None
        if not packages_of(self.kind) & {"gymnasium", "gem"}:  # their classes give rewards only in `step`
            self.guesses.add(misnamed_reward(self.kind))
        self.running_score = RunningScore(made)
        check_actions(made)

    def chosen_tools(self) -> list[str]:
        """Returns the names of the methods that are tools, and notes the public ones that nothing calls."""
        only_listed = as_written() or "gymnasium" in packages_of(self.kind)
        guesses = Guesses()
        tools, unused = methods_beside_step(self.kind, self.members, guesses)
        listed = listed_tools(self.kind, self.members, may_be_data=only_listed or not tools)
        if listed is not None:
            return listed
        if only_listed:
            self.unused = tools + unused
            return []
        self.unused = unused
        for text in guesses.texts:
            self.guesses.add(text)
        return tools

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        first = await self.reset.run(
            call, state, frame, self.columns_of(frame), seed=frame["seed"] % 2**32, options=None
        )
        observation, info = read_reset(state.reset, first)
        observation = with_suffix(self.kind, feedback_of(observation), info, self.guesses)
        self.running_score.begin(state)
        return state, add_observation(state.reset, prompt_of(frame), observation)

    def columns_of(self, frame: Frame) -> dict[str, object]:
        """Returns the columns that `reset` is offered."""
        row = dict(frame.get("row") or {})
        # `open` passes the task's seed, cut to the range of NumPy. A game that refuses `options` is one of GEM.
        if self.tasks == "seeds" or "options" in self.reset.refused:
            row.pop("seed", None)
        passes_on = bool(self.reset.refused)
        if self.tasks == "rows" and not passes_on:
            return row
        # Gymnasium's options are a dict, which CSV has as a text.
        options, signature = row.get("options"), self.reset.signature
        takes_row = signature.keywords and not {"seed", "options"} <= set(signature.names)
        if isinstance(options, str) and options.lstrip().startswith("{"):
            with suppress(ValueError):
                row["options"] = json.loads(options)
        elif not isinstance(options, dict) and (passes_on or not takes_row):
            row.pop("options", None)  # these are the options of a multiple-choice question
        return row

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        if tool is not None:
            return await self.use(call, state, tool)
        # The action is not checked against the Text space, because the default characters of that space have no blank.
        # Blanks around a reply are removed, unless it is indented code. Tidy in internal/turn/content has the same rule.
        keeps_blanks = self.text != "answer" or INDENTED.match(text)
        result = await call.run(state.step, text if keeps_blanks else text.strip())
        observation, reward, done, info = read_step(state.step, result)
        observation = with_suffix(self.kind, feedback_of(observation), info, self.guesses)
        if done and isinstance(observation, list) and not observation:
            observation = None  # the model reads nothing after the end
        reward = self.running_score.reward_of(state, reward)
        answer: StepAnswer = {"messages": observation_for_wire(state.step, observation, done=done), "done": done}
        if answer["done"] and self.has_outcome:
            answer.update(await self.outcome(call, state))
        scored = as_score(state.step, "reward", reward, info)
        self.may_lose_reward = self.may_lose_reward and not scored.get("reward")
        if done and self.may_lose_reward:
            await self.check_nothing_lost(call, state)
        if "metrics" in answer:  # get_reward ran after `step`, so its metrics replace equal names
            scored.update(metrics_of(scored.get("metrics"), answer["metrics"]))
        return {**answer, **scored, **self.guesses.news()}

    async def check_nothing_lost(self, call: Call, state: object) -> None:
        """Stops the job if get_reward gives a reward that no step has returned."""
        if lost := (await super().outcome(call, state)).get("outcome"):
            raise JobError(
                f"{self.kind.__name__}.get_reward gives {lost:g}, but step mentions it and has returned no reward. "
                "To count it, write `add_get_reward = True` in the class. To leave it out, write False"
            )

    async def outcome(self, call: Call, state: object) -> StepAnswer:
        return await super().outcome(call, state) if self.has_outcome else {"outcome": 0.0}

    async def release(self, call: Call, state: Any) -> None:
        self.running_score.end(state)
        await super().release(call, state)


def check_actions(game: object) -> None:
    """Refuses a game whose `step` may take numbers. A subclass that maps words to them inherits their `action_space`."""
    actions = getattr(game, "action_space", None)
    # Every environment of GEM takes text. Its Sokoban keeps a list of words under this name.
    if actions is None or type(actions).__name__ == "Text" or gem_bases(type(game)):
        return
    if not FRAME.get().get("convention") and not any(declares_text(type(layer)) for layer in layers_of_game(game)):
        raise Unsupported(
            f"the action_space of {type(game).__name__} is {actions}, but focus sends text. Write a subclass whose "
            "`step(self, reply: str)` turns the reply into an action. If `step` takes text already, add that type "
            "hint, or set env.convention to gymnasium"
        )


def why_not_scored(game: object) -> str:
    """Says why get_reward is not called in a class with `step` and no tools. Returns "" if it is called."""
    get_reward = getattr(game, "get_reward", None)
    if not callable(get_reward) or Signature.of(get_reward).missing({}):
        return "it is no method without parameters"
    return ""
