"""Trains with the recipe for verl and verl's own loop, and compares what its actor gets with the runs that are left when Ray has ended."""

import collections
import importlib.util
import json
import os
import pathlib
import re
import subprocess
import sys

import hydra
import numpy
import yaml
from contract import key, key_of, weight
from focus_rollouts import Run, trainable
from focus_rollouts.plugins._settings import flat
from focus_rollouts.plugins._verl.settings import KNOWN
from loopback import ray_settings
from omegaconf import OmegaConf
from plugged import FOLDS, MODEL, TASKS, TREE, PluginTest, mean_reward
from verl.single_controller.ray import ResourcePoolManager

ROLLOUT = "actor_rollout_ref.rollout"
RECIPE = pathlib.Path(__file__).parents[4] / "examples/gpu/verl"
CONFIGS = pathlib.Path(importlib.util.find_spec("verl").origin).parent / "trainer/config"
# For a small and busy machine.
RAY_TUNING = {
    "RAY_worker_niceness": "0",  # or another stage takes nearly all CPU time from the workers
    "RAY_memory_monitor_refresh_ms": "0",
    "RAY_enable_worker_prestart": "0",
    "RAY_raylet_start_wait_time_s": "300",
    "RAY_agent_register_timeout_ms": "300000",
    "RAY_worker_register_timeout_seconds": "300",
}
RAY = (
    "{num_cpus: 8, num_gpus: 0, include_dashboard: false, object_store_memory: 200000000, _node_ip_address: 127.0.0.1}"
)


def logged(printed, name):
    """Returns the value of a metric in each step of verl's console log."""
    return [float(value) for value in re.findall(rf" {name}:(?:np\.float\d+\()?([-+.e\d]+)", printed)]


