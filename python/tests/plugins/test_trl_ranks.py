"""A second rank waits for the main process, on real gloo. cmd/internal/e2e/trl/test_long_batch.py lets a real timeout pass."""

import multiprocessing
import os
import tempfile
import unittest
from types import SimpleNamespace
from unittest import mock

import torch
from focus_rollouts.plugins._trl import ranks

FORK = multiprocessing.get_context("fork")


class RanksTest(unittest.TestCase):
    def second_rank_gets(self, end):
        """The main process works until the other rank has finished three collective operations, and then calls `end`."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        finished, outcomes = FORK.Semaphore(0), FORK.Queue()

        def broadcast(objects):
            torch.distributed.broadcast_object_list(objects, src=0)
            if torch.distributed.get_rank() == 1:
                finished.release()
            return objects

        def work():
            return end() if all(finished.acquire(timeout=60) for _ in range(3)) else "no heartbeat"

        def rank(number):
            os.environ["GLOO_SOCKET_IFNAME"] = "lo"
            torch.distributed.init_process_group("gloo", f"file://{folder}/ranks", rank=number, world_size=2)
            accelerator = SimpleNamespace(num_processes=2, is_main_process=number == 0, device=torch.device("cpu"))
            try:
                outcome = ranks.from_main_process(accelerator, 0.01, work)
            except (RuntimeError, ZeroDivisionError, ranks.JobError) as error:
                outcome = f"{type(error).__name__}: {error}"
            if number == 1:
                outcomes.put(outcome)
            FORK.Event().wait()  # the end of a process would wake the other rank too

        with mock.patch.object(ranks, "broadcast_object_list", broadcast):
            for number in range(2):
                process = FORK.Process(target=rank, args=(number,))
                process.start()
                self.addCleanup(process.join)
                self.addCleanup(process.kill)
        return outcomes.get(timeout=120)

    def test_the_result(self):
        self.assertEqual(self.second_rank_gets(lambda: "rows"), "rows")

    def test_an_error(self):
        self.assertEqual(self.second_rank_gets(lambda: 1 / 0), "JobError: division by zero")

    def test_the_death_of_the_main_process(self):
        self.assertRegex(self.second_rank_gets(lambda: os._exit(1)), "Error: .*gloo")
