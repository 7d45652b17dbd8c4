"""Calls the `reward_funcs` of a script with the arguments that TRL gives them."""

from __future__ import annotations

import asyncio
import collections
import copy
import itertools
import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

import torch

from ... import scoring
from ..._episodes import asked_by, from_sample
from ..._guest._shared_loop import outside_of_loop
from .episode import Episode
from .generation import Generation, Record, tools_of
from .internals import (
    Internals,
    apply_chat_template,
    is_async_callable,
    parse_response,
    prepare_multimodal_messages,
)
from .prompts import images_of

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase
    from trl import GRPOTrainer

RECORD = "focus_record"
"""The key beside a score that names its `Record`. Its value is a text, because a number would become a metric."""

# Makes new episodes for each reward function, because a function may change the episodes that it gets.
type Episodes = Callable[[], list[scoring.Episode]]


class Rollout(NamedTuple):
    """What the job knows of a rollout."""

    prompt_ids: list[int]
    ids: list[int]
    replies: list[dict[str, Any]]
    messages: list[dict[str, Any]]
    episode: Episode | None  # None if the script has neither tools nor an environment.
    # The rollout as the job sends it to Python. It is set only if a reward function takes a `scoring.Episode`.
    sample: Any = None


async def score(generation: Generation, place: int, rollouts: list[Rollout]) -> list[dict[str, Any]]:
    """Calls the reward functions for the rollouts of one dataset row.

    The result for each rollout has the weighted sum, and the value from each function.
    """
    trainer = generation.trainer
    prompts = [_prompt(generation, place, one.episode) for one in rollouts]
    tools = tools_of(trainer, generation.source(place))
    completions = [_completion(trainer, prompt, one, tools) for prompt, one in zip(prompts, rollouts)]
    extra: dict[str, list[Any]] = collections.defaultdict(list)
    row = generation.rows[place]
    given: dict[str, Any] = {
        name: [copy.deepcopy(value) for _ in rollouts]
        for name, value in row.items()
        if name not in ("prompt", "completion")
    }
    given |= {
        "prompts": prompts,
        "completions": completions,
        "completion_ids": [one.ids for one in rollouts],
        "trainer_state": trainer.state,
    }
    given["log_extra"] = lambda column, values: extra[column].extend(values)
    given["log_metric"] = lambda name, value: generation.logged[name].append(float(value))
    if trainer.environment_factories:
        given["environments"] = [one.episode.environment for one in rollouts if one.episode]

    def episodes() -> list[scoring.Episode]:
        return [
            from_sample(
                one.sample | copy.deepcopy({"row": row, "truth": one.sample["truth"]}),
                one.episode.environment if one.episode else None,
            )
            for one in rollouts
        ]

    results = []
    for i, rewards in enumerate(zip(*await _call_each(trainer, given, episodes))):
        episode = rollouts[i].episode or Episode()
        columns = {column: values[i] for column, values in extra.items() if i < len(values)}
        results.append(_result(trainer, rewards) | {RECORD: str(len(generation.records[place]))})
        generation.records[place].append(
            Record(prompts[i], completions[i], list(rewards), columns, sum(map(len, episode.results)), episode.failures)
        )
    return results


def _result(trainer: GRPOTrainer, rewards: tuple[float, ...]) -> dict[str, Any]:
    terms = [
        term
        for term in zip(trainer.reward_func_names, trainer.reward_weights.tolist(), rewards)
        if not math.isnan(term[2])
    ]
    total = sum(weight * reward for _, weight, reward in terms) if terms else None
    return {name: reward for name, _, reward in terms} | {"score": total}


async def _call_each(trainer: GRPOTrainer, given: dict[str, Any], episodes: Episodes) -> list[list[float]]:
    """Calls each reward function and returns its rewards. The async functions run last, and concurrently."""
    returned = {}
    waiting = {}
    for i, function in enumerate(trainer.reward_funcs):
        if isinstance(function, torch.nn.Module):
            returned[i] = _ask_model(trainer, function, trainer.reward_processing_classes[i], given)
        elif is_async_callable(function):
            waiting[i] = function
        else:
            with outside_of_loop():
                returned[i] = _call(function, given, episodes)
    if waiting:
        calls = [_call(function, given, episodes) for function in waiting.values()]
        returned.update(zip(waiting, await asyncio.gather(*calls)))
    return [_numbers(name, returned[i], len(given["prompts"])) for i, name in enumerate(trainer.reward_func_names)]