class FitTest(PluginTest):
    def fit(self, **variables):
        """Runs the recipe with these of its variables. It validates on its terminal tasks, and trains on a second source, in which the embedded model makes trees and folds."""
        tasks = self.dir / "tasks.jsonl"
        tasks.write_text(
            "".join(json.dumps(task | {"extra_info": {"index": i}}) + "\n" for i, task in enumerate(TASKS))
        )
        sources = [
            {"name": "terminal", "tasks": str(self.dir / "val.jsonl"), "agent": {"max_steps": 1}},
            {"name": "numbers", "tasks": str(tasks), "env": yaml.safe_load(FOLDS[0].removeprefix("env="))},
        ]
        job = [f"mix={json.dumps(sources)}", TREE, FOLDS[3], f"sandbox.dir={self.dir}/boxes"]
        keys = f"""
            data.train_files={tasks} data.dataloader_num_workers=0 data.max_prompt_length=4096 data.max_response_length=12
            {ROLLOUT}.n=7 {ROLLOUT}.val_kwargs.n=1 {ROLLOUT}.agent.num_workers=1 algorithm.filter_groups.enable=True
            transfer_queue.backend.SimpleStorage.num_data_storage_units=1 trainer.save_freq=2
        """
        command = [
            RECIPE / "run.sh",
            *keys.split(),
            "+focus.set=[" + ",".join(f"'{key}'" for key in job) + "]",
            f"++ray_kwargs.ray_init={RAY}",
        ]
        recipe = {
            "DEVICE": "cpu",
            "MODEL": MODEL,
            "OUT": str(self.dir),
            "VERL_MAIN": str(pathlib.Path(__file__).with_name("fit.py")),
        }
        home = self.dir / "home"
        home.mkdir(exist_ok=True)
        guarded = ray_settings(home)
        environment = os.environ | guarded | RAY_TUNING | recipe | variables
        done = subprocess.run(
            command,
            cwd=self.dir,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=900,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout[-6000:])
        return done.stdout

    def test_every_setting_that_hydra_composes_is_in_a_list(self):
        with hydra.initialize_config_dir(str(CONFIGS), version_base=None):
            for engine in sorted(file.stem for file in (CONFIGS / "model_engine").glob("*.yaml")):
                config = hydra.compose("ppo_trainer", [f"model_engine={engine}"])
                self.assertEqual(KNOWN.unknown(list(flat(OmegaConf.to_container(config)))), [], engine)

    def test_the_plug_in_reaches_each_worker_of_a_group(self):
        environment = ray_settings(self.dir) | RAY_TUNING
        command = [sys.executable, pathlib.Path(__file__).with_name("asking.py")]
        printed = subprocess.check_output(command, env=os.environ | environment, text=True, timeout=600)
        [answers] = re.findall("^answers: (.*)", printed, re.MULTILINE)
        reason = "packs need the strategy fsdp or fsdp2, and the engine is object"
        self.assertEqual(json.loads(answers), [{"actor": reason}] * 2)

    def test_ray_gets_the_cpus_that_verl_reserves(self):
        for name, text in {"focus": "", "python3": '[ "$1" != -m ] || printf "%s\\n" "$@"'}.items():
            (self.dir / name).write_text(f"#!/bin/sh\n{text}\n")
            (self.dir / name).chmod(0o755)
        for gpus in 1, 8:
            environment = {"PATH": f"{self.dir}:{os.environ['PATH']}", "GPUS": str(gpus), "OUT": str(self.dir)}
            overrides = subprocess.check_output([RECIPE / "run.sh"], env=environment, text=True).splitlines()[2:]
            with self.subTest(gpus=gpus), hydra.initialize_config_dir(str(CONFIGS), version_base=None):
                config = hydra.compose("ppo_trainer", overrides)
                # A controller and the units, each with one CPU.
                queue = 1 + config.transfer_queue.backend.SimpleStorage.num_data_storage_units
                # Ray starts verl's other actors only while one CPU is free.
                self.assertGreater(
                    config.ray_kwargs.ray_init.num_cpus, queue + gpus * ResourcePoolManager.max_colocate_count
                )

    def assert_complete(self, *names):
        for name in names:
            # The job closes its run right after the end of verl's actor.
            list(Run(self.dir / "focus" / name, follow=True, timeout=600).rows())
            subprocess.run(
                [os.environ["FOCUS"], "verify", self.dir / "focus" / name], check=True, stdout=subprocess.DEVNULL
            )

    def estimated(self, step):
        return json.loads((self.dir / f"estimated-{step}.json").read_text())

    def whole_groups(self, rows, estimated):
        """Returns the stored rows of the groups whose sequences verl has all trained."""
        trained = {key(ids, mask) for ids, mask, _ in estimated}
        found = collections.Counter(row["group_id"] for row in rows if trainable(row) and key_of(row) in trained)
        sizes = collections.Counter(row["group_id"] for row in rows if trainable(row))
        return [row for row in rows if found[row["group_id"]] == sizes[row["group_id"]] > 0]

    def test_an_asynchronous_training_goes_on_with_the_groups_of_its_checkpoint(self):
        printed = self.fit(ASYNC="1")
        printed += self.fit(ASYNC="1", STEPS="3", REHEARSE="0")
        self.assert_complete("train-1", "train-2")
        first, second = self.rows("train-1"), self.rows("train-2")
        rewards = logged(printed, "focus/numbers/reward/mean")
        self.assertEqual(len(rewards), 3, printed[-6000:])
        trained = []
        for step, reward in enumerate(rewards, 1):
            rows = self.whole_groups(first, self.estimated(step)) + self.whole_groups(second, self.estimated(step))
            self.assert_trained(rows, self.estimated(step))
            self.assertAlmostEqual(reward, mean_reward(rows), places=4)
            self.divisor_of_update(step, self.estimated(step))
            trained += {row["group_id"] for row in rows}
        self.assertEqual(len(trained), 3 * 2)
        self.assertEqual(len(set(trained)), len(trained), "a group was trained twice")
        self.assertTrue(self.whole_groups(first, self.estimated(3)), "the restart has lost the finished group")

    def test_two_steps_of_a_tree_with_folds_and_a_restart(self):
        printed = self.fit()
        self.assert_complete("train-1", "val-1")
        self.assert_played(self.rows(), {0, 1}, 1)
        self.assert_played(self.rows("val-1"), {0, 2}, 1, rollouts=8)
        # A terminal task gets a reward only if its columns came through verl, so that its reference solution passed its test.
        self.assertEqual({row["reward"] for row in self.rows("val-1")}, {0})
        self.assertEqual(printed.count("nothing has failed"), 1, "the rehearsal")
        self.assertIn("val-core/terminal/reward/mean@1", printed)
        drifts = logged(printed, "training/rollout_probs_diff_max")
        self.assertEqual(len(drifts), 2, printed[-6000:])
        self.assertLess(max(drifts), 1e-3)
        self.assertEqual(len(logged(printed, "focus/numbers/reward/mean")), 2)
        for step, generation, whole in zip(
            (1, 2), logged(printed, "timing_s/gen"), logged(printed, "timing_s/step"), strict=True
        ):
            # Each interval lies within the next one, on a machine of any speed.
            self.assertLess(numpy.loadtxt(self.dir / f"seconds-{step}.txt").sum(), generation)
            self.assertLess(generation, whole)
        self.assert_tree_with_folds(self.rows())
        estimated = [self.estimated(step) for step in (1, 2)]
        self.assert_trained(self.rows(), estimated[0] + estimated[1])
        divisors = [self.divisor_of_update(step, rows) for step, rows in enumerate(estimated, 1)]
        numpy.testing.assert_allclose(sum(divisors), weight(filter(trainable, self.rows())), rtol=1e-5)

        self.fit(STEPS="3", REHEARSE="0")
        self.assert_complete("train-2")
        self.assert_played(self.rows("train-2"), {2}, 1)
        self.assert_trained(self.rows("train-2"), self.estimated(3))

    def divisor_of_update(self, step, estimated):
        """Checks that the step is one update. Returns what its mean over tokens divides the estimated advantages by."""
        sent = json.loads((self.dir / f"actor-{step}.json").read_text())
        rows = sent["rows"]
        self.assertEqual(sent["mini_batch_size"], len(rows))
        padding = sum(len(set(ids)) == 1 and len(ids) > 2 for ids, *_ in rows)
        self.assertEqual(padding, (len(rows) - padding) % 2, "two ranks need only an even number of rows")
        before, after = (numpy.concatenate([advantages for *_, advantages in one]) for one in (estimated, rows))
        factor = numpy.linalg.norm(after) / numpy.linalg.norm(before)
        numpy.testing.assert_allclose(after, factor * before, rtol=1e-5)
        return sum(sum(mask) for _, mask, _ in rows) / factor
