"""A taskset of verifiers 0.5."""

import verifiers.v1 as vf

__all__ = ["Sums"]


class SumData(vf.TaskData):
    answer: str


class SumConfig(vf.TasksetConfig):
    largest: int = 3


class Sum(vf.Task[SumData, vf.State, vf.TaskConfig]):
    @vf.reward(weight=2.0)
    async def correct(self, trace: vf.Trace) -> float:
        return float(trace.last_message.content == self.data.answer)

    @vf.metric
    async def turns(self, trace: vf.Trace) -> float:
        return float(trace.num_turns)


class Sums(vf.Taskset[Sum, SumConfig]):
    def load(self):
        for n in range(self.config.largest):
            yield Sum(SumData(prompt=f"{n}+{n}=", system_prompt="Answer with a number.", answer=str(n + n)))
