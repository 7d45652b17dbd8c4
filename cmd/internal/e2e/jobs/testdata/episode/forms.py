"""A reward in each form, which writes down what it is given."""

import json
from pathlib import Path


def record(*given):
    with (Path(__file__).parent / "given.jsonl").open("a") as file:
        print(json.dumps(given), file=file)
    return 0.0


def plain(response, prompt, first_turn):
    return record("plain", response, prompt, first_turn)


def verl(data_source, solution_str, ground_truth, extra_info):
    return record("verl", solution_str, extra_info)


def trl(prompts, completions: list[list[dict]], completion_ids, **columns):
    return [record("trl", *one) for one in zip(prompts, completions, completion_ids, strict=True)]


def verifiers(prompt, completion: list[dict], state):
    return record("verifiers", prompt, completion, state["completion"])


async def slime(args, sample):
    return record("slime", sample.prompt, sample.response, sample.tokens, sample.response_length)


def areal(prompt, completions, prompt_ids, completion_ids):
    return record("areal", prompt, completions, prompt_ids, completion_ids)


def openrlhf(queries, prompts, labels):
    return [record("openrlhf", *one) for one in zip(queries, prompts, strict=True)]


def easyr1(reward_inputs):
    return [{"overall": record("easyr1", one)} for one in reward_inputs]


def verl_batch(solution_strs, ground_truths):
    return [record("verl_batch", one) for one in solution_strs]


def rllm(task_info, action):
    return record("rllm", action)


def nemo(ground_truth, response):
    return record("nemo", response)


class ORM:
    pass


class Swift(ORM):
    def __call__(self, completions, messages, response_token_ids, **columns):
        return [record("swift", *one) for one in zip(completions, messages, response_token_ids, strict=True)]
