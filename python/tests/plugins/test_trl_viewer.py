"""The viewer shows the steps and the evaluations that TRL has logged."""

import html
import json
import os
import re
import statistics
import subprocess
import time
import urllib.parse
import urllib.request
from collections.abc import Callable
from typing import Any

import scripted
import torch
from datasets import Dataset
from focus_rollouts import Job
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import MODEL, TASKS, PluginTest
from transformers import PrinterCallback
from trl import GRPOConfig
from trl.chat_template_utils import qwen3_chat_template

torch.set_num_threads(1)


def checksums(completion_ids: list[list[int]], **_: object) -> list[float]:
    return [sum(ids) % 101 / 100 for ids in completion_ids]


def add(a: int, b: int) -> int:
    """Adds two numbers.

    Args:
        a: The first number.
        b: The second number.
    """
    return a + b


def logged(trainer: FocusTrainer, name: str) -> dict[int, float]:
    return {entry["step"]: entry[name] for entry in trainer.state.log_history if name in entry}


def links(page: str, address: str, pattern: str) -> list[str]:
    """Returns the links of the page at an address that match a pattern."""
    found = (html.unescape(link) for link in re.findall(r'href="([^"]*)"', page))
    return list(dict.fromkeys(urllib.parse.urljoin(address, link) for link in found if re.search(pattern, link)))


def read(address: str) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for _ in range(6000):
        with opener.open(address) as answer:
            page: str = answer.read().decode()
        if "Reading the index" not in page:
            return page
        time.sleep(0.05)
    raise TimeoutError(f"{address} is never indexed")


def mean_of_tasks(page: str) -> float | None:
    """Returns the mean of the column "mean reward" in a table of tasks."""
    means = re.findall(r'<td class="num">([\d.]+)</td>\n<td class="marks">', page)
    return statistics.fmean(map(float, means)) if means else None


