"""Plays the environments of SkyRL-Gym, TextArena, reasoning-gym and verifiers."""

from __future__ import annotations

import sys
from typing import Any

from .arena_games import news_of, opening_of, reward_of
from ...runtime.calls import FRAME, Call, Unsupported
from .base import Environment, Frame, sample
from ...boundary.signatures import Signature
from ...boundary.messages import for_wire, prompt_of
from ...boundary.metrics import metrics_of
from .resets import Reset
from ...boundary.results import as_number, as_score
from ...runtime.behaviors import Legacy

ENDLESS_TASKS = 1000  # of verifiers, unless the job asks for more


def tasks_wanted() -> int:
    """Returns how many tasks the job needs. They are made while loading, where all workers have the same seed."""
    return int(FRAME.get().get("count", 0))


class SkyRL(Environment):
    """A BaseTextEnv of skyrl-gym."""

    convention = "skyrl-gym"
    observes = True  # `init` can write the prompt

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
    observes = True

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        game = sample(make, options)  # word games load their words here, and fail without a network
        self.kind = type(getattr(game, "bare_game", game))
        self.reset = Reset(game, self.guesses)
        reset, usual = self.reset.signature, {"num_players", "seed"}
        if reset.missing(usual):
            self.tasks = "rows"
        elif not Legacy.raw_arena_games:
            self.either = reset.keywords or bool(set(reset.names) - usual)

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        usual = {"num_players": 1, "seed": frame["seed"]}
        if Legacy.raw_arena_games:
            await call.run(state.reset, **usual)
            return state, await call.run(self.events, state)
        row = {name: value for name, value in (frame.get("row") or {}).items() if name not in usual}
        await self.reset.run(call, state, frame, row, **usual)
        return state, opening_of(prompt_of(frame), await call.run(news_of, state))

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        done, _ = await call.run(state.step, text)
        if not done:
            return {"messages": for_wire(await call.run(self.events, state)), "done": False}
        rewards, infos = await call.run(state.close)
        outcome = as_number(state.step, reward_of(rewards[0], infos[0]))
        return {"messages": [], "done": True, "outcome": outcome, **metrics_of(infos[0])}

    def events(self, state: Any) -> list[Frame]:
        return [{"role": "user", "content": news_of(state)}]


class ReasoningGym(Environment):
    """A data set of reasoning-gym. Its entries stay here: as JSON some lose their types, and then score wrong."""

    convention, tasks = "reasoning-gym", "own"

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        self.dataset = make(**options)
        # Some data sets have other entries at another size, so the default size stays if it is enough.
        if len(self.dataset) < tasks_wanted() and "size" not in options:
            self.dataset = make(**options, size=tasks_wanted())
        self.count = len(self.dataset)

    def task(self, index: int) -> Frame:
        from reasoning_gym.utils import SYSTEM_PROMPTS

        system, question = SYSTEM_PROMPTS["default"], self.dataset[index]["question"]
        messages = [{"role": "system", "content": system}, {"role": "user", "content": question}]
        return {"id": str(index), "messages": messages, "row": {"index": index}}

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        return frame["row"]["index"], frame["messages"]

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        """Scores what is between <answer> and </answer>. Without these tags, the package's loops score None."""
        from reasoning_gym.utils import extract_answer

        answer = extract_answer(text)
        if Legacy.untagged_answer_counts:
            answer = answer or text.strip()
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
        self.items = list(taskset if taskset.bounded else taskset.take(max(ENDLESS_TASKS, tasks_wanted())))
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
