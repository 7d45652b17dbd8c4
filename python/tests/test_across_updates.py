"""Groups that go on while the trainer moves its weights."""

import asyncio
import json
import pathlib
import pickle
import resource
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import waiting
from focus_rollouts import AsyncJob, Batch, Job, JobError, pack, token_versions
from focus_rollouts._running import _across, _caller

CALLS = 40  # more than any default pool has threads
TIMED = ("seconds/", "bounded_by/", "wait_s")


def row(number: int) -> dict[str, str]:
    return {"prompt": f"Say {number}.", "answer": str(number)}


def versions(batch: Batch) -> set[str]:
    return {version for one in batch.rows() for version in one["span_version"] if version}


def untimed(metrics: dict[str, float]) -> dict[str, float]:
    return {name: round(value, 9) for name, value in metrics.items() if not name.startswith(TIMED)}


def one_half(response: str) -> float:
    return 0.5


class AcrossUpdatesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def job(self, out: str = "run", **keys: Any) -> Job:
        keys = {"policy": "tinylm", "reward": "exact", "search": {"size": 2}, "agent": {"max_tokens": 2}, **keys}
        return self.enterContext(Job(out=self.dir / out, **keys))

    def steps(self, out: str = "run") -> list[dict[str, Any]]:
        path = self.dir / out / "steps.jsonl"
        return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []

    def test_one_thread_runs_the_objects_of_calls_that_began_in_a_pause(self) -> None:
        threads = set()

        def score(response: str) -> float:
            threads.add(threading.current_thread().name)
            return 0.5

        job = self.job(reward=score)
        job.play([row(0)])
        with ThreadPoolExecutor(CALLS) as pool:
            with job.paused(version=1):
                calls = [pool.submit(job.play, [row(n)], across_updates=True) for n in range(CALLS)]
                waiting.wait_until("all calls wait", lambda: len(job._object_thread._open) == CALLS)
                self.assertLessEqual(len(_caller._server._waiting), 1)
                with self.assertRaisesRegex(JobError, "inside `paused`"):
                    job.play([row(0)], across_updates=True)
            batches = [call.result() for call in calls]
        self.assertEqual([(versions(b), b.metrics["reward/mean"]) for b in batches], [({"1"}, 0.5)] * CALLS)
        self.assertEqual(threads, {"MainThread", "focus objects"})
        self.assertEqual(len(self.steps()), 1)

    def test_the_exit_of_an_object_reaches_the_call(self) -> None:
        job = self.job(reward=one_half)
        job.play([row(0)])
        with ThreadPoolExecutor(1) as pool:
            job.pause()
            with unittest.mock.patch.object(_caller._Server, "turn", side_effect=SystemExit(3)):
                self.assertIsInstance(pool.submit(job.play, [row(1)], across_updates=True).exception(), SystemExit)
            timed_out = pool.submit(job.play, [row(1)], across_updates=True, timeout=0.01)
            self.assertIsInstance(timed_out.exception(), TimeoutError)
            job.resume()
            self.assertEqual(len(pool.submit(job.play, [row(1)], across_updates=True).result()), 1)

    def test_an_async_job_pauses_beside_open_calls(self) -> None:
        async def main() -> None:
            scoring, updated = asyncio.Event(), asyncio.Event()

            async def score(response: str) -> float:
                scoring.set()
                await updated.wait()
                return 0.5

            updated.set()
            async with AsyncJob(self.job(reward=score)) as job:
                await job.play([row(0)])
                scoring.clear()
                updated.clear()
                calls = [asyncio.create_task(job.play([row(n)], across_updates=True)) for n in range(CALLS)]
                await scoring.wait()
                self.assertEqual(len(job.job._link.awaited_in), 1)
                async with job.paused(version=1):
                    late = asyncio.create_task(job.play([row(0)], across_updates=True))
                    with self.assertRaisesRegex(JobError, "inside `paused`"):
                        await job.play([row(0)], across_updates=True)
                    calls.pop().cancel()
                    await asyncio.sleep(0)
                updated.set()
                batches = await asyncio.gather(*calls)
                self.assertEqual({batch.metrics["reward/mean"] for batch in batches}, {0.5})
                self.assertIn({"0"}, [versions(batch) for batch in batches])
                self.assertEqual(versions(await late), {"1"})
                self.assertEqual(job.job._link.awaited_in, [])

        asyncio.run(main())

    def test_a_later_process_records_the_step_of_one_call(self) -> None:
        rows = [row(n) for n in range(5)]
        at_once = self.job("whole", version=3)
        whole = at_once.play(rows, across_updates=True)
        at_once.record_step(whole)
        first = self.job("first", version=3)
        with ThreadPoolExecutor(len(rows)) as pool:
            batches = list(pool.map(lambda one: first.play([one], across_updates=True), rows))
        first.close()
        self.assertEqual(self.steps("first"), [])
        self.assertEqual(
            [one["token_ids"] for batch in batches for one in batch.rows()], [one["token_ids"] for one in whole.rows()]
        )
        self.assertEqual(batches[0].table.schema.metadata.keys(), whole.table.schema.metadata.keys())

        later = self.job(version=3)
        with later.paused():
            metrics = later.record_step([group.figures for group in Batch.join(batches)], version=3)
        self.assertEqual(untimed(metrics), untimed(whole.metrics) | {"dropped/stale_share": 0})
        (step,) = self.steps()
        self.assertEqual((step["metrics"], step["taken"]), (metrics, self.steps("whole")[0]["taken"]))

    def test_the_steps_of_an_own_loop_are_those_that_it_reports(self) -> None:
        job = self.job(version="step-0")
        played = []
        for step in 10, 20, 30:
            played.append(job.play([row(step), row(step + 1)], across_updates=True))
            with job.paused(version=f"step-{step}"):
                pass
        batch = pickle.loads(pickle.dumps(Batch.join(reversed(played[1:]))))
        self.assertEqual((len(batch), batch.version, batch.table.num_rows), (4, "step-20", 8))
        for view, names, version in zip(batch.views(), batch.arrays("span_version"), [20] * 4 + [10] * 4, strict=True):
            self.assertEqual(names.tolist(), ["", f"step-{version}"])
            self.assertEqual(token_versions(view).tolist(), [version if one else -1 for one in view["sampled_mask"]])
        [packed] = pack(batch)
        self.assertEqual(packed.versions().tolist(), [20 if number < 4 else 10 for number in packed.rows])

        metrics = job.record_step(batch[:3], stale=[played[0]], filtered=batch[3])
        want = {"groups": 3, "staleness/mean": 4 / 3, "staleness/max": 2, "dropped/stale": 2, "dropped/zero_spread": 1}
        self.assertEqual({name: metrics[name] for name in want}, want)
        self.assertEqual([(step["version"], step["metrics"]) for step in self.steps()], [("step-30", metrics)])
        self.assertEqual(job.record_step(batch[0], failed=batch[1])["dropped/failed"], 1)

        for why, call in {
            "counts as a step already": lambda: job.record_step(job.play([row(0)])),
            "whole groups or their figures, and no dict": lambda: job.record_step(batch.rows()),
            "whose name is no number": lambda: job.record_step(batch, version=30),
            "takes a list of batches": lambda: Batch.join(batch),
            "no batch to join": lambda: Batch.join([]),
            "has no lists": lambda: batch.arrays("reward"),
            "names no step": lambda: token_versions(batch[0][0] | {"span_version": ["", "best"]}),
        }.items():
            with self.subTest(why), self.assertRaisesRegex((ValueError, TypeError, JobError), why):
                call()

    def test_an_estimator_with_a_state_is_refused(self) -> None:
        def advantages(rollouts: list[Any], state: dict[str, float]) -> list[float]:
            return [0.0] * len(rollouts)

        with self.assertRaisesRegex(JobError, "estimator keeps a state"):
            self.job(credit=advantages).play([row(0)], across_updates=True)

    def test_the_limit_of_open_files_rises(self) -> None:
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        script = f"""
import resource
from focus_rollouts._running import _across
resource.setrlimit(resource.RLIMIT_NOFILE, (256, {hard}))
_across.allow_many_connections()
print(resource.getrlimit(resource.RLIMIT_NOFILE)[0])
"""
        self.assertEqual(int(subprocess.check_output([sys.executable, "-c", script])), min(hard, _across._OPEN_FILES))
