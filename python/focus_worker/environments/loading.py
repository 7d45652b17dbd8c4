"""Finds the environment that a job names, and the adapter that plays it."""

from __future__ import annotations

import functools
import importlib
from collections.abc import Callable
from contextlib import suppress
from types import ModuleType
from typing import TYPE_CHECKING, Any

from .. import PACKAGE
from ..adapters.environments.base import Environment, Options, class_made_by, packages_of, sample
from ..adapters.environments.games import GAME, declares_text, gem_bases, is_game, role_of_step
from ..adapters.environments.tools import WithTools
from ..boundary.hints import hint_of
from ..boundary.signatures import Signature
from ..runtime.calls import Call, Limit, Unsupported
from ..runtime.files import import_module, locate, read_tree, short
from .object_environments import finish_object, parts_of_object

if TYPE_CHECKING:
    from ..runtime.frames import Frame

MESSAGE_ENV = "the form of MessageEnv"  # it needs no base class, and the package has no registry of names
# Each package of environments has a module in adapters/environments, and a class there.
ADAPTERS = {
    "reasoning_gym": "reasoning_gym.ReasoningGym",
    "textarena": "textarena.TextArena",
    "gymnasium": "gymnasium.Gymnasium",
    "skyrl_gym": "skyrl.SkyRL",
    "verifiers": "verifiers.Verifiers",
    "aviary": "aviary.Aviary",
    "trl": "trl.Trl",
    MESSAGE_ENV: "tinker_cookbook.MessageEnv",
}


def adapter_of(package: str) -> type[Environment]:
    """Imports the adapter for a package. A worker starts faster without the adapters that it does not use."""
    module, _, name = ADAPTERS[package].partition(".")
    adapter: type[Environment] = getattr(importlib.import_module(f"{PACKAGE}.adapters.environments.{module}"), name)
    return adapter


def kind_of(made: type) -> str | None:
    """Returns the key of ADAPTERS for a class, by its base classes or its methods.

    It is None if the class is no environment.
    """
    if is_message_env(made):
        return MESSAGE_ENV
    if not any(callable(getattr(made, method, None)) for method in ("reset", "init", "load", "get_new_env")):
        return None
    bases = packages_of(made)
    # A subclass whose `step` takes text, and not aviary's messages, is an ordinary game.
    if "aviary" in bases and declares_text(made):
        bases.remove("aviary")
    known = next((name for name in ADAPTERS if name in bases), None)
    if known or not hasattr(made, "reset"):
        return known
    return "gymnasium" if is_game(made) else "trl"


def is_message_env(made: type) -> bool:
    """Says whether a class has the form of tinker-cookbook's MessageEnv. With `reset`, the hint of `step` must say so."""
    if not all(callable(getattr(made, method, None)) for method in ("initial_observation", "step")):
        return False
    returned = getattr(hint_of(getattr(made, "step", None), "return"), "__name__", "")
    return not hasattr(made, "reset") or returned == "MessageStepResult"


async def kind_made_by(call: Call, make: Callable[..., object], options: Options) -> str | None:
    """Returns the key of ADAPTERS for a class, or for a function that makes the environment."""
    if isinstance(make, type):
        return kind_of(make)
    # Only a MessageEnv is made from its task, so no object can be made of it here.
    hinted = class_made_by(make)
    if hinted and is_message_env(hinted) or Signature.of(make).missing(options):
        return MESSAGE_ENV
    return kind_of(type(await call.run(sample, make, options)))


def choose_environment(module: ModuleType, file: str) -> str:
    """Returns the name of the only environment in a module, for a job that names none."""
    exported = getattr(module, "__all__", None)  # without it, the classes that the file defines count
    classes: dict[str, type] = {
        name: made for name, made in vars(module).items() if isinstance(made, type) and kind_of(made)
    }
    found = [n for n, made in classes.items() if (n in exported if exported else made.__module__ == module.__name__)]
    if len(found) == 1:
        return found[0]
    if found:
        raise Unsupported(f"{short(file)} has several environments. Set `name` to one of them: {', '.join(found)}")
    raise Unsupported(
        f"{short(file)} has no environment: no class with a method `reset`. If a function makes it, set `name`"
    )


def text_for(environment: Environment, chosen: str) -> str:
    """Returns which text of a reply `step` gets. chosen is the key env.text."""
    if chosen and environment.replies != "text":
        raise Unsupported(f"env.text: {environment.kind.__name__} has no `step` that gets the replies; remove the key")
    # The trainers of SkyRL and GEM pass all that was sampled, and text2sql gives -1 without <think>. The other
    # packages pass the `content` of a chat API. In TextArena, the first [move] of the reasoning would count.
    reads_all = environment.convention == "skyrl-gym" or gem_bases(environment.kind)
    return chosen or ("reply" if reads_all else "answer")


async def load_environment(call: Call, frame: Frame) -> tuple[str, Environment]:
    """Returns the name of the environment that the frame `load` asks for, and its adapter."""
    name: Any = frame.get("name")
    options = frame.get("args") or {}
    package: str | None = frame["path"].replace("-", "_")
    given = frame["object"]
    if not given:
        # aviary is a namespace package, which has no file.
        file = locate({"aviary": "aviary.core"}.get(package, package) if package in ADAPTERS else frame["path"])
        module: Any = await import_module(call, file, read_tree(file))
    if given:
        name = given.name
        make, functions = parts_of_object(given.value)
        package = frame.get("convention") or await kind_made_by(call, make, options)
    elif package == "skyrl_gym":
        make, options = module.make, {**options, "env_class": name}  # without a name, the row names it
    elif package == "gem" and name and not hasattr(module, name) and hasattr(module, "make"):
        make, package = functools.partial(module.make, name), "gymnasium"
    elif package == "aviary" and name:
        make = functools.partial(module.Environment.from_name, name)
    elif package in ADAPTERS:
        if not name:
            raise Unsupported(f"set `name` to an environment of {package}")
        create = module.create_dataset if package == "reasoning_gym" else module.make
        if package == "textarena":
            from ..adapters.environments.textarena import named_game

            create = named_game
        make = functools.partial(create, name)
        if package == "reasoning_gym":
            options = {"seed": frame["seed"], **options}  # all workers must make the same data set
    else:
        name = name or choose_environment(module, file)
        make = getattr(module, name, None)
        if not callable(make):
            raise Unsupported(f"{short(file)} has no class {name}")
        package = frame.get("convention") or await kind_made_by(call, make, options)
    environment = await call.run(adapter_of(package or "trl"), make, options)
    await environment.prepare(call)
    if given:
        finish_object(environment, functions, frame.get("convention"))
    if (
        isinstance(environment, WithTools)
        and not frame.get("convention")
        and "gymnasium" not in packages_of(environment.kind)
    ):
        role, guess = role_of_step(environment.kind)
        environment.guesses.add(guess)
        environment.guessed_step = role != GAME and bool(guess)
    if environment.kind is object and isinstance(make, type):
        environment.kind = make
    for made in frame.get("inspected", []):
        with suppress(Exception, Limit):  # `close` can fail, because `reset` has not run
            await environment.release(Call(call.limit, call.randomness), made)
    environment.text = text_for(environment, frame.get("text") or "")
    return name, environment
