"""Calls reward functions in the way that their trainer calls them."""

import ast
import importlib
import json
import re
import types
from typing import Any

from .calls import Unsupported
from .columns import with_images
from .files import Signature, import_module, locate, read_tree, short
from .results import NoScore, as_json, as_list, as_number, describe, split_agents, split_result, text_of
from .trainers import slime_sample, trainer_state, verl_extra_info

# Parameters that get the last message of the model, without its reasoning; everything after the prompt, as in verl;
# and the correct answer, if the row has no column of that name.
ANSWER_NAMES = """response reply completion output text prediction pred result candidate generation generated_text
    generated_answer model_response model_answer response_str response_text output_text""".split()
TEXT_NAMES = "predict predict_str completion_str model_output llm_solution llm_output".split()
TRUTH_NAMES = """answer ground_truth solution label target gold reference expected truth gt ref y_true test_cases answer_key
    gold_answer reference_answer ref_answer expected_answer target_answer correct_answer true_answer gt_answer oracle_answer
    standard_answer ground_truth_answer gold_label expected_output expected_response reference_text reference_solution""".split()
STAND_INS = {"data_source", "extra_info", "info", "task"}  # verl or verifiers pass them also if the row has none
CONVENTIONS = "plain trl verl verl-batch verifiers slime areal openrlhf rllm nemo-rl".split()
# The first of these groups of parameters that a function has tells its convention; else the first two parameters do.
KNOWN = {"solution_strs ground_truths": "verl-batch", "solution_str": "verl", "prompt completions": "areal", "queries labels": "openrlhf"}
KNOWN.update(completions="trl", environments="trl")
BATCH_NAMES = {"completion_ids", "answers", "infos", "states", "tasks"}  # unless another parameter gets one reply
COLUMN_NAMES = {"completion", "output", "text", "result"}  # they get the reply only if no other parameter does
FIRST_TWO = {"args sample": "slime", "args samples": "slime", "task_info action": "rllm", "ground_truth response": "nemo-rl"}


def convention_of(signature, source):
    """Returns the convention that the parameters of a function belong to, or None."""
    names, first = set(signature.names), " ".join(signature.names[:2])
    found = [convention for group, convention in KNOWN.items() if names.issuperset(group.split())]
    if found or first in FIRST_TWO:
        return found[0] if found else FIRST_TWO[first]
    replies = replies_of(signature)
    if names & BATCH_NAMES and (not replies or signature.names[0] in {"prompts", "completion_ids", "states"}):
        return "trl"
    if replies == signature.names[:1] and replies not in ([], ["completion"]):
        return "plain"
    if "state" in names or ("completion" in names and (signature.keywords or reads_messages(source))):
        return "verifiers"
    return "plain" if len(replies) == 1 or replies[1:] == ["output"] else None


def replies_of(signature):
    """Returns the parameters that can be meant for the reply."""
    known = [name for name in signature.names if name in ANSWER_NAMES + TEXT_NAMES]
    return [name for name in known if name not in COLUMN_NAMES] or known


def reads_messages(source):
    """Says whether a function reads messages, so that it must get no plain text. What a judge answers is none."""
    return re.search(r"(?<!\['message'\])(\[|get\()'(content|role|tool_calls)'", source) is not None


def uses(source, parameter):
    """Says whether a function may read a parameter."""
    return not source or any(isinstance(node, ast.Name) and node.id == parameter for node in ast.walk(ast.parse(source)))


