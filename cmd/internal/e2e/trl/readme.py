"""Runs the README's script for TRL as it is written, after `focus new quickstart`. Its reward must rise.

python cmd/internal/e2e/trl/readme.py README.md newest|oldest|unbounded
"""

import contextlib
import io
import json
import pathlib
import re
import runpy
import statistics
import sys
import warnings

readme = pathlib.Path(sys.argv[1]).read_text()
(script,) = re.findall(r'Run `pip install "\.\[trl\]"`[^\n]* as `train.py`:\n\n```python\n(.*?)```', readme, re.DOTALL)
pathlib.Path("train.py").write_text(script)
warnings.filterwarnings("error", r".*\[logprobs-")
if sys.argv[2] != "unbounded":
    warnings.filterwarnings("error", r".*\[version-untested\]")
with contextlib.redirect_stdout(io.StringIO()):
    runpy.run_path("train.py", run_name="__main__")
(state,) = pathlib.Path("out").glob("checkpoint-*/trainer_state.json")
rewards = [line["reward"] for line in json.loads(state.read_text())["log_history"] if "reward" in line]
first, last = statistics.mean(rewards[:3]), statistics.mean(rewards[-3:])
print(f"the mean reward of three steps went from {first:.2f} to {last:.2f}")
sys.exit(last <= first)
