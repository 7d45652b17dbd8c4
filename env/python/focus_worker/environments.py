"""Plays episodes of each kind of environment."""

from __future__ import annotations

import functools
import inspect
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from .adapters import BadArgument
from .calls import FRAME, Call, Limit, Unsupported
from .columns import task_pictures, with_images
from .declarations import Guesses, bound_keywords
from .files import Signature, import_module, is_async, locate, read_tree, short
from .games import GAME, adds_get_reward, declared_adding, methods_beside_step, role_of_step, with_suffix
from .messages import add_observation, content_text, for_wire, observation_for_wire, prompt_of
from .metrics import metrics_of
from .object_environments import complete, parts_of_object
from .pictures import has_picture, is_picture
from .results import as_number, as_score, describe, mistake_of, split_mistake, text_of
from .rules import Rules
from .tools import is_method
from .typed_tools import TypedTool

Frame = dict[str, Any]
INDENTED = re.compile(r"(?:[ \t]*[\r\n])*(?:[ \t]{2,}|\t)\S")


class Environment:
    """One kind of environment. A state belongs to one session, and is all that a copy of the session copies."""

    convention = ""
    replies = "text"  # or "tools": the model calls them
    tasks = "rows"  # or "own", or "seeds"; see wire.md
    tools: Sequence[Frame] = ()
    count: int | None = None  # of own tasks
    scored = True  # it gives rewards
    waits = False  # some of its code is async, so that many sessions can be played at once
    kind: type = object  # the class of its states, if it is known
    methods: Sequence[str] = ()  # the names of those that are tools
    ignores_reward = ""  # why nothing calls its get_reward
    adds_reward = False  # it has `step`, and its get_reward is called too, although it does not declare that
    unused: Sequence[str] = ()  # the names of public methods that nothing calls
    watch = None  # sees whether its states can be copied; None if nobody asks

    def __init__(self, make: Any, options: Frame) -> None:
        """make returns the environment as its author wrote it; options are its `args` in the job."""
        self.make, self.options = make, options
        self.guesses = Guesses()

    async def new(self, call: Call, *args: Any, **kwargs: Any) -> Any:
        """Returns a new state. The call remembers it, so that it is released if the session cannot be opened."""
        call.made = await call.run(self.make, *args, **kwargs)
        return call.made

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        """Returns the state of a new session and the first conversation."""
        raise NotImplementedError

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        """Returns what the environment answers to a text, or to a call of a tool."""
        raise NotImplementedError

    async def outcome(self, call: Call, state: Any) -> Frame:
        """Returns the `outcome` of an episode that ended early: nothing was won. None means that nobody gives a score."""
        return {"outcome": 0.0}

    async def release(self, call: Call, state: Any) -> None:
        """Calls the method with which a state releases what its rollout holds."""
        call.releases = True
        if "close" not in self.methods and callable(getattr(state, "close", None)):
            await call.run(state.close)
        elif hasattr(state, "__exit__"):
            await call.run(state.__exit__, None, None, None)
        elif "aclose" not in self.methods and has_aclose(type(state)):
            await call.run(state.aclose)
        elif hasattr(state, "__aexit__") and not Rules.before_declarations:
            await call.run(state.__aexit__, None, None, None)


def has_aclose(kind: type) -> bool:
    """Says whether a class has a method `aclose` that releases what it holds."""
    method = getattr(kind, "aclose", None)
    return callable(method) and not Rules.before_declarations and not Signature.of(method).missing({"self"})