class Reward:
    """A reward function and the way to call it."""

    def __init__(self, function, name, convention, signature, source, options):
        self.function, self.name, self.convention, self.signature = function, name, convention, signature
        self.options, self.reads_messages = options, reads_messages(source)
        self.batch = convention in ("trl", "verl-batch", "openrlhf") or signature.names[:2] == ["args", "samples"]
        self.ids = convention == "slime" or "_ids" in f"{signature}{source}"  # it reads token ids
        # A function with **kwargs gets the output of a program only if it names it: it may pass them on to another one.
        self.takes_output = "output" in signature.names or "'output'" in source
        self.reads_agents = "agents" in signature.names or re.search(r"(\[|get\()'agents'", source) is not None
        needed = signature.missing(options)
        self.truths = [name for name in signature.names if name in TRUTH_NAMES and "verl" not in convention]
        self.reply = None
        if convention == "plain" and (replies_of(signature) or "agents" not in signature.names):
            known = replies_of(signature)
            self.reply = (known or signature.names or [None])[0]
            if not known:  # the job named the convention, so the order counts
                self.truths = signature.names[1:2]
        self.reads_pictures = "pictures" in signature.names and "pictures" not in (self.reply, *self.truths, *options)
        self.named = {*signature.names, *re.findall(r"'(\w+)'", source)}  # the columns that it may read by name
        self.reads_row = bool(signature.keywords or {"row", "state", "states"} & set(signature.names)) or convention in ("slime", "rllm")
        self.only_columns = set()  # without a column of its name, such a parameter keeps its default
        if convention == "trl":
            self.only_columns = STAND_INS - set(needed) | signature.preset & set(self.truths)
        elif convention == "plain":
            self.only_columns = signature.preset & {*STAND_INS, *self.truths[1:]} - {self.reply}
        self.truths = [name for name in self.truths if name not in self.only_columns]
        self.answer = self.truths[0] if len(self.truths) == 1 and self.truths != ["test_cases"] else ""  # the parameter for the truth
        self.needed_truths = [name for name in self.truths if name in needed]
        for name in ("ground_truth", "ground_truths", "labels", "answers"):  # a reward for the format has them, but reads none
            if name in signature.names and name not in (*self.truths, *options) and uses(source, name):
                self.needed_truths += [name] * ("verl" in convention or self.batch and name in needed)
        if convention == "slime" and re.search(r"\bsample\.label\b", source):
            self.needed_truths.append("sample.label")
        self.reads_trainer = self.batch and "trainer_state" in f"{signature}{source}" and "trainer_state" not in options
        self.columns = ()
        if convention not in ("slime", "rllm", "nemo-rl"):
            nothing = {"prompt": [], "completion": [], "text": "", "row": {}, "truth": None, "ids": [], "prompt_ids": []}
            offered = self.offered([nothing], [], [{}])
            self.columns = [name for name in needed if name not in offered]

    async def score(self, call, samples, environments):
        if not self.batch and len(samples) != 1:
            raise Unsupported(f"{self.name} takes one sample for each call, not {len(samples)}")
        for sample in samples:
            self.open_columns(sample)
        notes = [{} for _ in samples]
        args, kwargs = self.arguments(samples, environments, notes)
        result = await call.run(self.function, *args, **kwargs)
        results = as_list(self.function, result, len(samples)) if self.batch else [result]
        return [self.result(value, note, sample) for value, note, sample in zip(results, notes, samples)]

    def open_columns(self, sample: dict[str, Any]) -> None:
        """Puts images in place of the pictures in the columns that the function names, and in the truth."""
        if not sample.get("row_pictures"):
            return
        row, texts = sample["row"], sample["row_pictures"] == "shown"
        for name in self.named & row.keys():
            row[name] = with_images(name, row[name], texts=texts)
        if self.truths or self.needed_truths:
            sample["truth"] = with_images("of the truth", sample["truth"], texts=False)

    def result(self, value, note, sample):
        try:
            # Only a program has agents. For other players, that key explains the score like any other.
            value, agents = split_agents(self.function, value) if "agents" in sample else (value, {})
            score, extra = split_result(self.function, value, self.options.get("reward_key"))
            answer = {"score": as_number(self.function, score), **agents}
        except NoScore as error:
            return {"err": describe(error)}
        extra = {**note, **extra}
        return {**answer, "extra": {text_of(k): as_json(v) for k, v in extra.items()}} if extra else answer

    def arguments(self, samples, environments, notes):
        """Returns the positional and the named arguments of one call."""
        first = samples[0]
        if self.convention == "slime":
            found = [slime_sample(i, s, *rendered(s)) for i, s in enumerate(samples)]
            for one, sample in zip(found, samples):
                if isinstance(one.metadata, dict):
                    one.metadata = {**self.output_of(sample), **self.agents_of(sample), **one.metadata}
            return (types.SimpleNamespace(**self.options), found if self.batch else found[0]), self.slime_pictures(samples)
        if self.convention in ("rllm", "nemo-rl"):
            named = self.output_of(first) if "output" in self.signature.names[2:] else {}
            named.update(self.agents_of(first) if "agents" in self.signature.names[2:] else {})
            named.update(pictures_of(first))
            return (first["row" if self.convention == "rllm" else "truth"], first["text"]), named
        offered = {**self.offered(samples, environments, notes), **self.options}
        if self.batch:
            offered["trainer_state"] = trainer_state(offered["trainer_state"])
        return (), self.signature.accepted(offered)

    def slime_pictures(self, samples: list[dict[str, object]]) -> dict[str, object]:
        if self.batch and pictures_of(samples[0]):
            return {"pictures": [sample["pictures"] for sample in samples]}
        return pictures_of(samples[0])

    def output_of(self, sample: dict[str, object]) -> dict[str, object]:
        """Returns the output of an agent program by its name, if there is one and the function asks for it."""
        return {"output": sample["output"]} if self.takes_output and "output" in sample else {}

    def agents_of(self, sample: dict[str, object]) -> dict[str, object]:
        """Returns the messages of each agent of a program under `agents`, if the function asks for them and no column has that name."""
        agents, row = sample.get("agents"), sample["row"]
        if not self.reads_agents or not isinstance(agents, dict) or isinstance(row, dict) and "agents" in row:
            return {}
        return {"agents": {name: [as_openai(message) for message in messages] for name, messages in agents.items()}}

    def offered(self, samples, environments, notes):
        """Returns what the function can ask for, by name."""
        values = self.batch_values(samples, environments, notes) if self.batch else self.values(samples[0])
        absent = self.only_columns.difference(*(sample["row"] for sample in samples))
        return {name: value for name, value in values.items() if name not in absent}

    def values(self, sample):
        """Returns what a function for one sample can ask for, by name."""
        row, text, truth = sample["row"], sample["text"], sample["truth"]
        if "verl" in self.convention:  # a column such as `score` must not replace the default of a parameter
            row = {name: row[name] for name in ("data_source", "extra_info", *self.columns) if name in row}
        info = row.get("info") or {}
        named = self.answer and sample.get("truth_column", self.answer) not in self.signature.names  # the job chose what self.answer gets
        values = {
            **dict.fromkeys(self.columns),  # other rows have them
            **dict.fromkeys(["answer", "solution", "label", *self.truths], truth),
            "data_source": None,
            "row": row,
            "first_turn": sample.get("first_turn", 0),
            **pictures_of(sample),
            **row,
            "prompt": sample["prompt"],
            "completion": messages_of(sample),
            "info": json.loads(info) if isinstance(info, str) and self.convention == "verifiers" else info,
            "task": row.get("task", "default"),
            "extra_info": verl_extra_info(sample) if "verl" in self.convention else row.get("extra_info") or {},
            "solution_str": text,
            "ground_truth": truth if named and self.answer == "ground_truth" else row.get("ground_truth", truth),
        }
        if self.ids:
            values.update(prompt_ids=sample["prompt_ids"], completion_ids=sample["ids"])
        if self.convention in ("areal", "openrlhf"):
            prompt, reply = rendered(sample)
            values.update(prompt=prompt, completion=reply, completions=reply)
            if self.convention == "openrlhf":
                values.update(query=prompt + reply, label=truth if sample.get("truth_column") else values["label"])
            values.setdefault("query", prompt + reply)
        elif self.convention == "plain":
            values["prompt"] = row.get("prompt", prompt_text(sample))
            values.update({name: row[name] for name in ("completion", "info", "extra_info") if name in row})
            if named:
                values[self.answer] = truth
            if self.reply:
                values[self.reply] = text if self.reply in TEXT_NAMES else last_answer(sample)
        elif sample.get("single") and not self.reads_messages and not has_messages(row):  # TRL's rule for text prompts
            values.update(prompt=prompt_text(sample), completion=text)
        if self.reply == "output" or "output" not in sample["row"]:
            values.update(self.output_of(sample))
        values.update(self.agents_of(sample))
        if self.convention not in ("plain", "areal") or "state" not in row:
            values["state"] = {**values, "trajectory": [], "metrics": {}}
        return values

    def batch_values(self, samples, environments, notes):
        """Returns what a function for many samples can ask for: lists, under the names of columns and in the plural."""

        def log_extra(name, values):
            for note, value in zip(notes, values):
                note[name] = value

        def log_metric(name, value):
            log_extra(name, [value] * len(notes))

        each = [self.values(s) for s in samples]
        names = {name for values in each for name in values} - {"prompt", "completion", "state", "prompts", "completions"}
        lists = {PLURALS[name]: [values[name] for values in each] for name in PLURALS if name in each[0]}
        lists.update({name: [values.get(name) for values in each] for name in sorted(names)})
        for name in ("prompt", "completion", "state", "info", "extra_info"):  # here they are columns like any other
            if any(name in s["row"] for s in samples) and (name in self.signature.names or name not in ("prompt", "completion")):
                lists[name] = [s["row"].get(name) for s in samples]
        return {**lists, "environments": environments, "trainer_state": None, "log_extra": log_extra, "log_metric": log_metric}


