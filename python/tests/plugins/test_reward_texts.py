"""verl's and TRL's own loops play scripted replies. A reward gets the same from them as from focus."""

import asyncio
import json
import runpy
from types import SimpleNamespace

import numpy
import scripted
import torch
from datasets import Dataset
from focus_rollouts import Job, info
from plugged import MODEL, PluginTest, without
from test_verl_plugin import CONFIG
from transformers import AutoModelForCausalLM
from transformers.utils import get_json_schema
from trl import GRPOConfig, GRPOTrainer, chat_template_utils

with without(
    "ray", "transfer_queue", "hydra", "codetiming", "cachetools", "uvicorn", "fastapi", "torchdata", "aiohttp"
):
    from omegaconf import OmegaConf
    from verl import DataProto
    from verl.experimental.agent_loop.tool_agent_loop import ToolAgentLoop
    from verl.experimental.reward_loop.reward_manager.naive import NaiveRewardManager
    from verl.tools.function_tool import FunctionTool
    from verl.tools.schemas import OpenAIFunctionToolSchema
    from verl.workers.rollout.replica import TokenOutput

CODE = '''
class Tools:
    def reset(self, **row):
        pass

    def double(self, n: int) -> str:
        """Doubles a number.

        Args:
            n: The number.
        """
        return f"It is {2 * n}."

def for_verl(data_source, solution_str, ground_truth, extra_info):
    return {"score": 1, "got": [solution_str, extra_info["num_turns"]]}

def for_trl(completions, completion_ids, log_extra, **more):
    log_extra("got", [list(pair) for pair in zip(completions, completion_ids)])
    return [1] * len(completions)
'''


def call(n):
    return f'<tool_call>\n{{"name": "double", "arguments": {{"n": {n}}}}}\n</tool_call>'


def think(text):
    return f"<think>\n{text}\n</think>\n\n"


WITH_REASONING = {
    "No call": [think("Easy.") + "4"],
    "Three turns": [
        think("First\nthis.") + call(1),
        think("Zwölf?") + "Once more.\n" + call(2),
        think("Done.") + "It is 4.",
    ],
    "Two calls": [think("Both.") + call(1) + "\n" + call(2), think("Done.") + "2 and 4"],
    "Other blanks": ["<think>Tight.</think>" + call(1).replace(": ", ":"), "<think> Wide. \n\n</think>\n 2 \n"],
    "Empty reasoning": [think("") + call(1), think("") + "2"],
}
WITHOUT_REASONING = {"Plain": ["4"], "Plain calls": ["Let me see.\n" + call(1), call(2), "4"]}


def task(prompt):
    return {"prompt": [{"role": "user", "content": prompt}]}


def without_ids(messages):
    """focus links each result to its call, and TRL does not."""
    for message in messages:
        message.pop("tool_call_id", None)
        for one in message.get("tool_calls", ()):
            del one["id"]
    return messages


