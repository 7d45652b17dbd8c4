"""Plays the tasksets of verifiers."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from ...boundary.messages import for_wire, prompt_of
from ...boundary.metrics import metrics_of
from ...boundary.results import as_number
from ...boundary.signatures import Signature
from ...runtime.blame import JobError
from ...runtime.calls import Call, Unsupported
from .base import Environment, Options, tasks_wanted

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import OwnTask, StepAnswer, StepCall

ENDLESS_TASKS = 1000  # of verifiers, unless the job asks for more
# The methods of a task that a rollout of verifiers calls, and focus does not.
HOOKS = (
    "runtime_env",
    "deployment_spec",
    "setup",
    "nudge",
    "finalize",
    "finalize_services",
    "grading_task",
    "stage_verifier",
)


class Verifiers(Environment):
    """A taskset of verifiers 0.5: prompts, and rewards that read the finished conversation."""

    convention, tasks, waits = "verifiers", "own", True

    def __init__(self, make: Any, options: Options) -> None:
        super().__init__(make, options)
        from verifiers.v1 import Env, Harness, Taskset, TasksetConfig, Trace
        from verifiers.v1.utils.generic import concrete_type

        if not hasattr(Trace, "is_dropped"):
            raise Unsupported("focus needs verifiers 0.5 or later: pip install -U verifiers")
        if not issubclass(make, Taskset):
            raise Unsupported(
                f"{make.__name__} is no Taskset; focus runs tasksets of verifiers, and no other part of it"
            )
        classes = [one for one in vars(sys.modules[make.__module__]).values() if isinstance(one, type)]
        for one in classes:
            if one.__module__ == make.__module__ and issubclass(one, (Env, Harness)):
                player = "an Env" if issubclass(one, Env) else "a Harness"
                raise Unsupported(
                    f"{make.__name__} comes with {player} that calls the model itself, {one.__name__}; focus cannot run it"
                )
        taskset = make((concrete_type(make, TasksetConfig, origin=Taskset) or TasksetConfig)(**options))
        self.items = list(taskset if taskset.bounded else taskset.take(max(ENDLESS_TASKS, tasks_wanted())))
        self.count = len(self.items)
        needs = [need for task in {type(task): task for task in self.items}.values() for need in needs_of(task)]
        needs += ["its tools"] * bool(type(taskset).toolsets(taskset.config))
        needs += ["the fixed rewards of scoring.skip"] * any(task.scoring.skip for task in self.items)
        if needs:
            raise Unsupported(
                f"this taskset needs {', '.join(dict.fromkeys(needs))}; focus runs tasksets that need only the reply. "
                "Move what the rewards need into them, or write the taskset as a class with `reset` and `step`"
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
        from verifiers.v1.session import call_hook, unpack_hook

        index, messages = frame["row"]["index"], prompt_of(frame)
        task = self.items[index]
        # verifiers asks these hooks before each call of the model, so after the only reply they change nothing.
        for stop in task.hooks("stop"):
            trace = new_trace(task)
            if unpack_hook(await call.run(call_hook, stop, {type(trace): trace}), bool)[0]:
                raise JobError(f"the hook {stop.__name__} stops the task {index} before its reply. Remove that task")
        return (index, messages), messages

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        import verifiers.v1 as vf

        index, messages = state
        task = self.items[index]
        trace = new_trace(task, is_completed=True, ok=True)
        for i, message in enumerate(messages):
            trace.nodes.append(vf.MessageNode(parent=i - 1 if i else None, message=message))
        reply = {"role": "assistant", "content": text}
        trace.nodes.append(vf.MessageNode(parent=len(messages) - 1, message=reply, sampled=True))
        await call.run(task.score, trace)
        metrics = {**trace.metrics, **{name: r and r.score for name, r in trace.rewards.items()}}
        # The sum for a dropped rollout lacks a part, so the reply has not earned it.
        outcome = None if trace.is_dropped else as_number(task.score, trace.reward)
        return {"messages": [], "done": True, "outcome": outcome, **metrics_of(metrics)}


def new_trace(task: Any, **fields: bool) -> Any:
    import verifiers.v1 as vf

    record = vf.TraceTask(type=type(task).__name__, data=task.data, key=task.key, hash=task.hash)
    return vf.Trace(task=record, agent=vf.AgentInfo(config=vf.AgentConfig()), **fields)


def needs_of(task: Any) -> list[str]:
    """Returns what verifiers would give a task or call in it, and focus does not."""
    from verifiers.v1 import Task, Trace
    from verifiers.v1.session import hook_boundary
    from verifiers.v1.utils.decorators import discover_decorated

    # Without these arguments, `score` leaves a function out in silence.
    scorers = {function.__name__: function for function in (*task.hooks("reward"), *task.hooks("metric"))}
    scorers |= {judge.reward_name: judge.score for judge in task.plugged_judges()}
    needs = [
        f"a {argument} for {name}"
        for name, function in scorers.items()
        for argument in Signature.of(function).missing(())
        if argument in ("runtime", "deployment")
    ]
    hooks = [name for name in HOOKS if getattr(getattr(task, name), "__func__", None) is not getattr(Task, name)]
    hooks += [hook.__name__ for hook in discover_decorated(task, "intercept")]
    for stop in task.hooks("stop"):
        if getattr(stop, "stop_skip_scoring", False) is not False or hook_boundary(stop, allow_trace=True) is not Trace:
            hooks.append(stop.__name__)
    needs += [f"a call of its hook {name}" for name in hooks]
    return needs + ["a container"] * task.NEEDS_CONTAINER + ["its tools"] * bool(type(task).toolsets(task.config))