class WithTools(Environment):
    """An environment whose states can have methods that the model calls."""

    def offer(self, names: list[str]) -> None:
        if has_aclose(self.kind) and not as_written():
            names = [name for name in names if name != "aclose"]
            self.unused = [name for name in self.unused if name != "aclose"]
        self.methods = names
        self.signatures: dict[str, tuple[object, inspect.Signature]] = {}  # of the tools, with their functions
        self.functions: dict[str, Any] = {}  # more tools by their names, which all states share
        self.typed = {name: TypedTool(name, getattr(self.kind, name), self.kind) for name in names}
        self.tools = [tool.schema for tool in self.typed.values()]
        self.waits = any(is_async(method) for _, method in inspect.getmembers(self.kind, inspect.isfunction))

    def signature_of(self, name: str, method: Any) -> inspect.Signature:
        """Is inspect.signature, which takes longer than a quick tool. An object can have replaced its method."""
        function = getattr(method, "__func__", method)
        if name not in self.signatures or self.signatures[name][0] is not function:
            self.signatures[name] = function, inspect.signature(method)
        return self.signatures[name][1]

    async def use(self, call: Call, state: Any, tool: Any) -> Frame:
        name, arguments = tool["name"], tool["arguments"]
        method = getattr(state, name) if name in self.methods else self.functions.get(name)
        try:
            if method is None:
                raise TypeError(f"Tool {name} not found.")
            self.signature_of(name, method).bind(**arguments)
        except TypeError as error:
            return {**tool_result(name, {"error": str(error)}), "refused": True}
        try:
            if self.typed[name].converters or self.typed[name].fields:
                arguments = await call.run(self.typed[name].convert, arguments)
            result, named = split_mistake(await call.run(method, **arguments))
            answer = {**tool_result(name, result), **named}
        except BadArgument as error:
            return {**tool_result(name, {"error": str(error)}), "refused": True}
        except (Exception, SystemExit) as error:  # TRL shows the message to the model, and the episode goes on
            # A tool can run code of the model. If sys.exit() cost the reward, the model could escape a bad one with it.
            if isinstance(error, SystemExit) and Rules.before_declarations:
                raise
            message = f"SystemExit: {error.code}" if isinstance(error, SystemExit) else str(error)
            broke = describe(error)
            if broke["kind"] in ("short", "job"):
                raise
            return {
                **tool_result(name, {"error": message}),
                "broke": broke,
                **mistake_of(getattr(error, "mistake_turn", None)),
            }
        if getattr(state, "done", None) is True:  # our addition: TRL has no way to end an episode from a tool
            try:
                return {**answer, "done": True, **await self.outcome(call, state), **named}
            except Limit:  # as an error of the frame, the model would read that its tool was late
                return {**answer, "done": True, "late_score": True}
        return answer

    async def outcome(self, call: Call, state: Any) -> Frame:
        if not hasattr(state, "get_reward"):
            return {"outcome": None}
        return as_score(state.get_reward, "outcome", await call.run(state.get_reward))


class Trl(WithTools):
    """A class for TRL's environment_factory: its public methods are the tools."""

    convention, replies = "trl", "tools"

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        self.kind = make if isinstance(make, type) else type(sample(make, options))
        if not callable(getattr(self.kind, "reset", None)):
            raise Unsupported(f"{self.kind.__name__} has no method `reset`")
        methods = {
            n: f
            for n, f in inspect.getmembers(self.kind, is_method)
            if n[0] != "_" and n not in ("reset", "get_reward")
        }
        if "close" in methods and not as_written() and not Signature.of(methods["close"]).missing({"self"}):
            del methods["close"]
        self.offer(list(methods))
        self.scored = callable(getattr(self.kind, "get_reward", None))

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        columns = columns_for(state, frame, frame.get("row") or {})
        return state, add_observation(prompt_of(frame), await call.run(state.reset, **columns))

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        if tool is None:
            return {"messages": [], "done": True, **await self.outcome(call, state)}
        return await self.use(call, state, tool)


def as_written() -> bool:
    """Says whether the class that is being loaded is played by the letter of its convention."""
    return bool(FRAME.get().get("convention") or FRAME.get().get("earlier"))


def sample(make: Any, options: Frame) -> Any:
    """Returns an object that is only looked at. It is released when the environment is loaded."""
    made = make(**options)
    FRAME.get().setdefault("samples", []).append(made)
    return made