SINGULAR = "prompt completion answer info state task label data_source solution_str ground_truth extra_info".split()
PLURALS = {**{name: name + "s" for name in SINGULAR}, "query": "queries"}


def pictures_of(sample: dict[str, object]) -> dict[str, object]:
    """Returns the pictures of a rollout by their name. focus sends them only if the function asks for them."""
    return {"pictures": sample["pictures"]} if "pictures" in sample else {}


def messages_of(sample):
    """Returns the messages after the prompt. A single reply has all its text, also the reasoning, as in TRL."""
    messages = sample["completion"]
    if len(messages) == 1 and not messages[0].get("tool_calls"):
        return [{"role": "assistant", "content": sample["text"]}]
    return [as_openai(message) for message in messages]


def has_messages(row):
    """Says whether the prompt of a row is a list of messages."""
    return any(isinstance(v, list) and v and isinstance(v[0], dict) and "role" in v[0] for v in row.values())


def as_openai(message):
    """Returns the message with its tool calls in the form that chat templates and users know."""
    calls = [
        {"id": c.get("id", ""), "type": "function", "function": {"name": c["name"], "arguments": c["arguments"]}}
        for c in message.get("tool_calls") or ()
    ]
    return {**message, "tool_calls": calls} if calls else message


def last_answer(sample):
    """Returns the last message of the model, without its reasoning."""
    return next((m.get("content") or "" for m in reversed(sample["completion"]) if m["role"] == "assistant"), "")


