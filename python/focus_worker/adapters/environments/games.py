"""Decides whether a class is a game in text, which of its methods are tools, and whether its get_reward counts."""

from __future__ import annotations

import difflib
import inspect
import typing
from collections.abc import Awaitable, Mapping
from contextlib import suppress

from ...boundary.declarations import Guesses
from ...boundary.hints import class_of, hint_of, innermost
from ...boundary.members import Form, Method, methods_of
from ...boundary.signatures import Signature
from ...boundary.tools import self_names
from ...boundary.values import native
from ...runtime.blame import JobError
from ...runtime.calls import Unsupported
from .base import needs_arguments
from .bodies import returns_game_step, returns_one_value, used_by
from .textworld import is_own_step

GAME, TOOL = "game", "tool"
GAME_HINT = "`-> tuple[str, float, bool]`"


def is_game(kind: type) -> bool:
    """Says whether `step` gets the replies. It is false for a class that role_of_step refuses."""
    with suppress(Unsupported):
        return role_of_step(kind)[0] == GAME
    return False


def role_of_step(kind: type) -> tuple[str, str]:
    """Returns GAME if `step` gets the replies, or else TOOL. The second value is a warning, or ""."""
    step = innermost(getattr(kind, "step", None))
    if not callable(step):
        return TOOL, ""
    if is_own_step(step):  # its type hint names two values, and it returns four
        return GAME, ""
    name = f"{kind.__name__}.step"
    hinted = hinted_role(step)
    if returns_game_step(kind):
        if hinted == TOOL:
            raise Unsupported(
                f"{name} has the type hint of a tool, but it returns a step of a game, whose reward would be lost. "
                f"Write the type hint {GAME_HINT}. If it is a tool, set env.convention to trl"
            )
        return GAME, ""
    if hinted == TOOL or not takes_one_text(step, self_names(kind, "step")):
        return TOOL, ""
    # A tool such as step(direction) takes one text too, so only a parameter named `reply` shows a game. If that
    # method returns no step of a game, its first call fails with a message.
    names_reply = "reply" in Signature.of(step).names and "Args:" not in (step.__doc__ or "")
    if hinted == GAME or names_reply and not returns_one_value(step):
        return GAME, ""
    return TOOL, (
        f"focus takes {name} for a tool, because it cannot see that it returns a text, a reward and whether the game "
        f"ends. If it does, write the type hint {GAME_HINT}. If not, write `-> str`, or set env.convention to trl"
    )


def check_no_game(kind: type, result: object) -> None:
    """Stops the job if a method `step` that focus has taken for a tool returns the step of a game."""
    if isinstance(result, tuple) and len(result) > 2 and isinstance(native(result[1]), (int, float)):
        raise JobError(
            f"focus took {kind.__name__}.step for a tool, but it has returned a step of a game, whose reward would be lost. "
            f"Write the type hint {GAME_HINT}. If it is a tool, set env.convention to trl"
        )


def hinted_role(step: object) -> str:
    """Returns GAME or TOOL if the return type of a method `step` shows its role, and otherwise ""."""
    hint = hint_of(step, "return")
    kind = class_of(hint)
    if kind is None or issubclass(kind, Awaitable):
        return ""
    if not issubclass(kind, tuple):
        return TOOL
    values = getattr(kind, "_fields", None) or typing.get_args(hint)
    if not values or ... in values:
        return ""
    return GAME if len(values) > 2 else TOOL


def takes_one_text(step: object, filled: set[str]) -> bool:
    """Says whether a method can be called with one text. filled has the parameters that Python fills, such as `self`."""
    signature = Signature.of(step)
    names = [name for name in signature.names if name not in filled]
    if not names:
        return bool(signature.keywords)
    takes_text = class_of(hint_of(step, names[0])) in (None, str)
    return takes_text and not signature.missing({*filled, names[0]})


def declares_text(kind: type) -> bool:
    """Says whether the first parameter of a method `step` has the type hint `str`, or the name `reply` and no hint."""
    step = innermost(getattr(kind, "step", None))
    if not callable(step):
        return False
    names = [name for name in Signature.of(step).names if name not in self_names(kind, "step")]
    hinted = class_of(hint_of(step, names[0])) if names else None
    return hinted is str or hinted is None and names[:1] == ["reply"]


NO_TOOLS = ("reset", "step", "get_reward", "close", "render", "seed")