def columns_for(state: Any, frame: Frame, row: Frame, **more: Any) -> Frame:
    """Returns what the method `reset` of an environment accepts of the columns of a row, and of more."""
    signature, offered = Signature.of(state.reset), {**more, **row}
    if (
        "pictures" in signature.names
        and "pictures" not in row
        and (frame.get("parts") or "pictures" not in signature.optional)
    ):
        offered["pictures"] = task_pictures(frame)
    for name in () if Rules.before_declarations else bound_keywords(state.reset):
        offered.pop(name, None)
    missing = signature.missing(offered)
    if missing and frame["op"] == "probe":  # with the first row of the job
        raise Unsupported(
            f"{type(state).__name__}.reset asks for {' and '.join(missing)}, but the row has only {', '.join(row) or 'no columns'}. "
            f"Rename the parameter. If only some rows have the column, give it a default value, such as {missing[0]}=None"
        )
    return {
        name: with_images(name, value, texts="parts" in frame) for name, value in signature.accepted(offered).items()
    }


def tool_result(name: str, result: Any) -> Frame:
    content = result if has_picture(result) else content_text(result)
    return {"messages": for_wire([{"role": "tool", "name": name, "content": content}]), "done": False}


class SkyRL(Environment):
    """A BaseTextEnv of skyrl-gym."""

    convention = "skyrl-gym"

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        from omegaconf import DictConfig

        row = frame.get("row") or {}
        kind = [] if isinstance(self.make, type) else [self.options.get("env_class") or row["env_class"]]
        turns = self.options.get("max_turns") or (row.get("extra_info") or {}).get("max_turns", 10)
        extras = {"max_turns": turns, **row}
        extras = {key: value for key, value in extras.items() if key not in ("prompt", "env_class")}
        state = await self.new(call, *kind, env_config=DictConfig(self.options), extras=extras)
        messages, _ = await call.run(state.init, prompt_of(frame))
        return state, messages

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        answer = await call.run(state.step, text)
        if answer.get("postprocessed_action") not in (None, text):
            raise Unsupported(
                "the environment changes the reply of the model; focus trains on exactly what was sampled"
            )
        messages, done = for_wire(answer["observations"]), bool(answer["done"])
        metrics = {**(answer.get("metadata") or {}), **(await call.run(state.get_metrics) if done else {})}
        reward = as_score(state.step, "reward", answer["reward"], metrics)
        return {"messages": messages, "done": done, **reward}


class TextArena(Environment):
    """A game of textarena for one player."""

    convention, tasks = "textarena", "seeds"

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        self.kind = type(sample(make, options))  # word games load their words here, and fail without a network

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        await call.run(state.reset, num_players=1, seed=frame["seed"])
        return state, await call.run(self.events, state)

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        done, _ = await call.run(state.step, text)
        if not done:
            return {"messages": for_wire(await call.run(self.events, state)), "done": False}
        rewards, infos = await call.run(state.close)
        return {"messages": [], "done": True, "outcome": as_number(state.step, rewards[0]), **metrics_of(infos[0])}

    def events(self, state: Any) -> list[Frame]:
        """Returns what is new, without the player's own move: the model knows it."""
        _, events = state.get_observation()
        if not isinstance(events, str) and not is_picture(events):
            said = [text for _, text, kind in events if kind.name != "PLAYER_ACTION"]
            events = [part for one in said for part in ("\n", one)][1:] if has_picture(said) else "\n".join(said)
        return [{"role": "user", "content": events}]


