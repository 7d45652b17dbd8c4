import ast
import copy
import json
import runpy
from importlib.resources import files
from typing import Any

from bfcl_eval.constants import executable_backend_config as bfcl
from bfcl_eval.constants.default_prompts import DEFAULT_USER_PROMPT_FOR_ADDITIONAL_FUNCTION_FC as MORE_TOOLS
from bfcl_eval.eval_checker.multi_turn_eval.multi_turn_checker import response_checker, state_checker


def read(folder: str, name: str) -> list[Any]:
    text = (files("bfcl_eval") / "data" / folder / name).read_text("utf-8")
    return [json.loads(row) for row in text.replace('"dict"', '"object"').replace('"float"', '"number"').splitlines()]


def run(apis: dict[str, Any], name: str, args: list[Any], named: dict[str, Any]) -> str:
    [method] = [getattr(api, name) for api in apis.values() if hasattr(api, name)]
    try:
        return json.dumps(method(*args, **named), default=str)
    except Exception as error:  # noqa: BLE001 - BFCL compares errors as it does results
        return f"Error during execution: {error}"


class Dialogue:
    def reset(self, id: str, involved_classes: list[str], initial_config: dict[str, Any], **row: Any) -> None:
        # Each rollout loads the classes anew, because one of them keeps state in a default argument.
        classes = {name: runpy.run_module(bfcl.CLASS_FILE_PATH_MAPPING[name])[name] for name in involved_classes}
        self.apis, self.reference = ({name: make() for name, make in classes.items()} for _ in range(2))
        for name, api in [*self.apis.items(), *self.reference.items()]:
            if name not in bfcl.STATELESS_CLASSES:
                api._load_scenario(copy.deepcopy(initial_config.get(name, {})))
        self.docs = [d for n in classes for d in read("multi_turn_func_doc", bfcl.MULTI_TURN_FUNC_DOC_FILE_MAPPING[n])]
        category, _, number = id.rpartition("_")
        self.truth = read("possible_answer", f"BFCL_v4_{category}.json")[int(number)]["ground_truth"]
        self.questions, self.missed = row["question"], row.get("missed_function") or {}
        self.turn, self.results = 0, [list[str]() for _ in self.truth]  # the model's results in each turn of the user

    def schemas(self) -> list[dict[str, Any]]:
        later = [name for turn, names in self.missed.items() if int(turn) > self.turn for name in names]
        return [{k: d[k] for k in ("name", "description", "parameters")} for d in self.docs if d["name"] not in later]

    def operation(self, name: str, arguments: dict[str, Any]) -> str:
        self.results[self.turn].append(result := run(self.apis, name, [], arguments))
        return result

    def step(self, reply: str) -> tuple[str, float, bool]:
        wanted, got = [], [result for turn in self.results for result in turn]
        for text in self.truth[self.turn]:
            call: Any = ast.parse(text, mode="eval").body
            named = {keyword.arg: ast.literal_eval(keyword.value) for keyword in call.keywords}
            wanted.append(run(self.reference, call.func.id, [ast.literal_eval(arg) for arg in call.args], named))
        checks = state_checker(self.apis, self.reference), response_checker(got, wanted, self.turn)
        passed = not wanted or (len(self.results[self.turn]) > 0 and all(check["valid"] for check in checks))
        self.turn += 1
        if not passed or self.turn == len(self.truth):
            return "", float(passed), True
        question = self.questions[self.turn]  # it is empty in the turn that brings the missing tools
        return question[0]["content"] if question else MORE_TOOLS, 0.0, False
