import unittest

from focus_rollouts import Run
from runs import play, quickstart


class Sources(unittest.TestCase):
    def test_each_play_of_a_task_is_a_group_with_its_source(self):
        run = Run(
            play("quickstart", "mix=[{name: a, tasks: {count: 1, epochs: 2}}, {name: b, tasks: {count: 1, epochs: 2}}]")
        )
        plays = [{(row["source"], row["draw"]) for row in group} for group in run.groups()]
        self.assertCountEqual(plays, [{("a", 0)}, {("a", 1)}, {("b", 0)}, {("b", 1)}])

    def test_a_plain_job_has_no_source(self):
        self.assertEqual({(row["source"], row["draw"]) for row in Run(quickstart()).rows()}, {("", 0)})
