"""Compares the rewards of a run with HumanEval's own check: prompt, code, test and check in one program.

    python compare.py FOCUS RUN ROWS.jsonl.gz MODEL

A model wrote the code, so each program runs in a sandbox, as the solution of a task that only asks for its last line.
"""

import gzip
import json
import pathlib
import re
import subprocess
import sys

from focus_rollouts import Run, info
from transformers import AutoTokenizer

focus, run, task_file, name = sys.argv[1:]
with gzip.open(task_file, "rt") as lines:
    tasks = [json.loads(line) for line in lines]
tokenizer = AutoTokenizer.from_pretrained(name)
rewards, programs = {}, []
for (row,) in Run(run).groups():
    task = tasks[info(row)["task"]["index"]]
    reply = tokenizer.decode(row["token_ids"][row["prompt_len"] :], skip_special_tokens=True)
    blocks = re.findall(r"```(?:python)?\n(.*?)(?:```|\Z)", reply, re.DOTALL) or [reply]
    code = ([block for block in blocks if f"def {task['entry_point']}(" in block] or blocks)[-1]
    program = f"{task['prompt']}\n{code}\n{task['test']}\ncheck({task['entry_point']})\n"
    quiet = f"import io, sys\nsys.stdout = io.StringIO()\nexec({program!r}, {{}})\nprint('passed', file=sys.__stdout__)"
    tests = {"inputs": [""], "outputs": ["passed"]}
    programs.append(
        json.dumps(
            {
                "id": task["task_id"],
                "question": "-",
                "solution": f"```python\n{quiet.replace('`', chr(92) + 'x60')}\n```",
                "input_output": tests,
            }
        )
    )
    rewards[task["task_id"]] = row["reward"]

rows = pathlib.Path(run + ".jsonl")
rows.write_text("\n".join(programs))
command = [focus, "tasks", "examples/code/job.yaml", "--set", f"tasks={rows}", "--check", "--jsonl"]
passed = {json.loads(line)["id"] for line in subprocess.check_output(command).splitlines()}
assert len(rewards) == 20 and 0 < len(passed) < 20, (rewards, passed)
assert rewards == {task: float(task in passed) for task in rewards}, (rewards, passed)
print(f"{len(passed)} of 20 replies pass, and all rewards agree")
