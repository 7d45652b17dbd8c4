"""The rewards that a trainer logs and filters by, if the search stops paths by `chance`."""

from focus_rollouts import Job
from focus_rollouts.plugins._samples import scored
from focus_rollouts.plugins._slime.samples import Played, passes_filter
from focus_rollouts.search import Tree
from plugged import PluginTest


class WonInTwoTurns:
    def reset(self) -> str:
        self.turns = 0
        return "Go."

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.turns += 1
        return "Go.", float(self.turns == 2), self.turns == 2


async def doubt_the_second(t: Tree) -> None:
    first, second = await t.expand([t.root] * 2, steps=1)
    await t.expand([first[-1]])
    await t.expand([second[-1]], chance=0.5)


class LotsTest(PluginTest):
    def test_a_survivor_counts_for_the_stopped_paths(self) -> None:
        tasks = [{"prompt": f"Task {n}"} for n in range(8)]
        keys = {"policy": "tinylm", "agent": {"max_tokens": 2}, "credit": "rloo", "python": {"workers": 1}}
        with Job(keys, tasks=tasks, env=WonInTwoTurns, search=doubt_the_second, out=self.dir / "run") as job:
            groups = list(job.play(tasks))
        seen = set()
        for rows in groups:
            is_stopped = any(row["stop_reason"] == "lot" for row in rows)
            seen.add(is_stopped)
            rollouts = scored(rows)
            got = sorted((samples[0].estimated, samples[0].reward) for samples in rollouts)
            self.assertEqual(got, [(False, 1), (True, 0 if is_stopped else 2)])
            # Without the groups of a survivor, the second start would be punished although it always wins.
            self.assertTrue(passes_filter(Played([], rows, rollouts), 1e-6))
        self.assertEqual(seen, {True, False})
