"""What plug-ins make of a context manager, a search and a credit in Python."""

from focus_rollouts import trainers
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins._samples import scored
from focus_rollouts.plugins._slime import settings as slime_settings
from focus_rollouts.plugins._slime.rules import one_advantage
from plugged import BY_TOKEN, FOLDS, MODEL, TASKS, PluginTest
from slime_flags import slime_args

HOW = Sampling(2, 8, 1, 1, None)


class MethodsTest(PluginTest):
    def test_each_way_to_name_a_file(self) -> None:
        for form in ("x.py", "{path: x.py}", "{kind: python, path: my.module}"):
            with self.subTest(form):
                self.assertTrue(JobFile(self.job, [f"context={form}"]).split)
                self.assertNotIn("search.size", JobFile(self.job, [f"search={form}"]).training(HOW))
                self.assertIsNone(JobFile(self.job, [f"value={form}"]).evaluation(HOW)["value"])
                for credit in (form, f"{{kind: combine, terms: [{{method: {form}}}]}}"):
                    file = JobFile(self.job, [f"credit={credit}"])
                    self.assertTrue(file.learns_from_equal_rewards)
                    self.assertTrue(file.follow_unscaled("scale_rewards"), "the setting must not replace the credit")

    def test_pairs_is_an_unscaled_estimator(self) -> None:
        for keys in (["search=pairs"], ["search=spo-tree", "credit=pairs"]):
            self.assertEqual(JobFile(self.job, keys).follow_unscaled("scale_rewards"), {})
        self.assertTrue(JobFile(self.job, ["search=pairs", "credit=grpo"]).follow_unscaled("scale_rewards"))

    def test_a_trainer_gets_the_advantage_of_each_turn(self) -> None:
        (self.dir / "mine.py").write_text(
            "def advantages(rollouts):\n    return [[None, *range(1, len(r.turns))] for r in rollouts]\n"
        )
        file = JobFile(self.job, ["policy=tinylm", "python.workers=1", *FOLDS[:3], f"credit={self.dir / 'mine.py'}"])
        player = Player(file, self.dir / "focus")
        try:
            (group,), *_ = player.play(player.job("train", file.training(HOW), 0, MODEL), TASKS[:1])
        finally:
            player.close()
        (sample,), _ = scored(group)
        self.assertGreater(sample.turns, 1)
        self.assertEqual(
            {a for a, trained in zip(sample.advantages, sample.mask) if trained}, set(range(1, sample.turns))
        )
        with self.assertRaisesRegex(ValueError, "an advantage estimator in Python"):
            trainers.slime(group[0])

    def test_a_trainer_that_starts_again_has_the_state_of_its_step(self) -> None:
        file = JobFile(self.job, ["policy=tinylm", BY_TOKEN])
        for steps in ([0, 1], [1, 2]):
            player = Player(file, self.dir / "focus")
            try:
                for step in steps:
                    (group,), _ = player.play(player.job("train", file.training(HOW), step, MODEL), TASKS[:1])
                    self.assert_by_token(group, groups=step + 1)
            finally:
                player.close()

    def test_slime_refuses_an_advantage_for_each_token(self) -> None:
        for settings, is_refused in ([], False), ([BY_TOKEN], True):
            problems = slime_settings.follow(slime_args(), JobFile(self.job, settings), {})
            self.assertEqual(bool(problems[one_advantage("slime")]), is_refused)
