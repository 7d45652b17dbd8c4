"""What the servers of a trainer see of a plug-in."""

import contextlib
import json
import os
import socket
import subprocess
import urllib.request
from unittest import mock

import psutil
from focus_rollouts import Job, JobError, Run
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins._workers import for_evaluation
from plugged import MODEL, TASKS, PluginTest

GAME = """
class Game:
    def reset(self, **row):
        assert "demo" not in row
        self.steps = 0
        return "Begin."

    def step(self, reply):
        self.steps += 1
        return "on", float(self.steps == 8), self.steps == 8
"""


def two_free_ports():
    """Returns the first of two ports in a row."""
    while True:
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", 0)) as first, socket.socket() as second:
            port = first.getsockname()[1]
            second.bind(("127.0.0.1", port + 1))
            return port


class PlayerTest(PluginTest):
    def setUp(self):
        super().setUp()
        self.job.write_text(
            json.dumps(json.loads(self.job.read_text()) | {"policy": "tinylm", "agent": {"max_tokens": 4}})
        )

    def player(self, server, how, *settings):
        file = JobFile(self.job, settings)
        player = Player(file, self.dir / "focus")
        self.addCleanup(player.close)
        return player, file.served([server], MODEL, None) | file.training(how)

    def test_a_mixture_keeps_its_shares_for_as_many_groups_as_the_training_needs(self):
        mix = "mix=[{name: a, tasks: {count: 1, epochs: 2}}, {name: b, tasks: {count: 1}}]"
        file = JobFile(self.job, ["env=countdown", "reward=[]", mix])
        player = Player(file, self.dir / "focus")
        self.addCleanup(player.close)
        job = player.job("train", file.training(Sampling(2, 1, 1, 1, None)), 0, MODEL, groups=6)
        self.assertCountEqual([group.views()[0]["source"] for group in job.batch(6)], "aaaabb")

    def test_the_window_of_the_local_engine_holds_on_the_trainers_server(self):
        file = JobFile(self.job, ["policy.window=300"])
        self.assertEqual(file.served(["127.0.0.1:1"], MODEL, None, 900)["policy"]["window"], 300)

    def test_jobs_share_a_server_and_are_paused_between_their_plays(self):
        player, keys = self.player(self.serve("--allow-weights"), Sampling(2, 4, 1, 1, None))
        for name, version in ("train", 0), ("train", 0), ("val", 1), ("train", 1), ("val", 2):
            job = player.job(name, keys, version)
            player.play(job, TASKS[:1])
            with self.assertRaisesRegex(JobError, "is paused"):
                job.pause()
        player.close()
        self.assert_played(self.rows(), {0, 1}, 1, rollouts=6)
        self.assert_played(self.rows("val-1"), {1, 2}, 1, rollouts=4)

    def test_only_the_job_of_the_training_serves_metrics(self):
        address = f"127.0.0.1:{two_free_ports()}"
        file = JobFile(self.job, [f"run.metrics={address}"])
        how = Sampling(2, 4, 1, 1, None)
        player = Player(file, self.dir / "focus")
        self.addCleanup(player.close)
        player.play(player.job("eval", file.evaluation(how), 0, MODEL), TASKS[:1])
        player.play(player.job("train", file.training(how), 0, MODEL), TASKS[:1])
        player.play(player.job("test", file.evaluation(how), 0, MODEL), TASKS[:1])
        with urllib.request.urlopen(f"http://{address}/metrics") as answer:
            self.assertIn('focus_steps_total{command="job"} 1\n', answer.read().decode())

    def test_workers_play_the_rows_of_one_machine_and_stay_for_the_next_job(self):
        def train(name, workers):
            file, how = JobFile(self.job), Sampling(2, 4, 1, 1, None)
            player = Player(file, self.dir / name, workers=workers)
            self.addCleanup(player.close)
            other = {"agent.max_tokens": 3}
            steps = ("train", {}), ("eval-a", {}), ("eval-b", {}), ("train", {}), ("train", other)
            groups = [
                player.play(
                    player.job(job, (file.training(how) if job == "train" else file.evaluation(how)) | keys, 0, MODEL),
                    TASKS[:1],
                )[0]
                for job, keys in steps
            ]
            player.close()
            return [[(row["token_ids"], row["reward"]) for row in group] for [group] in groups]

        self.enterContext(mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        port = two_free_ports()
        workers = [
            self.enterContext(
                subprocess.Popen(
                    [os.environ["FOCUS"], "work", f"nats://127.0.0.1:{at}", "--dir", self.dir / f"worker-{at}"]
                )
            )
            for at in (port, port + 1)
        ]
        for worker in workers:
            self.addCleanup(worker.kill)
        self.assertEqual(train("many", {"listen": f"127.0.0.1:{port}"}), train("one", None))
        self.assertEqual([worker.wait() for worker in workers], [0, 0])

    def test_the_queue_of_evaluations_and_wrong_workers(self):
        for queue, want in ("nats://a:1", "nats://a:1/eval"), ("tls://u:p@a:1/run", "tls://u:p@a:1/run-eval"):
            self.assertEqual(for_evaluation({"queue": queue})["queue"], want)
        self.assertEqual(for_evaluation({"queue": "nats://a:1,nats://b:1/x"})["queue"], "nats://a:1,nats://b:1/x-eval")
        for workers, want in (
            ({"port": 1}, "workers.port does not exist"),
            ({"listen": "host"}, "must be HOST:PORT"),
            ({"args": ["-q"]}, "either listen or queue"),
        ):
            with self.assertRaisesRegex(ValueError, want):
                Player(JobFile(self.job), self.dir, workers=workers)

    def test_a_second_play_of_a_step_does_not_vouch_for_the_weights_again(self):
        player, keys = self.player(self.serve("--allow-weights"), Sampling(2, 4, 1, 1, None))
        with mock.patch.object(Job, "resume", autospec=True, side_effect=Job.resume) as resume:
            for version in 3, 3, 4:
                player.play(player.job("train", keys, version), TASKS[:1])
        self.assertEqual([call.args[1] for call in resume.call_args_list], [3, None, 4])

    def test_starts_follow_the_checkpoints_of_the_trainer_and_validation_has_none(self):
        (self.dir / "game.py").write_text(GAME)
        self.job.write_text(
            json.dumps({"env": str(self.dir / "game.py"), "policy": "tinylm", "tasks": {"start": {"column": "demo"}}})
        )
        row = {"prompt": "Go.", "demo": [{"role": "assistant", "content": "a"}, {"role": "user", "content": "on"}] * 8}
        file, how = JobFile(self.job), Sampling(1, 1, 1, 1, None)

        def given(*plays):
            player = Player(file, self.dir / "focus")
            self.addCleanup(player.close)
            keys = {"train": file.training(how), "val": file.evaluation(how)}
            return [
                player.play(player.job(name, keys[name], version, MODEL), [row])[0][0][0]["given_turns"]
                for name, version in plays
            ]

        self.assertEqual(given(("train", 0), ("val", 1), ("train", 1), ("train", 2)), [7, 0, 5, 1])
        self.assertEqual(given(("train", 1)), [5])
        self.assertEqual(given(("train", 3)), [1])  # the step from version 2 was rolled back

    def test_the_shared_numbers_of_a_search_follow_the_checkpoints_of_the_trainer(self):
        own = self.dir / "own.py"
        own.write_text("async def search(t, shared):\n    shared.add('n', 1)\n    await t.expand([t.root] * 2)\n")
        self.job.write_text(json.dumps(json.loads(self.job.read_text()) | {"search": str(own)}))
        file = JobFile(self.job)

        def counts(*versions):
            player = Player(file, self.dir / "focus")
            self.addCleanup(player.close)
            for version in versions:
                job = player.job("train", file.training(Sampling(2, 4, 1, 1, None)), version, MODEL)
                player.play(job, TASKS[:1])
                yield job.state_dict()["shared"]["n"]

        self.assertEqual(list(counts(0, 1, 2)), [1, 2, 3])
        self.assertEqual(list(counts(2)), [3])  # the step from version 2 was rolled back

    def test_own_successes_follow_the_checkpoints_of_the_trainer(self):
        # Only the second rollout of a process succeeds from the root, which is the first branch of the search.
        wins = "float(self.steps == 8 and next(ENDED) > 0)"
        (self.dir / "game.py").write_text(
            "import itertools\nENDED = itertools.count()\n" + GAME.replace("float(self.steps == 8)", wins)
        )
        search = {"kind": "rewind", "branches": 1, "until_solved": True}
        self.job.write_text(
            json.dumps(
                {
                    "env": str(self.dir / "game.py"),
                    "policy": "tinylm",
                    "search": search,
                    "tasks": {"start": {"own": True}},
                    "python": {"workers": 1},
                }
            )
        )
        file = JobFile(self.job)

        def saved(*versions):
            player = Player(file, self.dir / "focus")
            self.addCleanup(player.close)
            keys = file.training(Sampling(1, 1, 1, 1, None))
            for version in versions:
                job = player.job("train", keys, version, MODEL)
                before = job.state_dict().get("successes")
                player.play(job, [{"prompt": "Go."}])
                yield bool(before)

        self.assertEqual(list(saved(0, 1)), [False, True])
        self.assertEqual(list(saved(1)), [True])
        self.assertEqual(list(saved(0)), [False])  # the step that found it was rolled back

    def test_rewind_follows_the_group_size_and_the_credit_of_the_trainer(self):
        (self.dir / "game.py").write_text(
            GAME.replace("float(self.steps == 8)", '{"score": self.steps / 100, "mistake_turn": 7}')
        )
        for search, rollouts in (
            ("rewind", 3 + 8),
            ({"kind": "rewind", "branches": 2}, 3 + 2),
            ({"kind": "rewind", "size": 1, "branches": 2}, 1 + 2),
        ):
            self.job.write_text(json.dumps({"env": str(self.dir / "game.py"), "policy": "tinylm", "search": search}))
            file = JobFile(self.job)
            self.assertEqual(file.follow_unscaled("scale_rewards"), {})
            player = Player(file, self.dir / f"focus-{rollouts}")
            self.addCleanup(player.close)
            group = player.play(
                player.job("train", file.training(Sampling(3, 1, 1, 1, None)), 0, MODEL), [{"prompt": "Go."}]
            )[0][0]
            self.assertEqual((len(group), group[0]["method"]["estimator"]), (rollouts, "chain.drgrpo"))

    def test_the_whole_batch_plays_at_once_unless_the_job_has_a_limit(self):
        for settings, want in ((), 2048), (("run.concurrency=8",), 8):
            file = JobFile(self.job, settings)
            with Job(
                self.job,
                out=self.dir / str(want),
                set=file.settings
                + [f"{k}={json.dumps(v)}" for k, v in file.training(Sampling(2, 4, 1, 1, None)).items()],
            ) as job:
                job.play(TASKS[:1])
            self.assertEqual(
                min(2048, json.loads((self.dir / str(want) / "run.json").read_text())["config"]["run"]["concurrency"]),
                want,
            )

    def test_the_sessions_of_a_service_do_not_grow_to_the_batch(self):
        keys = JobFile(self.job, ("env={kind: openenv}",)).training(Sampling(2, 4, 1, 1, None))
        self.assertNotIn("run.concurrency", keys)

    def test_under_ray_a_run_is_closed_when_the_children_of_its_worker_are_killed(self):
        with mock.patch.dict(os.environ, RAY_RAYLET_PID="1"):
            job = Job(self.job, out=self.dir / "run")
            with self.assertRaisesRegex(JobError, "no_such_key"):
                Job(self.job, out=self.dir / "other", set=["no_such_key=1"])
        job.play(TASKS[:1])
        child = psutil.Process(job.pid).parent()
        self.assertEqual(child.ppid(), os.getpid())
        child.kill()
        self.assertEqual(len(list(Run(self.dir / "run", follow=True, timeout=60).rows())), 7)
        self.assertEqual(Run(self.dir / "run").state, "complete")
        job.close()