class RewardTextsTest(PluginTest):
    maxDiff = None
    limit = 1000  # tokens of a completion
    turns = 16

    def setUp(self):
        super().setUp()
        (self.dir / "both.py").write_text(CODE)
        self.code = SimpleNamespace(**runpy.run_path(self.dir / "both.py"))

    def from_focus(self, model, history, tools, **agent):
        """Returns what each reward has got, for each prompt."""
        model.tokenizer.save_pretrained(self.dir / "tokenizer")
        with model.served() as url:
            self.job.write_text(
                json.dumps(
                    {
                        "policy": {
                            "kind": "vllm",
                            "url": url,
                            "tokenizer": str(self.dir / "tokenizer"),
                            "history": history,
                        },
                        "agent": {"max_rollout_tokens": self.limit} | agent,
                        "reward": [{"path": "both.py", "name": name} for name in ("for_verl", "for_trl")],
                        "search": {"size": 2},
                        "python": {"workers": 1},
                    }
                    | ({"env": {"path": "both.py", "name": "Tools"}} if tools else {})
                )
            )
            with Job(self.job, out=self.dir / history) as job:
                return [
                    [part["extra"]["got"] for part in info(group[-1])["rewards"]]
                    for group in job.play([task(prompt) for prompt in model.scripts])
                ]

    async def from_verl(self, model, prompt, model_type):
        async def generate(prompt_ids, **_):
            return TokenOutput(token_ids=model.reply(prompt_ids))

        multi_turn = {"max_parallel_calls": 2, "max_assistant_turns": self.turns}
        rollout = {"prompt_length": 2000, "response_length": self.limit, "multi_turn": multi_turn}
        config = OmegaConf.merge(
            OmegaConf.load(CONFIG / "_generated_ppo_trainer.yaml"), {"actor_rollout_ref": {"rollout": rollout}}
        )
        double = self.code.Tools().double
        tools = SimpleNamespace(
            tools=[FunctionTool("double", double, OpenAIFunctionToolSchema(**get_json_schema(double)))]
        )
        loop = ToolAgentLoop(
            SimpleNamespace(config=config),
            SimpleNamespace(generate=generate),
            model.tokenizer,
            None,
            None,
            SimpleNamespace(config=config.data),
            model_type,
            tools=tools,
        )
        out = await loop.run({}, raw_prompt=task(prompt)["prompt"])
        ids = torch.tensor([out.response_ids])
        columns = {"data_source": "", "reward_model": {"ground_truth": ""}, "__num_turns__": out.num_turns}
        data = DataProto.from_dict(
            {"responses": ids, "attention_mask": torch.ones_like(ids)},
            {name: numpy.array([value]) for name, value in columns.items()},
        )
        scored = await NaiveRewardManager(config, model.tokenizer, self.code.for_verl).run_single(data)
        return scored["reward_extra_info"]["got"]

    def from_trl(self, model, tools):
        args = GRPOConfig(
            str(self.dir),
            use_cpu=True,
            bf16=False,
            report_to="none",
            num_generations=2,
            per_device_train_batch_size=2,
            max_completion_length=self.limit,
        )
        trainer = GRPOTrainer(
            AutoModelForCausalLM.from_pretrained(MODEL, max_position_embeddings=4096),
            self.code.for_trl,
            args=args,
            train_dataset=Dataset.from_list([task("")]),
            processing_class=model.tokenizer,
            environment_factory=self.code.Tools if tools else None,
        )
        got = []
        trainer._generate_single_turn = lambda prompts, *_, **__: (
            [model.reply(ids)[: self.limit] for ids in prompts],
            None,
            None,
        )
        trainer._log_completion_extra = lambda _, values: got.append(values[0])
        trainer.model.train()
        for prompt in model.scripts:
            trainer._generate_and_score_completions([task(prompt), task(prompt)])
        return got

    def compare(self, template, model_type, scripts, tools=True):
        model = scripted.Model(scripted.tokenizer_with(template), scripts)
        ours = {history: self.from_focus(model, history, tools) for history in ("fork", "keep")}
        verl = [asyncio.run(self.from_verl(model, prompt, model_type)) for prompt in scripts]
        trl = self.from_trl(model, tools)
        for history, played in ours.items():
            for prompt, (text, (messages, ids)), verls, trls in zip(scripts, played, verl, trl, strict=True):
                with self.subTest("verl", history=history, prompt=prompt):
                    self.assertEqual(text, verls)
                with self.subTest("TRL", history=history, prompt=prompt):
                    # focus trims both ends.
                    self.assertEqual(without_ids(messages), [m | {"content": m["content"].rstrip()} for m in trls[0]])
                    self.assertEqual(model.tokenizer.decode(ids), model.tokenizer.decode(trls[1]))

    def test_qwen3(self):
        self.compare(chat_template_utils.qwen3_chat_template, "qwen3", WITH_REASONING | WITHOUT_REASONING)

    def test_a_prompt_that_opens_the_reasoning(self):
        scripts = {
            prompt: [reply.removeprefix("<think>").removeprefix("\n") for reply in replies]
            for prompt, replies in WITH_REASONING.items()
        }
        self.compare(chat_template_utils.qwen3_thinking_2507_chat_template, "qwen3", scripts)

    def test_qwen2_5(self):
        self.compare(chat_template_utils.qwen2_5_chat_template, "qwen2", WITHOUT_REASONING)

    def test_a_cut_answer(self):
        self.limit = 20
        scripts = {"Long": [think("So.") + "long" * 9]}
        self.compare(chat_template_utils.qwen3_chat_template, "qwen3", scripts)

    def test_verl_counts_no_turn_after_the_last_reply(self):
        self.turns = 2
        scripts = {"No turn left": [call(1), call(2)], "Malformed": [call("{")]}
        model = scripted.Model(scripted.tokenizer_with(chat_template_utils.qwen2_5_chat_template), scripts)
        played = self.from_focus(model, "keep", True, max_steps=self.turns, final_answer=False, max_parse_failures=1)
        for prompt, (ours, _) in zip(scripts, played, strict=True):
            with self.subTest(prompt):
                self.assertEqual(ours, asyncio.run(self.from_verl(model, prompt, "qwen2")))

    def test_without_tools(self):
        self.compare(
            chat_template_utils.qwen3_chat_template, "qwen3", {"No call": WITH_REASONING["No call"]}, tools=False
        )