def prompt_text(sample):
    """Returns the text that the row asks, without the system message of the job; or all messages of the row."""
    messages = sample["prompt"] if has_messages(sample["row"]) else sample["prompt"][-1:]
    return "\n".join(m.get("content") or "" for m in messages)


def rendered(sample):
    """Returns the prompt and what follows as the model has them, with the chat template and special tokens."""
    return sample.get("rendered") or (prompt_text(sample), sample["text"])


class Definitions:
    """The functions and classes of a file, by name, read from its text."""

    def __init__(self, file, tree):
        self.file, self.nodes, nodes = short(file), {}, list(tree.body)
        while nodes:
            node = nodes.pop(0)
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
                self.nodes[node.name] = node
            elif isinstance(node, ast.Assign) and isinstance(node.value, ast.Lambda):
                self.nodes.update({target.id: node.value for target in node.targets if isinstance(target, ast.Name)})
            elif isinstance(node, (ast.If, ast.Try)):
                nodes += [child for child in ast.iter_child_nodes(node) if isinstance(child, ast.stmt)]

    def called(self, name):
        """Returns the function that runs when the thing is called: for a class, its __call__."""
        node = self.nodes.get(name)
        if isinstance(node, ast.ClassDef):
            return next((child for child in node.body if getattr(child, "name", "") == "__call__"), None)
        return node

    def used(self, name):
        """Returns the names of the functions that a function uses, directly or not, and its own name first."""
        names = [name]
        for name in names:
            inside = {node.id for node in ast.walk(self.nodes[name]) if isinstance(node, ast.Name)}
            names += sorted(inside & self.nodes.keys() - set(names))
        return names

    def source(self, name):
        """Returns the text of a function and of those that it uses."""
        return "\n".join(ast.unparse(self.nodes[n]) for n in self.used(name)) if name in self.nodes else ""

    def choose(self):
        """Returns the name of the reward: compute_score, or the only function that can be it."""
        signatures = {name: Signature.of_node(self.called(name)) for name in self.nodes if name[0] != "_" and self.called(name)}
        signatures = {name: s for name, s in signatures.items() if s.names or s.keywords}
        if "compute_score" in signatures:
            return "compute_score"
        used = {name: self.used(name)[1:] for name in signatures}
        conventions = {name: convention_of(s, self.source(name)) for name, s in signatures.items()}
        known = [name for name in signatures if conventions[name]]
        trainers = [name for name in known if conventions[name] != "plain"]
        # What another function uses is a helper. A function for a trainer is one only if another reward uses it:
        # functions such as main(args) use it too.
        left = [n for n in signatures if not any(n in used[other] for other in (known if n in trainers else signatures))]
        if set(left) & set(trainers):
            left = [name for name in left if name in known]
        if len(left) == 1:
            return left[0]
        if left:
            listed = "".join(f"\n  {name}{signatures[name]}, line {self.nodes[name].lineno}" for name in left)
            raise Unsupported(f"{self.file} has several functions that can be the reward. Set `name` to one of them:{listed}")
        raise Unsupported(f"{self.file} defines no function with parameters. If it imports or makes the reward, set `name`")


