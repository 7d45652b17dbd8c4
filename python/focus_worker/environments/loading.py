"""Finds the environment that a job names, and the adapter that plays it."""

from __future__ import annotations

import functools
from contextlib import suppress
from typing import Any

from ..adapters.environments.arena_games import named_game
from ..adapters.environments.base import Environment, Trl, WithTools, packages_of, sample
from ..adapters.environments.games import GAME, gem_bases, role_of_step
from ..adapters.environments.gymnasium import Gymnasium
from ..adapters.environments.packages import ReasoningGym, SkyRL, TextArena, Verifiers
from ..runtime.behaviors import Legacy
from ..runtime.calls import Call, Limit, Unsupported
from ..runtime.files import import_module, locate, read_tree, short
from .object_environments import complete, parts_of_object

KINDS = {
    "reasoning_gym": ReasoningGym,
    "textarena": TextArena,
    "gymnasium": Gymnasium,
    "skyrl_gym": SkyRL,
    "verifiers": Verifiers,
    "trl": Trl,
}


def kind_of(made: Any) -> str | None:
    """Returns the kind of environment that a class is: the package of its base class, else "trl"; None if it is none."""
    if not any(callable(getattr(made, method, None)) for method in ("reset", "init", "load")):
        return None
    bases = packages_of(made)
    other = "gymnasium" if role_of_step(made)[0] == GAME else "trl"
    return next((name for name in KINDS if name in bases), other if hasattr(made, "reset") else None)


def choose_environment(module: Any, file: str) -> str:
    exported = getattr(module, "__all__", None)  # else the classes that the file defines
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
    reads_all = isinstance(environment, SkyRL) or gem_bases(environment.kind)
    return chosen or ("reply" if reads_all and not Legacy.env_reads_answer_only else "answer")


async def load_environment(call: Call, frame: dict[str, Any]) -> tuple[str, Any]:
    name: Any = frame.get("name")
    options = frame.get("args") or {}
    package = frame["path"].replace("-", "_")
    given = frame["object"]
    if not given:
        file = locate(package if package in KINDS else frame["path"])
        module: Any = await import_module(call, file, read_tree(file))
    if given:
        name = given.name
        make, functions = parts_of_object(given.value)
        package = frame.get("convention") or kind_of(
            make if isinstance(make, type) else type(await call.run(sample, make, options))
        )
    elif package == "skyrl_gym":
        make, options = module.make, {**options, "env_class": name}  # without a name, the row names it
    elif package == "gem" and name and not hasattr(module, name) and hasattr(module, "make"):
        make, package = functools.partial(module.make, name), "gymnasium"
    elif package in KINDS:
        if not name:
            raise Unsupported(f"set `name` to an environment of {package}")
        create = module.create_dataset if package == "reasoning_gym" else module.make
        make = functools.partial(named_game if package == "textarena" else create, name)
        if package == "reasoning_gym":
            options = {"seed": frame["seed"], **options}  # all workers must make the same data set
    else:
        name = name or choose_environment(module, file)
        make = getattr(module, name, None)
        if not callable(make):
            raise Unsupported(f"{short(file)} has no class {name}")
        package = frame.get("convention") or kind_of(
            make if isinstance(make, type) else type(await call.run(sample, make, options))
        )
    environment = await call.run(KINDS[package or "trl"], make, options)
    if given:
        complete(environment, functions, frame.get("convention"))
    if (
        isinstance(environment, WithTools)
        and not frame.get("convention")
        and "gymnasium" not in packages_of(environment.kind)
    ):
        environment.guesses.add(role_of_step(environment.kind)[1])
    if environment.kind is object and isinstance(make, type):
        environment.kind = make
    for made in frame.get("samples", []):
        with suppress(Exception, Limit):  # it may miss what `reset` makes
            await environment.release(Call(call.limit, call.randomness), made)
    environment.text = text_for(environment, frame.get("text") or "")
    return name, environment
