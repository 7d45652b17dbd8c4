"""Finds the reward in a file of the user, and loads it."""

from __future__ import annotations

import ast
import importlib
import inspect
import re
from typing import TYPE_CHECKING, Any

from .. import PACKAGE
from ..adapters.rewards.base import RewardCode
from ..adapters.rewards.names import asks_for_episode
from ..adapters.rewards.unhinted import looks_like_easyr1, mentions_messages
from ..boundary.hints import captured, layers_of
from ..boundary.reward_texts import MESSAGES
from ..boundary.signatures import Signature
from ..runtime.calls import Call, Unsupported
from ..runtime.files import import_module, locate, read_tree, short
from ..runtime.reach import Reach
from .conventions import ADAPTERS, adapter_of, convention_of, is_swift_orm
from .episodes import EpisodeReward, episodes_asked
from .forms import Form, declared_form
from .function import Reward

if TYPE_CHECKING:
    from ..runtime.frames import Frame

# This table maps the `path` of each built-in reward to its module. Error messages show the path, so it does not follow
# the worker's folders.
BUILT_IN = {"focus_worker.math_reward": f"{PACKAGE}.adapters.rewards.math_verify"}


class Definitions:
    """The functions and classes of a file, by name, read from its text."""

    def __init__(self, file: str, tree: ast.Module) -> None:
        self.file = short(file)
        self.nodes: dict[str, Any] = {}
        self.imports_focus = False
        nodes = list(tree.body)
        while nodes:
            node = nodes.pop(0)
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
                self.nodes[node.name] = node
            elif isinstance(node, ast.Assign) and isinstance(node.value, ast.Lambda):
                self.nodes.update({target.id: node.value for target in node.targets if isinstance(target, ast.Name)})
            elif isinstance(node, (ast.Import, ast.ImportFrom)):
                self.imports_focus |= "focus_rollouts" in ast.unparse(node)
            elif isinstance(node, (ast.If, ast.Try)):
                nodes += [child for child in ast.iter_child_nodes(node) if isinstance(child, ast.stmt)]

    def called(self, name: str) -> Any:
        """Returns the syntax tree of the function with this name. For a class, it returns the tree of its __call__."""
        node = self.nodes.get(name)
        if isinstance(node, ast.ClassDef):
            return next((child for child in node.body if getattr(child, "name", "") == "__call__"), None)
        return node

    def used(self, name: str) -> list[str]:
        """Returns the names of the functions that a function uses, directly or not, and its own name first."""
        names = [name]
        for one in names:
            inside = {node.id for node in ast.walk(self.nodes[one]) if isinstance(node, ast.Name)}
            names += sorted(inside & self.nodes.keys() - set(names))
        return names

    def source(self, name: str) -> str:
        """Returns the text of a function, and the text of each function of the file that it uses."""
        return "\n".join(ast.unparse(self.nodes[n]) for n in self.used(name)) if name in self.nodes else ""

    def takes_episode(self, name: str) -> bool:
        """Says whether the first parameter is focus's Episode.

        A file for another trainer can have its own class Episode.
        """
        arguments = self.called(name).args
        hints = [one.annotation for one in arguments.posonlyargs + arguments.args if one.arg != "self"]
        return bool(self.imports_focus and hints and hints[0] and re.search(r"\bEpisode\b", ast.unparse(hints[0])))

    def choose(self) -> str:
        """Returns the name of the reward: compute_score, or the only function that can be it."""
        signatures = {
            name: Signature.of_node(self.called(name)) for name in self.nodes if name[0] != "_" and self.called(name)
        }
        signatures = {name: s for name, s in signatures.items() if s.names or s.keywords}
        if "compute_score" in signatures:
            return "compute_score"
        used = {name: self.used(name)[1:] for name in signatures}
        conventions = {
            name: convention_of(s, wants_messages=mentions_messages(self.source(name)))
            for name, s in signatures.items()
        }
        conventions.update({name: "episode" for name in signatures if self.takes_episode(name)})
        known = [name for name in signatures if conventions[name]]
        trainers = [name for name in known if conventions[name] != "plain"]
        # A function that another function uses is a helper. A reward for a trainer is a helper only if another reward
        # uses it, because functions such as main(args) use it too.
        left = [
            n for n in signatures if not any(n in used[other] for other in (known if n in trainers else signatures))
        ]
        if set(left) & set(trainers):
            left = [name for name in left if name in known]
        if len(left) == 1:
            return left[0]
        if left:
            listed = "".join(f"\n  {name}{signatures[name]}, line {self.nodes[name].lineno}" for name in left)
            raise Unsupported(
                f"{self.file} has several functions that can be the reward. Set `name` to one of them:{listed}"
            )
        raise Unsupported(
            f"{self.file} defines no function with parameters. If it imports or makes the reward, set `name`"
        )