async def load_reward(call: object, frame: dict[str, object]) -> "Reward":
    name, options, wanted = frame.get("name"), frame.get("args") or {}, frame.get("convention")
    if wanted and wanted not in CONVENTIONS:
        raise Unsupported(f"convention: {wanted} is unknown; it can be {', '.join(CONVENTIONS)}")
    built_in = frame["path"].startswith(__package__ + ".")  # it has no file
    file = frame["path"] if built_in else locate(frame["path"])
    tree = ast.parse("") if built_in else read_tree(file)
    defined = Definitions(file, tree)
    name = name or defined.choose()
    node, source = defined.called(name), defined.source(name)
    module = await (call.run(importlib.import_module, file) if built_in else import_module(call, file, tree))
    function = getattr(module, name, None)
    if not callable(function):
        raise Unsupported(f"{short(file)} has no function {name}; it has {', '.join(defined.nodes)}")
    signature = Signature.of(function)
    if not signature.names and node:  # a decorator hides the parameters
        signature = Signature.of_node(node)
    convention = wanted or convention_of(signature, source)
    made = isinstance(function, type) or not convention and set(signature.names) <= set(options) | signature.optional
    if made:  # a class, or a function that returns the reward
        function, options = await call.run(function, **options), {}
        signature = Signature.of(function)
        convention = wanted or convention_of(signature, source)
    if not convention and "agents" in signature.names:  # it reads the agents of a program, and no reply
        convention = "plain"
    if not convention or not callable(function):
        raise Unsupported(
            f"{short(file)}: focus does not know which parameter of {name}{signature} gets the reply of the model. Rename it to "
            "`response`, or set `convention`. With `plain`, the first parameter gets the reply and the second the correct answer; "
            f"the others are {', '.join(CONVENTIONS[1:])}. If another function is the reward, set `name`"
        )
    if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and not any(isinstance(n, ast.Return) and n.value for n in ast.walk(node)):
        raise Unsupported(f"{short(file)}:{node.lineno}: {name} returns no score: it has no `return` with a value")
    return Reward(function, name, convention, signature, source, options)
