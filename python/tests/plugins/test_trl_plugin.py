"""TRL trains the embedded model with the plug-in."""

import dataclasses
import inspect
import itertools
import json
import warnings
from unittest import mock

import runs
import torch
import two_ranks
from datasets import Dataset
from focus_rollouts import JobError, arrays, info, old_logprobs, trainable, weighted
from focus_rollouts.plugins._jobfile import JobFile
from focus_rollouts.plugins._passes import Sorted
from focus_rollouts.plugins._trl.lora import MergedLora
from focus_rollouts.plugins._trl.loss import RowsTrainer
from focus_rollouts.plugins._trl.settings import KNOWN, settings_of, warn_of_ratios
from focus_rollouts.plugins.trl import FocusTrainer
from peft import IA3Config, LoraConfig, PeftModel, get_peft_model
from plugged import (
    BROKEN,
    BY_TOKEN,
    FOLDS,
    IN_PLACE,
    MODEL,
    OWN_MANAGER,
    TASKS,
    TREE,
    PluginTest,
    by_rollout,
    mean_reward,
)
from sums import Sums
from transformers import AutoModelForCausalLM, AutoTokenizer, PrinterCallback
from trl import GRPOConfig, GRPOTrainer
from trl.chat_template_utils import qwen3_template
from trl_servers import generation_at

# With these, a step subtracts the gradient from the weights.
PLAIN_STEP = {"optim": "sgd", "learning_rate": 1, "max_grad_norm": 0, "max_steps": 1}

torch.set_num_threads(1)


def load(folder=MODEL):
    return AutoModelForCausalLM.from_pretrained(folder, dtype="float32")


def log_ratios(model, row):
    """Returns the logprobs of a model less those of the row, and 0 for tokens that are not trained."""
    ids = torch.tensor(row["token_ids"])
    logits = model(ids[None]).logits[0, :-1] / row["temperature"]
    left_out = torch.zeros_like(logits, dtype=torch.bool)
    for at, kept in enumerate(arrays(row).get("sampling_mask", ())):
        if len(kept):
            left_out[at - 1] = True
            left_out[at - 1, kept.tolist()] = False
    own = logits.masked_fill(left_out, -torch.inf).log_softmax(-1).gather(1, ids[1:, None])[:, 0]
    return (own - torch.tensor(old_logprobs(row)[1:])) * torch.tensor(row["loss_mask"][1:])


def checksums(completion_ids, **_):
    return [sum(ids) % 7 for ids in completion_ids]


