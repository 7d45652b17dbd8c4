"""Scores samples with one reward function, and warns of what focus had to guess about it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..adapters.rewards.base import ByPosition, Convention
from ..boundary.cells import needs_conversion
from ..boundary.columns import with_images
from ..boundary.declarations import Guesses, bound_keywords
from ..boundary.results import NoScore, as_json, as_list, as_number, describe, split_agents, split_result, text_of
from ..boundary.reward_texts import MESSAGES, Named
from ..boundary.signatures import is_async
from ..runtime.blame import JobError
from ..runtime.calls import Call, Unsupported
from .arguments import Arguments
from .forms import OPPOSITE, WORDS, Form, hinted_form
from .keys import Keys
from .logs import Logs
from .parts import input_of, what_it_gets
from .trainer_state import reads_state, unknown_state
from .truths import Truths

if TYPE_CHECKING:
    from ..runtime.messages import FormAnswer, LoadedReward, Sample, Score

    class TrialSample(Sample):
        """A sample that is scored with its completion in the given form."""

        form: str


# The values of these parameters are texts in one form, and messages in the other.
FORMED_NAMES = {"completion", "completions", "prompt", "prompts", "state", "states"}


class Reward:
    """A reward function that is called in the way of its convention."""

    def __init__(self, name: str, convention_name: str, convention: Convention, form: Form) -> None:
        self.name = name
        self.convention_name = convention_name
        self.convention = convention
        self.code = convention.code
        self.names = convention.names
        self.form = form
        self.guesses = Guesses()
        self.bound = bound_keywords(self.code.function)
        self.keys = Keys(convention)
        self.truths = Truths(convention, self.bound)
        self.arguments = Arguments(convention, form, self.keys, self.truths)
        self.check_constant_form()

    def about(self) -> LoadedReward:
        """Returns the answer to the frame `load`."""
        code, convention = self.code, self.convention
        parts = self.arguments.parts
        otherwise_filled = (convention.reply, *convention.truth_parameters(), *code.options)
        takes_all = code.signature.keywords or {"row", "state", "states"} & set(self.names)
        return {
            "convention": self.convention_name,
            "name": self.name,
            "batch": convention.is_batch,
            "sessions": "environments" in self.names,
            "ids": self.keys.reads_ids,
            "reads_agents": self.keys.reads_agents,
            "reads_pictures": "pictures" in self.names and "pictures" not in otherwise_filled,
            "reads_row": bool(takes_all) or convention.passes_row,
            "columns": self.arguments.columns,
            "rendered": convention.needs_rendered,
            "parts": parts,
            "input": input_of(convention, parts),
            "gets": what_it_gets(convention, parts),
            "open_form": convention.has_forms and self.form.is_open(),
            **self.guesses.news(),
            "unknown_state": unknown_state(code),
            "trainer": convention.is_batch and reads_state(code) and "trainer_state" not in code.options,
            "answer": self.truths.answer,
            "reply": convention.reply,
            "names": self.names,
            "truths": self.truths.needed,
            "parameters": str(code.signature),
            "async": is_async(code.function),
        }

    async def score(self, call: Call, samples: list[Sample], environments: list[object], step: int) -> list[Score]:
        """Calls the function once, and returns a score for each sample. step is the trainer's step."""
        function, is_batch = self.code.function, self.convention.is_batch
        if not is_batch and len(samples) != 1:
            raise Unsupported(f"{self.name} takes one sample for each call, not {len(samples)}")
        for sample in samples:
            self.open_columns(sample)
            self.check_form(sample)
            self.check_keys(sample)
        logs = Logs(len(samples))
        args, kwargs = self.arguments_for(samples, environments, logs, step)
        result = await call.run(function, *args, **kwargs)
        is_openrlhf = self.convention_name == "openrlhf"
        results = as_list(function, result, len(samples), is_openrlhf=is_openrlhf) if is_batch else [result]
        if is_batch and isinstance(result, dict):
            logs.add_returned(result.get("extra_logs"))
        key = self.convention.score_key()
        return [
            result_of(function, value, key, extra, sample)
            for value, extra, sample in zip(results, logs.extras, samples)
        ]

    def arguments_for(
        self, samples: list[Sample], environments: list[object], logs: Logs, step: int
    ) -> tuple[tuple[object, ...], Named]:
        """Returns the positional and the named arguments of one call."""
        if isinstance(self.convention, ByPosition):
            return self.arguments.by_position(self.convention, samples)
        kwargs = self.accepted(self.arguments.by_name(samples, environments, logs, step), samples[0])
        self.arguments.keep_defaults(self.name, kwargs, samples)
        self.arguments.type_cells(self.name, kwargs, samples[0])
        return (), kwargs

    def check_cells(self, row: Sample) -> bool:
        """Refuses a row of a CSV file whose cells do not fit their hints. It returns False if no hint can refuse one."""
        if not needs_conversion(self.arguments.hints):
            return False
        self.arguments_for([{**row, "prompt": [], "completion": [], "ids": [], "prompt_ids": []}], [], Logs(1), 0)
        return True

    async def try_form(self, call: Call, samples: list[Sample], which: str, step: int) -> FormAnswer:
        """Scores samples again, in the "same" or the "other" form. It calls nothing if the form is settled."""
        given = self.convention.form_for(samples[0])
        if not self.convention.has_forms or not self.form.is_open():
            return {}
        form = OPPOSITE[given] if which == "other" else given
        if form != given:
            trials: list[TrialSample] = [{**sample, "form": form} for sample in samples]
            samples = list(trials)
        calls = [samples] if self.convention.is_batch else [[sample] for sample in samples]
        scores = [score for some in calls for score in await self.score(call, some, [], step)]
        return {"scores": scores, "form": WORDS[form], "declaration": self.form.advice(form)}

    def accepted(self, offered: Named, sample: Sample) -> Named:
        """Returns the offered values that the function takes.

        A keyword that functools.partial has bound keeps its value.
        """
        for name in self.bound.difference(self.code.options):
            if name in offered and name in sample["row"]:
                self.warn(
                    f"does not get the column {name}, because functools.partial has bound that keyword. "
                    f"For the column, remove the keyword. For one value in all tasks, set reward.args.{name}"
                )
            offered.pop(name, None)
        return self.code.signature.accepted(offered)

    def open_columns(self, sample: Sample) -> None:
        """Puts images in place of the pictures in the columns that the function or a helper names, and in the ground truth."""
        if not sample.get("row_pictures"):
            return
        row, texts = sample["row"], sample["row_pictures"] == "shown"
        in_helpers = self.keys.in_code if self.keys.are_read else set()
        for name in (self.keys.in_file | in_helpers) & row.keys():
            row[name] = with_images(name, row[name], texts=texts)
        if self.truths.parameters or self.truths.needed:
            sample["truth"] = with_images("of the truth", sample["truth"], texts=False)

    def warn(self, text: str) -> None:
        """Adds a warning that begins with the name of the reward. An empty text adds none."""
        self.guesses.add(text and f"{self.name} {text}")

    def check_constant_form(self) -> None:
        """Checks at the start the form of a function with plain parameters, because no task changes that form."""
        convention = self.convention
        if convention.has_forms:
            if convention.constant_form:
                self.check_given(convention.constant_form)
        elif (reply := convention.reply) and hinted_form(self.code.function, reply) == MESSAGES:
            raise JobError(
                f"{self.name} would get a text in `{reply}`, against its type hint. "
                f"Write `completion: list[dict]` for messages, or `{reply}: str`"
            )

    def check_given(self, given: str) -> None:
        """Refuses a form that the function may not be able to read."""
        if mistake := self.form.mistake(given):
            raise JobError(f"{self.name} {mistake}")

    def check_form(self, sample: Sample) -> None:
        """Checks the form in which the function gets this sample."""
        convention = self.convention
        if not convention.has_forms or FORMED_NAMES.isdisjoint([*self.names, *self.keys.in_code]):
            return
        self.check_given(convention.form_for(sample))
        self.warn(convention.form_warning(sample))

    def check_keys(self, sample: Sample) -> None:
        """Warns of the parts of a program's rollout that the function gets only because its code names them."""
        if not self.keys.are_read or self.convention.passes_metadata:
            return
        for name, is_passed in (("output", self.keys.reads_output), ("agents", self.keys.reads_agents)):
            if is_passed and name in sample and name not in (*self.names, *sample["row"]):
                self.warn(f"gets `{name}` only because its code has that word. Give it a parameter `{name}`")


def result_of(function: object, value: object, key: object, logged: Named, sample: Sample) -> Score:
    """Turns what a function has returned for one sample into a score for focus. key names the score in a dict."""
    try:
        # Only a program has agents. For other players, that key explains the score like any other.
        value, agents = split_agents(function, value) if "agents" in sample else (value, {})
        score, extra = split_result(function, value, key)
        answer: Score = {"score": as_number(function, score), **agents}
    except NoScore as error:
        return {"err": describe(error)}
    extra = {**logged, **extra}
    return {**answer, "extra": {text_of(k): as_json(v) for k, v in extra.items()}} if extra else answer