class ViewerTest(PluginTest):
    def trainer(self, held_out: Any = None, tools: list[Callable[..., object]] | None = None, **config: Any) -> Any:
        usual = {
            "use_cpu": True,
            "bf16": False,
            "report_to": "none",
            "disable_tqdm": True,
            "logging_steps": 1,
            "save_strategy": "no",
            "num_generations": 2,
            "per_device_train_batch_size": 2,
            "per_device_eval_batch_size": 4,
            "max_completion_length": 4,
            "learning_rate": 1e-2,
            "max_steps": 2,
        }
        args = GRPOConfig(str(self.dir), **usual | config)
        tokenizer = scripted.tokenizer_with(qwen3_chat_template) if tools else None
        # In that tokenizer, the model's stop token is ordinary text.
        job = {"warnings": {"model-folder": "ignore"}} if tools else None
        tasks = Dataset.from_list(TASKS)
        trainer = FocusTrainer(MODEL, checksums, args, tasks, held_out, tokenizer, tools=tools, job=job)
        trainer.remove_callback(PrinterCallback)
        self.addCleanup(trainer.close)
        return trainer

    def view(self, run: str = "train-1") -> str:
        """Returns the address of the page of a run."""
        command = [os.environ["FOCUS"], "view", str(self.dir / "focus" / run), "--no-key", "--addr=127.0.0.1:0"]
        viewer = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        self.addCleanup(viewer.terminate)
        root = next(found[0] for line in viewer.stderr if (found := re.search(r"http://127\.0\.0\.1:\d+/", line)))
        return root + re.findall(r'data-run="([^"]*)"', read(root))[0] + "/"

    def lines(self, run: str = "train-1") -> list[dict[str, Any]]:
        return [json.loads(line) for line in (self.dir / "focus" / run / "evaluations.jsonl").read_text().splitlines()]

    def assert_rewards(self, got: dict[int, float | None], want: dict[int, float]) -> None:
        self.assertEqual({step for step, reward in got.items() if reward is not None}, want.keys())
        for step, reward in want.items():
            self.assertAlmostEqual(got[step], reward, delta=1e-3, msg=f"step {step}")

    def assert_steps(self, run: str, want: dict[int, float]) -> None:
        address = self.view(run)
        self.assert_rewards({step: mean_of_tasks(read(f"{address}?q=step:{step}")) for step in range(8)}, want)

    def test_the_steps_are_those_of_the_log_also_after_a_resume(self) -> None:
        config = {"max_steps": 3, "gradient_accumulation_steps": 2, "save_strategy": "steps", "save_steps": 1}
        trainer = self.trainer(**config)
        trainer.train()
        self.assertEqual(list(logged(trainer, "reward")), [1, 2, 3])
        self.assert_steps("train-1", logged(trainer, "reward"))
        resumed = self.trainer(**config)
        resumed.train(str(self.dir / "checkpoint-2"))
        # The log of the checkpoint has the steps 1 and 2, and the first step 3 is undone.
        self.assertNotEqual(logged(resumed, "reward")[3], logged(trainer, "reward")[3])
        self.assert_steps("train-2", logged(resumed, "reward"))
        first, second = (json.loads((self.dir / f"focus/train-{n}/origin.json").read_text()) for n in (1, 2))
        self.assertEqual((second["after"], second["step"]), (first["id"], 2))

    def test_a_batch_of_several_steps_has_the_step_that_logs_its_reward(self) -> None:
        trainer = self.trainer(max_steps=6, steps_per_generation=2, num_iterations=2)
        trainer.train()
        self.assertEqual(list(logged(trainer, "reward")), [1, 5])
        self.assert_steps("train-1", logged(trainer, "reward"))

    def test_evaluations_before_during_and_after_a_training_lead_to_their_rollouts(self) -> None:
        trainer = self.trainer(Dataset.from_list(TASKS), max_steps=3, eval_strategy="steps", eval_steps=1)
        want = {0: trainer.evaluate()["eval_reward"]}
        trainer.train()
        trainer.evaluate()  # It replaces the evaluation at the last step.
        trainer.close()
        want |= logged(trainer, "eval_reward")
        self.assertEqual([line["trainer_step"] for line in self.lines()], [0, 1, 2, 3, 3])
        self.assert_rewards({line["trainer_step"]: line["mean_reward"] for line in self.lines()}, want)
        address = self.view()
        shown = {}
        for link in links(read(address), address, r"^\.\./\w+~\d+/$"):
            page = read(link)
            step = int(re.findall(r"evaluation at step (\d+)", page)[0])
            shown[step] = mean_of_tasks(page)
            self.assertEqual(re.findall(r'step-of">(.*?)</td>', page), [str(step)] * len(TASKS))
        self.assert_rewards(shown, want)
        self.assert_steps("eval-1", {0: want[0]})

    def test_the_best_checkpoint_does_not_replace_the_last_step(self) -> None:
        config = {"eval_strategy": "steps", "eval_steps": 1, "save_strategy": "steps", "save_steps": 1}
        trainer = self.trainer(Dataset.from_list(TASKS), load_best_model_at_end=True, **config)
        trainer.train()
        want = logged(trainer, "eval_reward")
        trainer.evaluate()
        *during, best = self.lines()
        self.assert_rewards({line["trainer_step"]: line["mean_reward"] for line in during}, want)
        self.assertEqual([line["set"] for line in during], ["eval", "eval"])
        self.assertEqual(best["set"], "eval, with the best checkpoint")

    def test_each_dataset_has_a_curve_and_each_training_its_own_evaluations(self) -> None:
        held_out = {"one": Dataset.from_list(TASKS[:1]), "three": Dataset.from_list(TASKS[1:])}
        trainer = self.trainer(held_out, max_steps=1, eval_strategy="steps", eval_steps=1, eval_on_start=True)
        trainer.train()
        trainer.train()
        self.assertEqual(len(self.lines("train-1")), 4)
        for name, tasks in ("eval_one", "1 task"), ("eval_three", "3 tasks"):
            lines = [line for line in self.lines("train-2") if line["tasks"] == f"{tasks} of {name}"]
            self.assertEqual([line["trainer_step"] for line in lines], [0, 1])
        self.assert_rewards(
            {line["trainer_step"]: line["mean_reward"] for line in self.lines("train-2") if line["set"] == "eval_one"},
            {
                entry["step"]: entry["eval_one_reward"]
                for entry in trainer.state.log_history
                if "eval_one_runtime" in entry
            },
        )

    def test_a_task_with_tools_is_read_before_and_after(self) -> None:
        config = {"eval_strategy": "steps", "eval_steps": 2, "eval_on_start": True}
        self.trainer(Dataset.from_list(TASKS), [add], **config).train()
        address = self.view()
        [comparison] = links(read(address), address, "compare/")
        page = read(comparison)
        self.assertIn("On 4 tasks that both have", page)
        shown = set()
        for link in links(page, comparison, "rollout/"):
            both = read(link)
            self.assertRegex(both, r'class="heads">.* step 0 <code>.* step 2 <code>')
            [prompt] = set(re.findall(r"Tell me about the number \d\.", both))
            shown.add(prompt)
        self.assertEqual(shown, {task["prompt"][0]["content"] for task in TASKS})

    def test_batches_add_up_to_the_numbers_of_job_evaluate(self) -> None:
        (self.dir / "reward.py").write_text(
            "def compute_score(data_source, solution_str, ground_truth):\n    return float(ground_truth)\n"
        )
        tasks = [task | {"ground_truth": reward} for task, reward in zip(TASKS, ["0.25", "0.4", "1", "0.3"])]
        tasks.append({"prompt": "This breaks the reward.", "data_source": "numbers", "ground_truth": "none"})
        settings = ["policy=tinylm", "agent.max_tokens=2", "search.solved_above=0.25", "run.retries=-1"]
        with Job(self.job, set=settings, out=self.dir / "focus" / "loop") as job:
            job.evaluate(tasks, rollouts=2)
        file = JobFile(self.job, settings)
        player = Player(file, self.dir / "focus")
        self.addCleanup(player.close)
        how = Sampling(2, 2, 1, 1, None)
        player.job("train", file.training(how), 0, MODEL)
        for version, batch in (0, tasks), (7, tasks[:2]), (7, tasks[2:]):
            player.play(player.job("val", file.evaluation(how), version, MODEL), batch)
        with self.assertRaises(KeyboardInterrupt), player.evaluating("interrupted"):
            player.play(player.job("val", file.evaluation(how), 7, MODEL), tasks[:1])
            raise KeyboardInterrupt
        player.close()
        [want] = self.lines("loop")
        got = self.lines()[-1]
        self.assertEqual((got["trainer_step"], got["set"], got["run"]), (7, "val", "../val-1"))
        for name in "above", "success", "standard_error", "mean_reward", "rollouts_scored", "rollouts_not_counted":
            self.assertAlmostEqual(got[name], want[name], msg=name)
        self.assertIn("above 0.25", read(self.view("val-1")))
