"""Makes a game of TextArena by its name, and turns what its wrappers show into the messages of a chat."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from ...boundary.messages import Message, add_observation
from ...boundary.pictures import has_picture, is_picture
from ...runtime.behaviors import Legacy

Event = tuple[int, Any, Any]  # the sender, the text and its ObservationType


class EventRecorder:
    """Stands between a game and its wrappers, which join the new events with all earlier ones."""

    def __init__(self, game: Any) -> None:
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
    import textarena

    if Legacy.raw_arena_games:
        return textarena.make(name.removesuffix("-raw") + "-raw", **options)
    game = innermost = textarena.make(name, **options)
    if isinstance(game, textarena.Wrapper):
        while isinstance(innermost.env, textarena.Wrapper):
            innermost = innermost.env
        innermost.env = EventRecorder(innermost.env)
    return game


def news_of(game: Any) -> object:
    """Returns what the player is shown now and has not read yet. The model knows its own moves."""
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
    """Returns the prompt and the game's text. Rows that `focus tasks` has written have that text already."""
    last = prompt[-1]["content"] if prompt and prompt[-1]["role"] == "user" else None
    if isinstance(last, str) and isinstance(shown, str):
        if shown in last:
            return prompt
        # Under other wrappers or with another seed, the row has the same rules and a board that is out of date.
        is_copy = last.strip().splitlines()[:1] == shown.strip().splitlines()[:1]
    else:
        is_copy = has_picture(last) and has_picture(shown)
    return add_observation(prompt[:-1] if is_copy else prompt, shown)


def reward_of(reward: object, info: Any) -> object:
    """Returns the reward that a game means. Countdown and others swap it with the reason of an invalid move."""
    if isinstance(reward, str) and not Legacy.arena_reward_as_given:
        with suppress(KeyError, ValueError):
            return float(str(info["reason"]).removeprefix("Invalid Move: "))
    return reward


def texts_of(events: list[Event]) -> list[Any]:
    """Reads events as the wrappers do. Countdown sends one with a number as its text, and a text as its type."""
    said = [text for _, text, kind in events if getattr(kind, "name", "") != "PLAYER_ACTION"]
    return [text if has_picture(text) else str(text) for text in said]


def joined(texts: list[Any]) -> object:
    return [part for one in texts for part in ("\n", one)][1:] if has_picture(texts) else "\n".join(texts)
