"""Prints rows in the form of EvalPlus, each with a reply and the verdict of EvalPlus's own checker.

The argument is a seed.
"""

import json
import multiprocessing
import random
import sys
from unittest import mock

# evalplus.data imports this large package only to download another set.
sys.modules["datasets"] = mock.Mock()

from evalplus.data.mbpp import mbpp_deserialize_inputs
from evalplus.eval import PASS, untrusted_check
from evalplus.eval._special_oracle import MBPP_OUTPUT_NOT_NONE_TASKS
from evalplus.gen.util import trusted_exec

multiprocessing.set_start_method("fork")  # otherwise each process of the checker would run this script again
rng = random.Random(int(sys.argv[1]))


def number():
    return rng.randint(1, 99)


def numbers():
    return [number() for _ in range(rng.randint(2, 6))]


def word():
    return "".join(rng.choices("ab", k=3))


# Each task has its id, its function, a maker of arguments, atol, and then what the reference and the replies return.
TASKS = [
    (
        "HumanEval/900",
        "total(v)",
        lambda: [numbers()],
        0,
        "sum(v)",
        "float(sum(v))",
        "sum(v) + 1e-9",
        "sum(v[:5])",
        "v.clear()",
    ),
    (
        "HumanEval/901",
        "mean(v)",
        lambda: [numbers()],
        0,
        "sum(v) / len(v)",
        "sum(v) / len(v) + 1e-7",
        "sum(v) / len(v) + 1e-3",
    ),
    (
        "HumanEval/902",
        "thirds(v)",
        lambda: [numbers()],
        1e-4,
        "[x / 3 for x in v]",
        "[round(x / 3, 5) for x in v]",
        "[round(x / 3, 2) for x in v]",
        "tuple(x / 3 for x in v)",
        "[v[0] / 3]",
    ),
    (
        "HumanEval/903",
        "tally(s)",
        lambda: [word()],
        0,
        "{c: s.count(c) for c in s}",
        "__import__('collections').Counter(s)",
        "set(s)",
    ),
    ("HumanEval/904", "last(v)", lambda: [numbers()], 0, "v.pop()", "v[-1]", "v[-2]"),
    ("HumanEval/905", "Diff(v)", lambda: [numbers()], 0, "sorted(v)", "sorted(v)[::-1]"),
    ("Mbpp/769", "Diff(v)", lambda: [numbers()], 0, "sorted(v)", "sorted(v)[::-1]", "[0]"),
    (
        "Mbpp/2",
        "similar_elements(a, b)",
        lambda: [numbers(), numbers()],
        0,
        "a + b",
        "list(b + a)",
        "b + a + (0,)",
        "a + b + ()",
    ),
    (
        "Mbpp/737",
        "check_str(s)",
        lambda: [word()],
        0,
        "__import__('re').match('a', s)",
        "s[0] == 'a'",
        "s[0] == 'a' or None",
        "s",
    ),
    ("Mbpp/164", "are_equivalent(a)", lambda: [number()], 0, "a > 50", "None", "1 / 0"),
    ("Mbpp/295", "sum_div(a)", lambda: [number()], 0, "a", "0", "-1"),
    (
        "Mbpp/581",
        "surface_Area(b, s)",
        lambda: [number(), number()],
        0,
        "2 * b * s + b * b",
        "round(b * b + b * (b * b + 4 * s * s) ** 0.5)",
        "b * b",
    ),
    (
        "Mbpp/558",
        "digit_distance_nums(a, b)",
        lambda: [number(), 100 + number()],
        0,
        "-1",
        "sum(abs(int(x) - int(y)) for x, y in zip(f'{a:03}', str(b)))",
        "-2",
    ),
]
for make_arguments, ids in [
    (lambda: [[numbers(), numbers()], [numbers()]], [63, 259, 580, 75, 278, 115, 106]),
    (lambda: [numbers(), number(), number()], [307]),
    (lambda: [numbers(), number()], [250]),
    (lambda: [{word(): numbers()}, number()], [722]),
    (lambda: [str(number()), f"{number()}j"], [124]),
    (lambda: [f"{number()}j"], [252]),
]:
    # The reference returns the types that EvalPlus has restored, as a text. So the reply passes only with the same types.
    TASKS += [(f"Mbpp/{id}", "same(*a)", make_arguments, 0, None, "repr(a)") for id in ids]

pairs = [(task, result) for task in TASKS for result in task[4:] if result]
for (task_id, head, make_arguments, atol, reference, *_), result in pairs:
    name = head.partition("(")[0]
    is_mbpp = task_id.startswith("Mbpp")
    count = 12 if reference else 1
    row = {
        "task_id": task_id,
        "entry_point": name,
        "atol": atol,
        "plus_input": [make_arguments() for _ in range(count)],
    }
    row["base_input"] = [make_arguments()] if reference else []

    def restored(column, row=row, is_mbpp=is_mbpp):
        inputs = json.loads(json.dumps(row[column]))
        return mbpp_deserialize_inputs(row["task_id"], inputs) if is_mbpp else inputs

    body = f"    return {reference or repr(repr(tuple(restored('plus_input')[0])))}\n"
    row["prompt"] = '"""Write it."""\n' if is_mbpp else f"def {head}:\n    'Write it.'\n"
    row["canonical_solution"] = f"def {head}:\n{body}" if is_mbpp else body
    reply = f"def {head}:\n    return {result}\n"
    passes = True
    for column in ("base_input", "plus_input"):
        code = row["prompt"] + row["canonical_solution"]
        expected, times = trusted_exec(
            code, restored(column), name, record_time=True, output_not_none=name in MBPP_OUTPUT_NOT_NONE_TASKS
        )
        # Its limits count the clock, so a busy machine must not fail a reply.
        status, _ = untrusted_check(
            "mbpp" if is_mbpp else "humaneval", reply, restored(column), name, expected, atol, times, min_time_limit=30
        )
        passes &= status == PASS
    print(json.dumps({"row": row, "reply": reply, "passes": passes}), flush=True)
