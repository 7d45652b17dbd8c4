"""Plays the tasksets of verifiers."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from ...boundary.messages import for_wire, prompt_of
from ...boundary.metrics import metrics_of
from ...boundary.results import as_number
from ...boundary.signatures import Signature
from ...runtime.calls import Call, Unsupported
from .base import Environment, Options, tasks_wanted

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import OwnTask, StepAnswer, StepCall

ENDLESS_TASKS = 1000  # of verifiers, unless the job asks for more


class Verifiers(Environment):
    """A taskset of verifiers 0.4: prompts, and rewards that read the finished conversation."""

    convention, tasks, waits = "verifiers", "own", True

    def __init__(self, make: Any, options: Options) -> None:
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

    def task(self, index: int) -> OwnTask:
        data = self.items[index].data
        prompt = data.prompt or []
        messages = [{"role": "system", "content": data.system_prompt}] if data.system_prompt else []
        if isinstance(prompt, str):
            messages.append({"role": "user", "content": prompt})
        else:
            messages += [m.model_dump(exclude_none=True) for m in prompt]
        return {
            "id": data.id or data.name or str(index),
            "messages": for_wire(self.make, messages),
            "row": {"index": index},
        }

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        messages = prompt_of(frame)
        return (frame["row"]["index"], messages), messages

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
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
        # Since verifiers 0.5, a reward can drop a rollout. Its sum is then 0, which the reply has not earned.
        outcome = None if getattr(trace, "dropped", None) else as_number(task.score, trace.reward)
        return {"messages": [], "done": True, "outcome": outcome, **metrics_of(metrics)}
