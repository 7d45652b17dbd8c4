"""Tasksets of verifiers that score one reply."""

from collections.abc import Iterator

import verifiers.v1 as vf


class Sum(vf.Task[vf.TaskData, vf.State, vf.TaskConfig]):  # type: ignore[misc]
    @vf.reward(weight=2.0)  # type: ignore[untyped-decorator]
    async def correct(self, trace: vf.Trace) -> float:
        return float(trace.last_message.content == "5")

    @vf.reward  # type: ignore[untyped-decorator]
    async def style(self, trace: vf.Trace) -> dict[str, float | None]:
        return {"short": 0.25 * (len(trace.last_message.content) < 3), "polite": None}

    @vf.stop  # type: ignore[untyped-decorator]
    async def one_turn(self, trace: vf.Trace) -> bool:
        return bool(trace.num_turns >= 1)


class GradedSum(Sum):
    @vf.reward  # type: ignore[untyped-decorator]
    async def graded(self, trace: vf.Trace) -> float | None:
        if trace.last_message.content.isdigit():
            return 0.5
        trace.drop("the grader has no verdict")
        return None


class Sums(vf.Taskset[Sum, vf.TasksetConfig]):  # type: ignore[misc]
    def load(self) -> Iterator[Sum]:
        yield Sum(vf.TaskData(prompt="2 + 3 =", system_prompt="Answer with a number."))


class GradedSums(vf.Taskset[GradedSum, vf.TasksetConfig]):  # type: ignore[misc]
    def load(self) -> Iterator[GradedSum]:
        yield GradedSum(vf.TaskData(prompt="2 + 3 ="))
