"""`GRPOTrainer` and `FocusTrainer` get the same arguments and the same replies, and must train alike."""

import inspect
import runpy

import scripted
from focus_rollouts.context import Summarize, Turns
from focus_rollouts.plugins.trl import FocusTrainer
from tokenizers import processors
from transformers import (
    Qwen3ForSequenceClassification,
)
from trl import GRPOTrainer, chat_template_utils
from trl_script import (
    ANSWERS,
    CALLS,
    MOVES,
    THREE,
    TWO,
    Counter,
    Forgetful,
    Model,
    Quiz,
    ScriptTest,
    call,
    double,
    odd_days,
    rows_for,
    search,
    short,
)


class ParityTest(ScriptTest):
    def test_the_signature(self):
        ours, theirs = (
            [(p.name, p.default, p.kind) for p in inspect.signature(kind).parameters.values()]
            for kind in (FocusTrainer, GRPOTrainer)
        )
        self.assertEqual(ours[: len(theirs)], theirs)

    def test_a_single_turn(self):
        config = {
            "reward_weights": [0.5, 2],
            "beta": 0.1,
            "eval_strategy": "steps",
            "eval_steps": 2,
            "num_generations_eval": 2,
        }
        self.compare(
            ANSWERS,
            [short, odd_days],
            config | {"chat_template_kwargs": {"enable_thinking": False, "reasoning_effort": "low"}},
        )

    def test_plain_texts_and_a_reward_model_by_name(self):
        self.tokenizer.chat_template = None
        self.tokenizer.backend_tokenizer.post_processor = processors.TemplateProcessing(
            "<|im_start|> $A", special_tokens=[("<|im_start|>", 257)]
        )
        rows = [row | {"prompt": f" {prompt}<|im_end|>\n"} for row, prompt in zip(rows_for(ANSWERS), ANSWERS)]
        rows[0]["prompt"] = '[{"role": "user", "content": "First"}]'
        config = {
            "scale_rewards": "none",
            "loss_type": "bnpo",
            "mask_truncated_completions": True,
            "eval_strategy": "steps",
            "eval_steps": 2,
            "num_generations_eval": 1,
        }
        self.compare(ANSWERS, [self.saved(Qwen3ForSequenceClassification, "judge"), short], config, rows)

    def test_plain_texts_that_begin_with_bos(self):
        self.tokenizer.bos_token = "<|im_start|>"
        self.tokenizer.backend_tokenizer.post_processor = processors.TemplateProcessing(
            "<|im_start|> $A", special_tokens=[("<|im_start|>", 257)]
        )
        rows = [row | {"prompt": f"<|im_start|>{prompt}"} for row, prompt in zip(rows_for(ANSWERS), ANSWERS)]
        self.compare(ANSWERS, [short], {}, rows)

    def test_gspo_off_policy_and_a_loaded_reward_model(self):
        judge = Qwen3ForSequenceClassification.from_pretrained(self.saved(Qwen3ForSequenceClassification, "judge"))
        config = {
            "importance_sampling_level": "sequence",
            "loss_type": "grpo",
            "epsilon": 3e-4,
            "steps_per_generation": 4,
            "scale_rewards": "batch",
        }
        self.compare(
            ANSWERS,
            [judge],
            config,
            reward_processing_classes=scripted.tokenizer_with(chat_template_utils.qwen2_5_chat_template),
        )

    def test_rewards_that_are_normalised_first_and_a_template_that_opens_the_reasoning(self):
        chat_template_utils.add_response_schema(self.tokenizer)
        self.tokenizer.chat_template += "{{ '<think>\\n' if add_generation_prompt }}"
        self.compare(
            ANSWERS,
            [short, odd_days],
            {"multi_objective_aggregation": "normalize_then_sum", "reward_weights": [0.5, 2]},
        )

    def test_tools(self):
        self.tokenizer.chat_template = chat_template_utils.qwen2_5_chat_template
        self.compare(
            CALLS,
            [short, odd_days],
            {"max_completion_length": 480, "max_tool_calling_iterations": 2},
            tools=[search, double],
        )

    def test_an_environment(self):
        Counter.made = 0
        scripts = MOVES | {"Second": [*CALLS["Fourth"][:3], CALLS["First"][1]]}
        self.compare(scripts, [short], {"max_completion_length": 400}, tools=[double], environment_factory=Counter)
        self.assertLessEqual(Counter.made, 2 * 8)

    def test_an_environment_that_writes_the_question(self):
        class Asks(Quiz):
            def reset(self, level, **_):
                return level

        def length(completion_ids, **_):
            return [len(ids) for ids in completion_ids]

        scripts = {"First": ANSWERS["First"], "Second": ANSWERS["First"]}
        for columns in ({"prompt": [{"role": "system", "content": "Rules. "}]}, {}):
            with self.subTest(columns):
                self.groups.clear()
                rows = [columns | {"level": level} for level in scripts]
                self.compare(scripts, [length], {"max_steps": 1}, rows, environment_factory=Asks)

    def test_several_environments(self):
        scripts = MOVES | {"Second": ANSWERS["First"]}
        rows = [row | {"environment": name} for row, name in zip(rows_for(scripts), ("counter", "quiz"))]
        self.compare(
            scripts,
            [],
            {"max_completion_length": 400, "max_steps": 1},
            rows,
            environment_factory={"counter": Counter, "quiz": Quiz},
        )

    def test_the_metrics_of_a_job_file(self):
        code = "def length(completion_ids, **_):\n    return [len(ids) for ids in completion_ids]\n"
        code += "class Tools:\n    def reset(self, **_): pass\n    def double(self, n: int):\n        'Doubles.\\n\\nArgs:\\n    n: It.'\n        return 1 // (n - 3)\n"
        (self.dir / "reward.py").write_text(code)
        own = runpy.run_path(self.dir / "reward.py")
        model = Model(
            self.tokenizer, {"First": [["4"], [TWO, TWO, "a"], [THREE, "b"], ["long" * 200]], "Second": [["same"]]}
        )
        rows, config = (
            [{"prompt": row["prompt"]} for row in rows_for(model.scripts)],
            {"max_completion_length": 400, "max_steps": 1},
        )
        ours = self.ours(
            model,
            None,
            rows,
            config,
            job=self.job,
            set=[f"env={self.dir / 'reward.py'}", "python.workers=1", "policy.history=keep"],
        )
        ours.train()
        theirs = self.theirs(model, own["length"], rows, config, environment_factory=own["Tools"])
        theirs.train()
        self.assert_same_training(ours, theirs, but=["entropy"])  # a mean over passes, whose rows differ

    def test_folds_change_no_reward(self):
        model = Forgetful(self.tokenizer, {"First": [[call("double", f'"n": {n}')] for n in (1, 2, 4, 8)]})
        args = rows_for(model.scripts), {"max_completion_length": 900, "gradient_accumulation_steps": 1, "max_steps": 1}
        context = Summarize(in_place=True, trigger=Turns(1), instruction="Take notes.", max_reply_tokens=50)
        ours = self.ours(model, [odd_days, short], *args, tools=[double], context=context)
        got = self.train(ours)
        self.assert_folded_in_place(self.rows())
        theirs = self.theirs(model, [odd_days, short], *args, tools=[double])
        self.assert_close(list(got), list(self.train(theirs)))
        for name in ("num_tokens", "completions/mean_length", "tools/call_frequency"):
            self.assertEqual(ours.state.log_history[0][name], theirs.state.log_history[0][name], name)