class TRLPluginTest(PluginTest):
    def trainer(self, job=None, set=(), tasks=None, workers=None, model=None, peft=None, reward=None, **config):
        usual = {
            "use_cpu": True,
            "bf16": False,
            "gradient_checkpointing": False,
            "report_to": "none",
            "disable_tqdm": True,
            "logging_steps": 1,
            "save_steps": 1,
            "num_generations": 4,
            "per_device_train_batch_size": 4,
            "max_completion_length": 12,
            "learning_rate": 1e-3,
            "max_steps": 2,
        }
        data = tasks and Dataset.from_list(tasks)
        if FOLDS[0] in set:  # three replies of 12 tokens, and the text between them
            set = ["agent.max_tokens=12", *set]
            usual["max_completion_length"] = 100
        args = GRPOConfig(str(self.dir), **usual | config)
        trainer = FocusTrainer(
            model or load(),
            reward,
            job=None if reward else job or self.job,
            set=set,
            workers=workers,
            train_dataset=data,
            eval_dataset=data,
            args=args,
            peft_config=peft,
        )
        trainer.remove_callback(PrinterCallback)
        return trainer

    def assert_our_gradient(self, divisor=None):
        """Compares the first step with the loss of docs/guides/training.md, computed row by row from the files of the run."""
        model, rows = load(), list(filter(trainable, self.rows()))
        divisor = divisor or sum(w * m for row in rows for w, m in zip(row["weights"], row["loss_mask"], strict=True))
        for row in rows:
            (-(log_ratios(model, row).exp() * torch.tensor(weighted(row)[1:])).sum() / divisor).backward()
        flat = torch.nn.utils.parameters_to_vector
        want = flat(p.grad for p in model.parameters())
        got = flat(model.parameters()) - flat(load(self.dir / "checkpoint-1").parameters())
        self.assertLess(((got - want).norm() / want.norm()).item(), 1e-4)

    def test_rewards_get_the_state_of_the_trainer_and_its_log_gets_the_metrics(self):
        batches, want = self.watch(), []
        config = {"tasks": TASKS[:2], "max_steps": -1, "num_train_epochs": 2}

        def theirs(completions, trainer_state, **_):
            want.append((trainer_state.global_step, trainer_state.max_steps, trainer_state.epoch))
            return [0] * len(completions)

        trainer = self.trainer(**config)
        GRPOTrainer(load(), theirs, args=trainer.args, train_dataset=trainer.train_dataset).train()
        trainer.train()
        self.assertEqual(self.states(), want)
        for metrics, logged in zip(batches, trainer.state.log_history[:4], strict=True):
            self.assert_logged(metrics, logged)
        self.trainer(**config).train(str(self.dir / "checkpoint-3"))
        self.assertEqual(self.states("train-2"), want[3:])

    def test_a_worker_plays(self):
        worker, address = self.worker()
        self.trainer(tasks=TASKS[:2], workers={"listen": address}, **PLAIN_STEP).train()
        self.assert_our_gradient()
        self.assertEqual(worker.wait(60), 0)

    def test_the_gradient_of_agents_with_their_own_scores(self):
        self.trainer(set=self.game(), tasks=TASKS[:2], gradient_accumulation_steps=2, **PLAIN_STEP).train()
        self.assertEqual({row["agent"] for row in self.rows() if any(weighted(row))}, {"x", "o"})
        self.assert_our_gradient()

    def test_the_gradient_of_a_tree_with_folds(self):
        self.trainer(set=[TREE, *IN_PLACE], tasks=TASKS[:2], gradient_accumulation_steps=2, **PLAIN_STEP).train()
        self.assert_tree_with_folds(self.rows())
        self.assert_folded_in_place(self.rows())
        self.assert_our_gradient()

    def test_the_gradient_under_a_manager_in_python(self):
        self.trainer(set=OWN_MANAGER, tasks=TASKS[:1], top_k=5, temperature=1.5, **PLAIN_STEP).train()
        self.assert_own_manager(self.rows())
        model = load()
        self.assertLess(max(log_ratios(model, row).abs().max() for row in self.rows() if trainable(row)), 1e-3)
        self.assert_our_gradient()

    def test_the_gradient_of_an_advantage_for_each_token(self):
        self.trainer(set=[BY_TOKEN], tasks=TASKS[:1], **PLAIN_STEP).train()
        self.assert_by_token(self.rows())
        self.assert_our_gradient()

    def test_the_gradient_within_sampling_masks(self):
        self.trainer(
            set=[TREE, *FOLDS[:3]],
            tasks=TASKS[:2],
            gradient_accumulation_steps=2,
            top_k=5,
            top_p=0.95,
            temperature=1.5,
            **PLAIN_STEP,
        ).train()
        rows, model = list(filter(trainable, self.rows())), load()
        self.assertGreater(max(len(kept) for row in rows for kept in arrays(row)["sampling_mask"]), 1)
        self.assertLess(max(log_ratios(model, row).abs().max() for row in rows), 1e-3)
        self.assert_our_gradient()

    def test_its_importance_sampling_asks_the_server_for_masks(self):
        with (
            mock.patch.object(RowsTrainer, "__init__", return_value=None),
            mock.patch.object(RowsTrainer, "callback_handler", mock.Mock(callbacks=[]), create=True),
            mock.patch.object(RowsTrainer, "accelerator", mock.Mock(is_main_process=True), create=True),
        ):
            args = GRPOConfig(
                str(self.dir),
                use_cpu=True,
                bf16=False,
                use_vllm=True,
                vllm_mode="server",
                top_p=0.95,
                top_k=512,
                max_steps=1,
            )
            self.assertEqual(
                FocusTrainer(None, job=self.job, args=args, pack_tokens=0)._player.file.arrays, ["sampling_mask"]
            )

    def on_two_ranks(self, train):
        sizes = {"per_device_train_batch_size": 2, "gradient_accumulation_steps": 3}
        two_ranks.run(self.dir, lambda: train(tasks=TASKS[:3], **sizes | two_ranks.CONFIG | PLAIN_STEP))
        self.assertEqual(len({row["task_id"] for row in self.rows()}), 3)
        self.assert_our_gradient()

    def test_two_ranks_share_a_group(self):
        def train(**config):
            with mock.patch.object(Sorted, "cheaper", return_value=True):  # these rows are too short to be worth a pack
                trainer = self.trainer(set=[TREE, *FOLDS], **config)
                trainer.train()
            self.assertTrue(all("packed" in part for step in trainer._buffered_inputs for part in step))
            with self.assertRaisesRegex(JobError, "no_such_key"):
                self.trainer(set=["no_such_key=1"], **config).train()

        self.on_two_ranks(train)

    def test_two_ranks_with_the_reward_of_a_script(self):
        self.on_two_ranks(
            lambda **config: self.trainer(reward=checksums, set={"policy.kind": "tinylm"}, **config).train()
        )

    def test_a_script_samples_with_its_own_model(self):
        self.trainer(reward=checksums, tasks=TASKS[:1], top_k=5, temperature=1.5, **PLAIN_STEP).train()
        self.assertEqual(
            [row["reward"] for row in self.rows()],
            checksums([row["token_ids"][row["prompt_len"] :] for row in self.rows()]),
        )
        self.assertNotIn("sampling_mask", arrays(self.rows()[0]))  # TRL's loss has none without vLLM

    def test_on_its_server_with_failed_rollouts(self):
        trainer = self.trainer(
            tasks=[*TASKS[:2], BROKEN],
            gradient_accumulation_steps=3,
            loss_type="dr_grpo",
            temperature=0.8,
            **PLAIN_STEP,
        )
        trainer._sampler = None
        trainer.use_vllm, trainer.vllm_generation = (
            True,
            generation_at(f"http://{self.serve()}"),
        )
        trainer.train()
        trainer.vllm_generation.sync_weights.assert_called_once()
        self.assert_played(self.rows(), {0}, 0.8, rollouts=12)
        self.assert_our_gradient(divisor=12 * 12)

    def test_a_step_whose_environments_all_break_does_not_end_the_training(self):
        trainer = self.trainer(
            set=FOLDS, tasks=[*TASKS[:2], BROKEN, BROKEN], gradient_accumulation_steps=2, shuffle_dataset=False
        )
        trainer.train()
        lost = trainer.state.log_history[1]
        self.assertEqual((lost["focus/rollouts_failed"], lost["grad_norm"], lost.get("reward")), (8, 0, None))

    def test_a_step_whose_rewards_all_break_logs_no_reward(self):
        trainer = self.trainer(tasks=[TASKS[0], BROKEN], shuffle_dataset=False, save_strategy="no")
        trainer.train()
        self.assertEqual(
            trainer.state.log_history[1].keys() & {"reward", "reward_std", "completions/mean_length"},
            {"completions/mean_length"},
        )

    def test_training_and_evaluation_have_the_newest_weights(self):
        trainer = self.trainer(
            tasks=TASKS,
            gradient_accumulation_steps=2,
            beta=0.1,
            eval_strategy="steps",
            eval_steps=2,
            num_generations_eval=2,
        )
        trainer.train()
        self.assert_played(self.rows(), {0, 1}, 1, rollouts=16)
        self.assert_played(self.rows("eval-1"), {2}, 1, rollouts=8)
        self.assertEqual(max(sum(row["sampled_mask"]) for row in self.rows()), 12)
        self.assertAlmostEqual(trainer.state.log_history[2]["eval_reward"], mean_reward(self.rows("eval-1")))
        for run, version in ("train-1", "1"), ("eval-1", "2"):
            row = next(row for row in self.rows(run) if trainable(row) and version in row["span_version"])
            self.assertLess(log_ratios(load(self.dir / f"checkpoint-{version}"), row).abs().max(), 1e-3)
            self.assertGreater(log_ratios(load(), row).abs().max(), 1e-2)

    def test_a_resume_goes_on_with_the_tasks_of_the_job(self):
        def tasks(run, step):
            self.trainer(runs.REPOSITORY / "examples/train/job.yaml", steps_per_generation=2, max_steps=4).train(
                step and str(self.dir / f"checkpoint-{step}")
            )
            return {(row["task_id"], "2" in row["span_version"]) for row in self.rows(run)}

        whole = tasks("train-1", None)
        self.assertEqual(len(whole), 4)
        self.assertEqual(tasks("train-2", 2), {(task, second) for task, second in whole if second})
        self.assertEqual(tasks("train-3", 1), whole)

    # The first job has too few tasks for the last step, as if it had dropped many groups.
    @mock.patch("focus_rollouts.plugins._player._TASKS_PER_GROUP", 0.5)
    def test_the_tasks_of_the_job_come_again_until_max_steps(self):
        self.trainer({"reward": checksums, "tasks": TASKS[:1]}, max_steps=3, save_steps=3).train()
        versions = [{v for row in self.rows(run) for v in row["span_version"] if v} for run in ("train-1", "train-2")]
        self.assertEqual(versions, [{"0", "1"}, {"2"}])
        self.assertTrue((self.dir / "checkpoint-3").exists())

    def test_rows_choose_their_source_of_a_mixture(self):
        sources = [{"name": "numbers"}, {"name": "other"}]
        self.trainer(
            set=[f"mix={json.dumps(sources)}"],
            tasks=[TASKS[0], TASKS[1] | {"data_source": "other"}],
            gradient_accumulation_steps=2,
            max_steps=1,
        ).train()
        self.assertEqual(
            {(row["source"], "number 1" in row["messages"]) for row in self.rows()},
            {("numbers", False), ("other", True)},
        )

    def test_the_advantages_of_dr_grpo_are_those_of_trl(self):
        trainer = self.trainer(model=MODEL, tasks=TASKS[:1], scale_rewards="none", max_steps=1)
        trainer.train()
        [group] = by_rollout(self.rows())
        rewards, _, got = zip(*group)
        tokens = [[1]] * len(group)
        args = dataclasses.replace(
            trainer.args, num_generations=len(group), per_device_train_batch_size=len(group), generation_batch_size=None
        )
        played = {"prompt_ids": tokens, "completion_ids": tokens, "logprobs": [[0.0]] * len(group)}
        theirs = GRPOTrainer(load(), lambda **_: rewards, args, trainer.train_dataset, rollout_func=lambda *_: played)
        theirs.model.train()
        self.assertTrue(any(got))
        torch.testing.assert_close(
            torch.tensor(got), theirs._generate_and_score_completions([{"prompt": "any"} for _ in group])["advantages"]
        )

    def test_no_limit_of_a_reply_is_the_window(self):
        self.trainer(tasks=TASKS[:1], max_completion_length=None, max_steps=1).train()
        self.assertGreaterEqual(min(turn["max_tokens"] for row in self.rows() for turn in info(row)["turns"]), 2000)

    def test_the_job_reads_a_response_template_that_is_set_on_the_tokenizer(self):
        def first_step(response_template):
            trainer = self.trainer(set=["reward=exact"], tasks=[TASKS[0] | {"answer": "0"}], max_steps=1)
            trainer.processing_class.chat_template = (
                "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}"
                "{% if m.role == 'assistant' %}[over]{% endif %}<|im_end|>\n{% endfor %}"
                "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
            )
            trainer.processing_class.response_template = response_template
            return trainer.train().global_step

        described = {"start_anchor": "<|im_start|>assistant\n", "fields": {"content": {"close": "[over]"}}}
        self.assertEqual(first_step(described), 1)
        with self.assertRaisesRegex(JobError, "a right answer may get 0"):
            first_step(None)

    def test_max_completion_length_is_that_of_trl(self):
        """TRL's own tool loop and the plug-in run one environment greedily, so they must train the same tokens."""
        rules = "Work out the expression with calculator, one operation at a time. Then submit."
        task = {"prompt": [{"role": "system", "content": rules}, {"role": "user", "content": "6*3-9+4"}]}
        config = {
            "top_k": 1,
            "num_generations": 2,
            "per_device_train_batch_size": 2,
            "mask_truncated_completions": True,
        }
        tokenizer = AutoTokenizer.from_pretrained(MODEL, padding_side="left")
        tokenizer.response_template = qwen3_template
        numbers = itertools.count(1)

        def ours(limit):
            trainer = self.trainer(
                set=[f"env={inspect.getfile(Sums)}", "reward=[]", "python.workers=1"],
                tasks=[task],
                max_completion_length=limit,
                **config,
            )
            trainer.model.train()
            trained = trainer._samples([task, task])
            trainer.close()
            return trainer.args, self.rows(f"train-{next(numbers)}")[0], sum(sum(sample.mask) for sample in trained)

        # TRL needs a description of each argument. The embedded model knows no prompt with them, so TRL gets our prompt.
        @mock.patch.object(Sums.calculator, "__doc__", "Calculates.\n\nArgs:\n    expression: A text.")
        @mock.patch.object(Sums.submit, "__doc__", "Submits.\n\nArgs:\n    answer: A number.")
        def theirs(args, prompt):
            trainer = GRPOTrainer(
                load(),
                args=args,
                train_dataset=Dataset.from_list([task]),
                processing_class=tokenizer,
                environment_factory=Sums,
            )
            trainer.model.train()
            rest = trainer._tokenize_prompts(["any"])[1:]
            trainer._tokenize_prompts = lambda _: ([prompt, prompt], *rest)
            rows = trainer._generate_and_score_completions([task, task])
            return (
                rows["completion_ids"][0].tolist(),
                (rows["completion_mask"] * rows["tool_mask"]).sum().item(),
                trainer._metrics["train"]["reward"][0],
            )

        _, long, _ = ours(80)
        sampled = long["sampled_mask"][long["prompt_len"] :]
        result = sampled.index(0)
        second_call = sampled.index(1, result)
        for name, limit, masked in [
            ("the second call is cut", second_call + 3, True),
            ("a tool result does not fit", second_call - 1, False),
            ("the first call is cut", 5, True),
        ]:
            with self.subTest(name):
                args, row, trained = ours(limit)
                n = row["prompt_len"]
                self.assertEqual((row["token_ids"][n:], trained, row["reward"]), theirs(args, row["token_ids"][:n]))
                self.assertEqual((trained == 0, row["truncated"], row["stop_reason"]), (masked, True, "max_tokens"))

    def test_each_row_of_a_tree_with_folds_is_within_max_completion_length(self):
        # The job's own limits are higher, and the notes of a fold would be too.
        own = [
            "agent={max_tokens: 12, max_response_tokens: 500}",
            "context.max_reply_tokens=60",
            "context.max_prompt_tokens=48",
        ]
        self.trainer(set=[TREE, *FOLDS, *own], tasks=TASKS[:2], max_completion_length=26, max_steps=1).train()
        longest = {
            kind: max(len(row["token_ids"]) - row["prompt_len"] for row in self.rows() if row["kind"] == kind)
            for kind in {row["kind"] for row in self.rows()}
        }
        self.assertEqual((len(longest), longest["fold"], max(longest.values())), (2, 26, 26))

    def test_lower_limits_of_the_job_and_its_sources_stay(self):
        sources = [
            {"agent": {"max_response_tokens": 30}},
            {"agent": {"max_response_tokens": 900}},
            {"agent": {"max_response_tokens": 0}},
            {},
        ]
        keys = JobFile(self.job, ["agent.max_response_tokens=50", f"mix={json.dumps(sources)}"]).response_limit(100)
        self.assertEqual(
            {key.removesuffix("agent.max_response_tokens"): value for key, value in keys.items()},
            {"": 50, "mix.0.": 30, "mix.1.": 100, "mix.2.": 100},
        )

    def test_lora_samples_with_the_merged_weights(self):
        linear = {"target_modules": "all-linear", "task_type": "CAUSAL_LM"}
        for run, (name, model, peft) in enumerate(
            [
                ("a name and a config", MODEL, LoraConfig(**linear)),
                (
                    "a peft model with DoRA and whole layers",
                    get_peft_model(load(), LoraConfig(use_dora=True, modules_to_save=["model.norm"], **linear)),
                    None,
                ),
            ],
            1,
        ):
            with self.subTest(name):
                trainer = self.trainer(
                    set=["policy=tinylm"],
                    model=model,
                    peft=peft,
                    tasks=TASKS,
                    learning_rate=3e-3,
                    beta=0.1,
                    save_strategy="no",
                )
                trainer.train()
                trainer.evaluate()
                trainer.close()
                rows = list(filter(trainable, self.rows(f"eval-{run}")))
                self.assertLess(max(log_ratios(trainer.model, row).abs().max() for row in rows), 1e-3)
                self.assertGreater(max(log_ratios(load(), row).abs().max() for row in rows), 0.1)
                frozen = {
                    name.replace(".base_layer", ""): p
                    for name, p in trainer.model.get_base_model().named_parameters()
                    if "base_layer" in name
                }
                self.assertEqual(len(frozen), 35)
                torch.testing.assert_close(
                    frozen, {name: p for name, p in load().named_parameters() if name in frozen}, rtol=0, atol=0
                )

    def test_a_small_update_of_a_model_in_bfloat16_reaches_the_sampler(self):
        def tuned(dtype, use_dora):
            torch.manual_seed(0)
            model = get_peft_model(
                load().bfloat16().to(dtype), LoraConfig(target_modules="all-linear", use_dora=use_dora)
            )
            for name, weights in model.named_parameters():
                if "lora_B" in name:
                    weights.data.copy_(torch.randn(weights.shape).sign() * 3e-5)  # as after three steps at 1e-5
            return model

        for use_dora in (False, True):
            with self.subTest(use_dora=use_dora):
                model, exact = tuned(torch.bfloat16, use_dora), tuned(torch.float32, use_dora)
                exact.load_state_dict(model.state_dict())
                MergedLora(self.trainer(set=["policy=tinylm"], model=model, tasks=TASKS)).save(self.dir / "merged")
                saved = load(self.dir / "merged").state_dict()
                torch.testing.assert_close(saved, exact.merge_and_unload().state_dict(), rtol=1e-5, atol=1e-8)

    def test_a_model_without_a_trainable_weight_stops_before_it_samples(self):
        get_peft_model(load(), LoraConfig(target_modules=["k_proj"])).save_pretrained(self.dir / "adapter")
        for text, model in [
            ("is_trainable=True", PeftModel.from_pretrained(load(), self.dir / "adapter")),
            ("requires_grad_", PeftModel.from_pretrained(load(), self.dir / "adapter").merge_and_unload()),
        ]:
            with self.subTest(text), self.assertRaisesRegex(ValueError, text):
                self.trainer(model=model, tasks=TASKS, beta=0.1).train()
        self.assertEqual(list(self.dir.rglob("train-1")), [])

    def test_adapters_that_cannot_be_merged(self):
        for text, peft in [
            ("other adapters than LoRA", IA3Config(target_modules=["k_proj"], feedforward_modules=[])),
            ("tied embeddings", LoraConfig(target_modules=["embed_tokens"])),
            ("trainable_token_indices", LoraConfig(target_modules=["k_proj"], trainable_token_indices=[5])),
        ]:
            with self.subTest(text), self.assertRaisesRegex(ValueError, text), warnings.catch_warnings(action="ignore"):
                self.trainer(set=["policy=tinylm"], peft=peft, tasks=TASKS)

    def test_it_names_the_keys_that_it_replaces(self):
        self.assert_names_replaced(
            lambda keys: self.trainer(set=keys, tasks=TASKS, temperature=0.9),
            *(f"GRPOConfig.{name}" for name in ("num_generations", "temperature", "max_completion_length")),
        )

    def test_a_new_setting_passes_only_with_the_default_of_trl(self):
        newer = dataclasses.make_dataclass("GRPOConfig", [("novelty", int, 3)], bases=(GRPOConfig,))
        newer.__module__ = GRPOConfig.__module__

        def start(value):
            users = dataclasses.make_dataclass("Mine", [("novelty", int, value)], bases=(newer,))
            with mock.patch(f"{__name__}.GRPOConfig", users):
                self.trainer(tasks=TASKS)

        self.assert_only_its_default_passes(start, 3, [4, None], r"trl 1\.\S+", "novelty")

    def test_a_new_argument_passes_only_with_the_default_of_trl(self):
        usual = GRPOTrainer.__init__

        def newer(trainer, *args, novelty=3, **more):
            usual(trainer, *args, **more)

        def start(value):
            args = GRPOConfig(str(self.dir), use_cpu=True, bf16=False, report_to="none")
            with mock.patch.object(GRPOTrainer, "__init__", newer):
                FocusTrainer(load(), job=self.job, args=args, train_dataset=Dataset.from_list(TASKS), novelty=value)

        self.assert_only_its_default_passes(start, 3, [4], r"trl 1\.\S+", "novelty")

    def test_every_setting_of_trl_is_in_a_list(self):
        arguments = inspect.signature(GRPOTrainer.__init__).parameters.keys() - {
            "self",
            "model",
            "args",
            "train_dataset",
        }
        names = [*settings_of(GRPOConfig(str(self.dir), use_cpu=True, bf16=False)), *arguments]
        self.assertIn("scale_rewards", names)
        self.assertEqual(KNOWN.unknown(names), [])

    def test_settings_that_would_give_a_wrong_gradient(self):
        server = {"use_vllm": True, "vllm_mode": "server", "vllm_importance_sampling_mode": "sequence_truncate"}
        for text, job, config in [
            ("vllm_importance_sampling_mode", [TREE], server),
            ("vllm_structured_outputs_regex", [], {"vllm_structured_outputs_regex": "a+"}),
            ("scale_rewards", [], {"scale_rewards": "batch"}),
            ("nothing would give a baseline", ["credit=critic"], {}),
        ]:
            with self.subTest(config), self.assertRaisesRegex(ValueError, text):
                self.trainer(set=job, **config)

    def test_several_turns_get_a_ratio_for_each_token(self):
        for job, mode in [
            ([], "sequence_mask"),
            ([TREE], "token_truncate"),
            (["env=calculator"], "token_truncate"),
            (["env=calculator", "warnings.ratio-per-sequence=ignore"], "sequence_mask"),
        ]:
            self.assertEqual(self.trainer(set=job).vllm_importance_sampling_mode, mode, job)
        trainer = self.trainer(set=["env=calculator"], vllm_importance_sampling_mode="sequence_truncate")
        trainer.args.use_vllm = True
        with self.assertRaisesRegex(JobError, r"'token_truncate'.*\[ratio-per-sequence\]"):
            warn_of_ratios(trainer._warn, trainer.args, trainer._player.file)

    def test_an_evaluation_logs_means_over_its_rollouts(self):
        (self.dir / "last.py").write_text("def score(response, n):\n    return float(n == 4)\n")
        tasks = Dataset.from_list([TASKS[0] | {"n": n} for n in range(5)])
        config = {"per_device_eval_batch_size": 8, "num_generations_eval": 2}
        log = self.trainer(set=[f"reward={self.dir / 'last.py'}"], **config).evaluate(tasks)
        names = "eval_reward", "eval_focus/success/mean", "eval_focus/rollouts"
        self.assertEqual([log[name] for name in names], [0.2, 0.2, 10])

    def test_refusals_come_together_at_the_start(self):
        with self.assertRaisesRegex(ValueError, "importance_sampling_level.*would mix them"):
            self.trainer(set=["credit=mine.py"], importance_sampling_level="sequence")
        with self.assertRaisesRegex(ValueError, "(?s)scale_rewards.*loss_type"):
            self.trainer(set=[TREE], use_vllm=True, scale_rewards="none", loss_type="grpo")
