"""Runs the README's example as one script, in a new folder, and checks what the README says of each step.

    python cmd/internal/e2e/trl/readme.py README.md newest|oldest|unbounded|none

The last argument names the releases of TRL. With `none`, the step with the trainer is left out.
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from focus_rollouts import Episode, Run
from recompute import check_pairs

WARNING = re.compile(r"^.*(?:warning: |Warning: .*\[[a-z-]+\]).*$", re.MULTILINE)
FULL_CONTEXT = (
    r"warning: \d+ of 240 rollouts ended at the limit context_full\..* context=Summarize\(\) \[limit-reached\]$"
)
PROGRAM = os.environ.get("FOCUS") or pathlib.Path(sys.executable).with_name("focus")


def run(script: str) -> subprocess.CompletedProcess[str]:
    pathlib.Path("example.py").write_text(script)
    done = subprocess.run([sys.executable, "example.py"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done


def check_output(script: str, releases: str) -> None:
    done = run(script)
    warnings = WARNING.findall(done.stderr)
    if releases == "unbounded":
        warnings = [line for line in warnings if "[version-untested]" not in line]
    # On a slow machine, the first job also warns early.
    if len(warnings) == 2 and re.match(r"warning: so far, .* context_full", warnings[0]):
        del warnings[0]
    assert len(warnings) == 1 and re.match(FULL_CONTEXT, warnings[0]), warnings
    assert "ignore" not in script
    shown = re.findall(r"^print\(.*\)  # (\d+ rollouts.*)$", script, re.MULTILINE)
    printed = re.findall(r"^(?:<Run .*: complete, )?(\d+ rollouts.*?)>?$", done.stdout, re.MULTILINE)
    assert len(shown) == 3 and shown == printed[:3], f"the README shows {shown}, but the script printed {printed}"


def submitted_the_pet(episode: Episode) -> float:
    # A call with wrong arguments has an error as its result.
    answers = [call.arguments["answer"] for call in episode.calls if call.name == "submit" and call.result == "None"]
    return float(answers[-1:] == [episode.row["pet"]])


def check_groups(readme: str) -> None:
    groups = Run("runs/fold").summary()
    assert f"{groups['sampled_tokens']:,} tokens for {groups['rollouts']}" in readme, groups


def check_training() -> None:
    (state,) = pathlib.Path("out").glob("checkpoint-*/trainer_state.json")
    steps = json.loads(state.read_text())["global_step"]
    training = Run("out/focus/train-1")
    assert len(list(training.groups())) == 4 * steps
    check_pairs(training, submitted_the_pet)
    before, after = (Run(f"runs/{name}").summary()["mean_reward"] for name in ("fold", "trained"))
    print(f"the reward with a fold went from {before:.2f} to {after:.2f}")
    assert after > before + 0.08  # the least gain of five seeds was 0.146


def main(readme_path: str, releases: str) -> None:
    readme = pathlib.Path(readme_path).read_text()
    plain, fold, tree, training = re.findall(r"^```python\n(.*?)^```$", readme, re.DOTALL | re.MULTILINE)
    if releases == "none":
        training = ""
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        subprocess.run([PROGRAM, "new", "quickstart"], check=True, stdout=subprocess.DEVNULL)
        check_output(plain + fold + tree + training, releases)
        check_groups(readme)
        check_pairs(Run("runs/tree"), submitted_the_pet)
        if training:
            check_training()


if __name__ == "__main__":
    main(*sys.argv[1:])