class Gymnasium(WithTools):
    """An environment whose actions are text, with the methods of Gymnasium. It needs no base class, and can have tools too."""

    convention, tasks = "gymnasium", "seeds"

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        made = sample(make, options)
        self.kind = type(made)
        reset = Signature.of(made.reset)
        if set(reset.names) - {"seed", "options"} or reset.keywords and "gymnasium" not in packages_of(type(made)):
            self.tasks = "rows"  # it asks for columns
        only_named = as_written() or "gymnasium" in packages_of(self.kind)
        tools, self.unused = methods_beside_step(self.kind, Guesses() if only_named else self.guesses)
        named = getattr(self.kind, "tools", None) in (tools, tuple(tools))
        if FRAME.get().get("earlier") or not named and only_named:
            tools, self.unused = [], tools + self.unused
        self.offer(tools)
        self.waits = self.waits or is_async(made.step)
        # If get_reward cannot count anyway, nothing is guessed.
        cannot_count = hasattr(made, "get_reward") and not tools and why_not_scored(made)
        own_reward = adds_get_reward(made, Guesses() if cannot_count else self.guesses)
        if own_reward and not tools:
            self.ignores_reward = why_not_scored(made)
        self.has_outcome = own_reward and not self.ignores_reward
        self.adds_reward = self.has_outcome and declared_adding(made) is None
        actions = getattr(made, "action_space", None)
        if actions is not None and type(actions).__name__ != "Text":
            raise Unsupported(
                f"the actions of this environment are {actions}; focus sends text, so they must be a Text space"
            )

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        row = frame.get("row") or {} if self.tasks == "rows" else {}
        first = await call.run(state.reset, **columns_for(state, frame, row, seed=frame["seed"] % 2**32, options=None))
        # Gymnasium's pair is the observation and `info`. ("Look:", image) has no info, so all of it is the observation.
        if isinstance(first, tuple) and (not has_picture(first) or first[-1] is None or isinstance(first[-1], dict)):
            first = with_suffix(self.kind, first[0], first[-1], self.guesses)
        return state, add_observation(prompt_of(frame), first)

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        if tool is not None:
            return await self.use(call, state, tool)
        # As in Gymnasium, nobody checks the action: the usual characters of a Text space have no blank.
        # But the indentation of a function's body stays, as in Tidy of internal/content.
        indented = INDENTED.match(text)
        result = await call.run(state.step, text if indented else text.strip())
        if not isinstance(result, tuple) or len(result) < 3:
            raise TypeError(
                f"step returned {text_of(result)}; it must return a text, a reward, and True if the episode ends"
            )
        observation, reward, *ended = result
        info = ended.pop() if len(ended) > 1 else {}
        observation = with_suffix(self.kind, observation, info, self.guesses)
        answer = {"messages": observation_for_wire(observation), "done": any(ended)}
        if answer["done"] and self.has_outcome:
            answer.update(await self.outcome(call, state))
        scored = as_score(state.step, "reward", reward, info)
        if "metrics" in answer:  # those of get_reward, which ran later
            scored.update(metrics_of(scored.get("metrics"), answer["metrics"]))
        return {**answer, **scored, **self.guesses.news()}

    async def outcome(self, call: Call, state: Any) -> Frame:
        return await super().outcome(call, state) if self.has_outcome else {"outcome": 0.0}


def why_not_scored(game: Any) -> str:
    """Says why get_reward is not called in a class with `step` and no tools. Returns "" if it is called."""
    frame = FRAME.get()
    if frame.get("convention"):
        return "env.convention is gymnasium, and the class has no tools"
    if frame.get("earlier") or frame.get("step_rewards_only"):
        return "this run was started by a release that did not call it. A new run calls it"
    if not callable(game.get_reward) or Signature.of(game.get_reward).missing({}):
        return "it is no method without parameters"
    return ""


class ReasoningGym(Environment):
    """A data set of reasoning-gym. Its entries stay here: as JSON some lose their types, and then score wrong."""

    convention, tasks = "reasoning-gym", "own"

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        self.dataset = make(**options)
        self.count = len(self.dataset)

    def task(self, index: int) -> Frame:
        from reasoning_gym.utils import SYSTEM_PROMPTS

        system, question = SYSTEM_PROMPTS["default"], self.dataset[index]["question"]
        messages = [{"role": "system", "content": system}, {"role": "user", "content": question}]
        return {"id": str(index), "messages": messages, "row": {"index": index}}

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        return frame["row"]["index"], frame["messages"]

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        """Scores what is between <answer> and </answer>, or all of the reply if these tags are missing."""
        from reasoning_gym.utils import extract_answer

        answer = extract_answer(text) or text.strip()
        score = await call.run(lambda: self.dataset.score_answer(answer, self.dataset[state]))
        outcome = as_number(self.dataset.score_answer, score)
        return {"messages": [], "done": True, "outcome": outcome}