async def find_in_file(call: Call, frame: Frame) -> tuple[Any, ...]:
    """Returns the file, the name and the module of the reward, the reward itself, its syntax tree, and the text that it uses."""
    built_in = BUILT_IN.get(frame["path"])  # a built-in reward has no file
    file = frame["path"] if built_in else locate(frame["path"])
    tree = ast.parse("") if built_in else read_tree(file)
    defined = Definitions(file, tree)
    name = frame.get("name") or defined.choose()
    module: Any = await (call.run(importlib.import_module, built_in) if built_in else import_module(call, file, tree))
    function, own_name = getattr(module, name, None), name
    # `orms` is ms-swift's registry, which has the names for --reward_funcs.
    if function is None and name in getattr(module, "orms", ()):
        function = module.orms[name]
        own_name = getattr(function, "__name__", name)
    node, source = defined.called(own_name), defined.source(own_name)
    if not callable(function):
        raise Unsupported(f"{short(file)} has no function {name}; it has {', '.join(defined.nodes)}")
    return file, name, module, function, node, source


async def load_reward(call: Call, frame: Frame) -> Reward | EpisodeReward:
    """Imports the reward that the frame `load` names, and decides how it is called."""
    options, wanted = frame.get("args") or {}, frame.get("convention")
    if wanted and wanted not in ADAPTERS:
        raise Unsupported(f"convention: {wanted} is unknown; it can be {', '.join(ADAPTERS)}")
    if given := frame["object"]:
        file, name, function, node, source = frame["path"], given.name, given.value, None, given.reach.source()
        module = inspect.getmodule(function)
        if not callable(function):
            raise Unsupported(f"a reward must be a function, and this {type(function).__name__} cannot be called")
    else:
        file, name, module, function, node, source = await find_in_file(call, frame)
    signature = Signature.of(function)
    if not signature.names and node:  # a decorator hides the parameters
        signature = Signature.of_node(node)
    elif not signature.names and given and (inner := decorated(function)):
        signature = Signature.of(inner)
    elif not signature.names and not wanted:  # as after `score = Logged(score)`
        signature = next(
            (one for one in map(Signature.of, layers_of(function)) if set(one.names) - {"self"}), signature
        )
    if not wanted and is_swift_orm(function):
        wanted = "swift"
    if wanted and isinstance(function, type):
        options = adapter_of(wanted).constructor_arguments(function, options)
    convention = wanted or convention_of(signature, wants_messages=False)
    made = isinstance(function, type) or not convention and set(signature.names) <= set(options) | signature.optional
    named = function
    if made:  # a class, or a function that returns the reward
        function, options = await call.run(function, **options), {}
        signature = Signature.of(function)
    asked, parameters = episodes_asked(function, by_name=not wanted)
    if asked and wanted:
        raise Unsupported(f"{short(file)}: {name} takes an Episode, which no convention passes: remove `convention`")
    if asked:
        check_returns(file, name, node)
        reach = Reach(function, None)
        names = reach.names() | reach.texts() if "getattr" in reach.names() else reach.names()
        return EpisodeReward(function, name, asked, parameters, options, names)
    trainer = frame.get("trainer") or {}
    under_trl = "parses_replies" in trainer and "completions" in signature.names
    declared = declared_form(function, named)
    form = Form(function, signature.names, key=wanted or "", declared=declared, plug_in=under_trl)
    convention = wanted or convention_of(signature, wants_messages=form.fixed == MESSAGES)
    if not convention and asks_for_episode(signature):
        convention = "plain"
    if not convention and (hasattr(module, "REWARD_TYPE") or looks_like_easyr1(source)):
        convention = "easyr1"
    adapter = None
    if convention:
        code = RewardCode(function, signature, source, module, options, trainer)
        adapter = adapter_of(convention)(code, fixed_form=form.fixed, is_guessed=not wanted)
        adapter.check(f"{short(file)}: {name}")
    if not adapter or not convention or not callable(function):
        raise Unsupported(
            f"{short(file)}: focus does not know which parameter of {name}{signature} gets the reply of the model. "
            "For the messages, the calls, the row and the environment, take one parameter `episode: Episode`, "
            "after `from focus_rollouts import Episode`. For the last reply alone, name it "
            "`response`, or set `convention`. With `plain`, the first parameter gets the reply and the second the correct answer; "
            f"the others are {', '.join(list(ADAPTERS)[1:])}. If another function is the reward, set `name`"
        )
    check_returns(file, name, node)
    # A plain function such as main(text) can use the reward without being one.
    is_guessed = not given and not frame.get("name") and convention == "plain"
    if is_guessed and not re.search("score|reward", name, re.IGNORECASE):
        for other in re.findall(r"^(?:async )?def (score|reward)\(", source, re.MULTILINE):
            if convention_of(Signature.of(getattr(module, other)), wants_messages=False):
                raise Unsupported(f"{short(file)}: both {name} and {other} can be the reward. Set reward.name to one")
    return Reward(name, convention, adapter, form)


def check_returns(file: str, name: str, node: ast.AST | None) -> None:
    """Refuses a function whose source has no `return` with a value."""
    if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and not any(
        isinstance(n, ast.Return) and n.value for n in ast.walk(node)
    ):
        raise Unsupported(f"{short(file)}:{node.lineno}: {name} returns no score: it has no `return` with a value")


def decorated(function: object) -> object:
    """Returns the function within a decorator that passes all arguments on, or None."""
    if not inspect.isfunction(function) or not Signature.of(function).keywords:
        return None
    inner = [value for value in captured(function) if inspect.isfunction(value) and value is not function]
    return inner[0] if len(inner) == 1 else None