def _call(function: Callable[..., Any], given: Mapping[str, object], episodes: Episodes) -> Any:
    """Returns the rewards of a function, or an awaitable of them."""
    asked = asked_by(function)
    if not asked:
        return function(**given)
    if asked == "group":
        return function(episodes())
    results = [function(episode) for episode in episodes()]
    return asyncio.gather(*results) if is_async_callable(function) else results


def _numbers(name: str, returned: Iterable[Any], count: int) -> list[float]:
    # A reward that was written for a job can return a dict, with its number under `score` or `reward`.
    scores = [
        value.get("score", value.get("reward", value)) if isinstance(value, dict) else value for value in returned
    ]
    # The text can be a judge's verdict. It can also be the model's reply, which would then choose its own reward.
    if texts := [value for value in scores if isinstance(value, (str, bytes, bytearray))]:
        advice = "a text is never a score. If the model cannot choose it, return float(text)"
        raise TypeError(f"the reward function {name} returned the text {texts[0]!r:.120}; {advice}")
    numbers = [math.nan if value is None else float(value) for value in scores]
    if len(numbers) != count or any(map(math.isinf, numbers)):
        raise ValueError(
            f"the reward function {name} got {count} completions and returned {numbers}: return a finite number or None for each"
        )
    return numbers


def _ask_model(
    trainer: GRPOTrainer, model: torch.nn.Module, tokenizer: PreTrainedTokenizerBase, given: dict[str, Any]
) -> Any:
    wholes = [prompt + completion for prompt, completion in zip(given["prompts"], given["completions"])]
    texts = [
        whole
        if isinstance(whole, str)
        else apply_chat_template({"messages": whole}, tokenizer, **trainer.chat_template_kwargs)["text"]
        for whole in wholes
    ]
    batch = tokenizer(text=texts, add_special_tokens=False, padding=True, padding_side="right", return_tensors="pt")
    with torch.inference_mode():
        return model(**batch.to(trainer.accelerator.device)).logits[:, 0].tolist()


def _prompt(generation: Generation, place: int, episode: Episode | None) -> Any:
    prompt = copy.deepcopy(episode.prompt if episode else generation.prompt(place))
    images = images_of(generation.rows[place])
    return prepare_multimodal_messages(prompt, images=images) if images else prompt


def parses_replies(tokenizer: PreTrainedTokenizerBase) -> bool:
    """Says whether TRL takes reasoning and calls out of the content of a reply."""
    return any(getattr(tokenizer, name, None) is not None for name in ("response_template", "response_schema"))


def _completion(trainer: GRPOTrainer, prompt: object, rollout: Rollout, tools: list[Callable[..., object]]) -> Any:
    """Returns the text or the messages after the prompt, as TRL passes them to a reward.

    The messages end with a reply, because TRL drops a tool result that the model has not read.
    """
    if isinstance(prompt, str):
        return Internals(trainer).tokenizer.decode(rollout.ids, skip_special_tokens=True)
    replies = collections.deque(_parsed_replies(Internals(trainer).tokenizer, rollout, tools))
    if len(replies) == 1:
        return list(replies)
    results = collections.deque(rollout.episode.results if rollout.episode else ())
    messages = []
    for role, group in itertools.groupby(rollout.messages, lambda message: message["role"]):
        if not replies:
            break
        shown = list(group)
        if role == "assistant":
            messages += [replies.popleft() for _ in shown]
        elif results and _have_run(shown, results[0], tools):
            own = results.popleft()
            messages += [*map(dict, own), *shown[len(own) :]]  # a limit of the job may have refused the last calls
        else:
            messages += shown
    return messages


def _have_run(
    shown: list[dict[str, object]], results: list[dict[str, object]], tools: list[Callable[..., object]]
) -> bool:
    """Says whether the messages after a reply are results of the script's own tools.

    If a reply calls a tool of a context manager, none of the reply's calls reaches the script.
    """
    known = {tool.__name__ for tool in tools} | {result["name"] for result in results}
    return all(message.get("name") in known for message in shown)


def _parsed_replies(
    tokenizer: PreTrainedTokenizerBase, rollout: Rollout, tools: list[Callable[..., object]]
) -> Iterator[dict[str, Any]]:
    end = 0
    for reply in rollout.replies:
        ids = reply.get("ids") or []
        if not parses_replies(tokenizer):
            yield {"role": "assistant", "content": tokenizer.decode(ids, skip_special_tokens=True)}
            continue
        # The parser needs what precedes the reply, because the chat template may have opened the reasoning there.
        start = next((at for at in range(end, len(rollout.ids)) if rollout.ids[at : at + len(ids)] == ids), 0)
        end = start + len(ids)
        yield parse_response(tokenizer, ids, prefix=rollout.prompt_ids + rollout.ids[:start], tools=tools)