def methods_beside_step(kind: type, methods: Mapping[str, Method], guesses: Guesses) -> tuple[list[str], list[str]]:
    """Returns the tools of a class that has `step` and lists none, and its other public methods that nothing calls.

    The tools are the public methods with a docstring that the class does not use itself.
    """
    used = used_by(kind, [name for name in methods if name in NO_TOOLS or name.startswith("__")])
    public = sorted(name for name in methods if name[0] != "_" and name not in NO_TOOLS and is_own(methods[name]))
    # GEM's interface has helpers for the trainer, such as `spawn` and `sample_random_action`.
    public = [name for name in public if not any(name in vars(base) for base in gem_bases(kind))]
    free = [name for name in public if name not in used]
    tools = [name for name in free if methods[name].looks_like_tool]
    advice = f"List the tools in the class, as in tools = {tools}"
    if helpers := [name for name in public if name in used and methods[name].looks_like_tool]:
        guesses.add(f"the model cannot call {', '.join(helpers)}, only because {kind.__name__} uses the name. {advice}")
    interfaces = [base for base in kind.__mro__ if "step" in getattr(base, "__abstractmethods__", ())]
    if inherited := [name for name in tools if any(name in vars(base) for base in interfaces)]:
        guesses.add(f"the model can call {', '.join(inherited)}, which an abstract base class defines. {advice}")
    return tools, [name for name in free if not methods[name].looks_like_tool]


def is_own(method: Method) -> bool:
    """Says whether a method is written in the user's code, and not in an installed package. Its decorator can be."""
    code = getattr(inspect.unwrap(method.function), "__code__", None)
    return code is None or "-packages" not in code.co_filename


def gem_bases(kind: type) -> list[type]:
    """Returns the classes of the package GEM among a class and its bases."""
    return [base for base in kind.__mro__ if base.__module__.startswith("gem.")]


def with_suffix(kind: type, observation: object, info: object, guesses: Guesses) -> object:
    """Appends info["suffix"] to an observation of GEM, which has its board there, unless a wrapper has done that."""
    suffix = info.get("suffix") if isinstance(info, dict) else None
    if not isinstance(suffix, str) or not isinstance(observation, str) or suffix in observation:
        return observation
    if not gem_bases(kind):
        guesses.add(f'the model does not see info["suffix"] of {kind.__name__}. Add it to the text, or rename the key')
        return observation
    return observation + suffix if observation[-1:] in ("", "\n") else f"{observation}\n{suffix}"


REWARD_NAMES = ("getreward", "reward", "rewards", "getscore", "computereward", "calculatereward", "finalreward")


def misnamed_reward(kind: type) -> str:
    """Returns a warning if a class lacks get_reward, and has an unused method that may be meant as that. Else ""."""
    if hasattr(kind, "get_reward"):
        return ""
    methods = sorted(name for name, method in methods_of(kind).items() if method.form is Form.FUNCTION)
    for name in methods:
        letters = name.lower().replace("_", "")
        is_alike = letters in REWARD_NAMES or difflib.SequenceMatcher(None, letters, "getreward").ratio() > 0.85
        if not is_alike or needs_arguments(kind, name):
            continue
        declared = getattr(kind, "tools", None)
        is_declared_tool = isinstance(declared, (list, tuple)) and name in declared
        if not is_declared_tool and name not in used_by(kind, [other for other in methods if other != name]):
            return f"{kind.__name__}.{name} gives no reward. If it should score the rollout, rename it to get_reward"
    return ""


def declared_adding(game: object) -> bool | None:
    """Returns the attribute that says whether get_reward is added to the rewards of `step`, or None."""
    declared = native(getattr(game, "add_get_reward", None))
    if declared is not None and not isinstance(declared, bool):
        raise Unsupported(f"{type(game).__name__}.add_get_reward is {declared!r}; it must be True or False")
    return declared


def adds_get_reward(game: object, guesses: Guesses) -> bool:
    """Says whether get_reward scores the episode of a game, beside the rewards of its steps."""
    if not hasattr(game, "get_reward"):
        return False
    declared = declared_adding(game)
    if declared is not None:
        return declared
    if "get_reward" not in used_by(type(game), ["step"]):
        return True
    # With `return text, self.get_reward(), done` it would count twice. But `step` may also just log it.
    guesses.add(
        f"{type(game).__name__}.get_reward is not added to the rewards of step, only because step mentions it. "
        "If step returns that reward itself, write `add_get_reward = False` in the class. If not, write True"
    )
    return False
