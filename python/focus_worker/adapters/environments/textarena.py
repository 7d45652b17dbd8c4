"""Plays the games of TextArena, and turns what their wrappers show into the messages of a chat."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Protocol

from ...boundary.flags import as_flag
from ...boundary.messages import Message, add_observation, prompt_of, step_for_wire
from ...boundary.metrics import metrics_of
from ...boundary.pictures import has_picture, is_picture
from ...boundary.results import as_number
from ...runtime.calls import Call
from .base import Environment, Options, sample
from .resets import Reset

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import StepAnswer, StepCall


type Event = tuple[int, object, object]  # the sender, the text and its ObservationType


class BareGame(Protocol):
    """A game of TextArena without its wrappers."""

    def get_observation(self) -> tuple[int, list[Event]]:
        """Returns the player, and the events since the last call."""


class TextArena(Environment):
    """A game of textarena for one player."""

    convention, tasks = "textarena", "seeds"
    observes = True

    def __init__(self, make: Callable[..., object], options: Options) -> None:
        super().__init__(make, options)
        game = sample(make, options)  # word games load their words here, and fail without a network
        self.kind = type(getattr(game, "bare_game", game))
        self.reset = Reset(game, self.guesses)
        reset, usual = self.reset.signature, {"num_players", "seed"}
        if reset.missing(usual):
            self.tasks = "rows"
        else:
            self.either = reset.keywords or bool(set(reset.names) - usual)

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        usual = {"num_players": 1, "seed": frame["seed"]}
        row = {name: value for name, value in (frame.get("row") or {}).items() if name not in usual}
        await self.reset.run(call, state, frame, row, **usual)
        return state, opening_of(prompt_of(frame), await call.run(news_of, state))

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        done, _ = await call.run(state.step, text)
        if not as_flag(state.step, "its end flag", done):
            events = await call.run(self.events, state)
            return {"messages": step_for_wire(state.step, events, done=False), "done": False}
        rewards, infos = await call.run(state.close)
        outcome = as_number(state.step, reward_of(rewards[0], infos[0]))
        return {"messages": [], "done": True, "outcome": outcome, **metrics_of(infos[0])}

    def events(self, state: Any) -> list[Message]:
        return [{"role": "user", "content": news_of(state)}]


class EventRecorder:
    """Keeps the newest events of a game. It lies inside of the game's wrappers, because they join new and old events."""

    def __init__(self, game: BareGame) -> None:
        self.env = self.bare_game = game
        self.new_events: list[Event] = []

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):  # copy.deepcopy asks for such names before the copy has a game
            raise AttributeError(name)
        return getattr(self.env, name)

    def get_observation(self) -> tuple[int, list[Event]]:
        player, self.new_events = self.env.get_observation()
        return player, self.new_events


def named_game(name: str, /, **options: object) -> Any:
    """Makes the game that TextArena has registered under a name, with an EventRecorder inside of its wrappers."""
    import textarena

    game = innermost = textarena.make(name, **options)
    if isinstance(game, textarena.Wrapper):
        while isinstance(innermost.env, textarena.Wrapper):
            innermost = innermost.env
        innermost.env = EventRecorder(innermost.env)
    return game


def news_of(game: Any) -> object:
    """Returns the part of a game's observation that the model has not read yet, without the model's own moves."""
    _, shown = game.get_observation()
    if not isinstance(shown, str):
        return shown if is_picture(shown) else joined(texts_of(shown))
    if not hasattr(game, "bare_game"):
        return shown  # the user has chosen these wrappers in code
    texts = texts_of(game.new_events)
    visible = [text for text in texts if text.strip() in shown]
    # The wrappers of many `-train` names hide that a move was invalid. The player then reads the same text again.
    return shown if texts and not visible else joined(visible)


def opening_of(prompt: list[Message], shown: object) -> list[Message]:
    """Returns the prompt followed by the game's first observation.

    A row from `focus tasks` has that observation already.
    """
    last = prompt[-1]["content"] if prompt and prompt[-1]["role"] == "user" else None
    if isinstance(last, str) and isinstance(shown, str):
        if shown in last:
            return prompt
        # Under other wrappers or with another seed, the row has the same rules and a board that is out of date.
        is_copy = last.strip().splitlines()[:1] == shown.strip().splitlines()[:1]
    else:
        is_copy = has_picture(last) and has_picture(shown)
    return add_observation("get_observation", prompt[:-1] if is_copy else prompt, shown)


def reward_of(reward: object, info: Mapping[str, object]) -> object:
    """Returns the reward of a game. After an invalid move, Countdown and other games swap the reward and the reason."""
    if isinstance(reward, str):
        with suppress(KeyError, ValueError):
            return float(str(info["reason"]).removeprefix("Invalid Move: "))
    return reward


def texts_of(events: list[Event]) -> list[Any]:
    """Returns the texts of all events except the player's moves. Countdown sends an event whose text is a number."""
    said = [text for _, text, kind in events if getattr(kind, "name", "") != "PLAYER_ACTION"]
    return [text if has_picture(text) else str(text) for text in said]


def joined(texts: list[Any]) -> object:
    """Joins texts with line breaks. If a picture is among them, the result is a list of parts."""
    if has_picture(texts):
        return [part for one in texts for part in ("\n", one)][1:]
    return "\n".join(texts)