class Verifiers(Environment):
    """A taskset of verifiers 0.4: prompts, and rewards that read the finished conversation."""

    convention, tasks, waits = "verifiers", "own", True

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        from verifiers.v1 import Env, Taskset, TasksetConfig
        from verifiers.v1.utils.generic import concrete_type

        if not issubclass(make, Taskset):
            raise Unsupported(
                f"{make.__name__} is no Taskset; focus runs tasksets of verifiers, and no other part of it"
            )
        players = [c for c in vars(sys.modules[make.__module__]).values() if isinstance(c, type) and issubclass(c, Env)]
        if any(c.__module__ == make.__module__ for c in players):
            raise Unsupported(f"{make.__name__} comes with an Env that calls the model itself; focus cannot run it")
        taskset = make((concrete_type(make, TasksetConfig, origin=Taskset) or TasksetConfig)(**options))
        self.items = list(taskset if taskset.bounded else taskset.take(1000))
        self.count = len(self.items)
        for task in self.items[:1]:
            signatures = {f.__name__: Signature.of(f) for f in task.hooks("reward")}
            needs = [f"a runtime for {n}" for n, s in signatures.items() if "runtime" in set(s.names) - s.optional]
            needs += ["a container"] * task.NEEDS_CONTAINER
            needs += ["its tools"] * bool(type(task).toolsets(task.config) or type(taskset).toolsets(taskset.config))
            if needs:
                raise Unsupported(
                    f"this taskset needs {', '.join(needs)}; focus runs tasksets that need only the reply"
                )

    def task(self, index: int) -> Frame:
        data = self.items[index].data
        prompt = data.prompt or []
        messages = [{"role": "system", "content": data.system_prompt}] if data.system_prompt else []
        if isinstance(prompt, str):
            messages.append({"role": "user", "content": prompt})
        else:
            messages += [m.model_dump(exclude_none=True) for m in prompt]
        return {"id": data.id or data.name or str(index), "messages": for_wire(messages), "row": {"index": index}}

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        messages = prompt_of(frame)
        return (frame["row"]["index"], messages), messages

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        import verifiers.v1 as vf

        index, messages = state
        task = self.items[index]
        record = vf.TraceTask(type=type(task).__name__, data=task.data, key=task.key, hash=task.hash)
        trace = vf.Trace(task=record, agent=vf.AgentInfo(config=vf.AgentConfig()), is_completed=True, ok=True)
        for i, message in enumerate(messages):
            trace.nodes.append(vf.MessageNode(parent=i - 1 if i else None, message=message))
        reply = {"role": "assistant", "content": text}
        trace.nodes.append(vf.MessageNode(parent=len(messages) - 1, message=reply, sampled=True))
        await call.run(task.score, trace)
        metrics = {**trace.metrics, **{name: r and r.score for name, r in trace.rewards.items()}}
        return {"messages": [], "done": True, "outcome": as_number(task.score, trace.reward), **metrics_of(metrics)}


KINDS = {
    "reasoning_gym": ReasoningGym,
    "textarena": TextArena,
    "gymnasium": Gymnasium,
    "skyrl_gym": SkyRL,
    "verifiers": Verifiers,
    "trl": Trl,
}


def packages_of(made: Any) -> set[str]:
    """Returns the packages of the base classes of a class."""
    return {base.__module__.split(".")[0] for base in made.__mro__[1:]}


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
    elif package in KINDS:
        if not name:
            raise Unsupported(f"set `name` to an environment of {package}")
        raw = "-raw" * (package == "textarena" and not name.endswith("-raw"))  # else each turn repeats the whole game
        make = functools.partial(module.make if package != "reasoning_gym" else module.create_dataset, name + raw)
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
    return name, environment
