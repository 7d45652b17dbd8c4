"""Runs the README's example as one script, in a new folder. Each stage must print what its comment says, and no warning.

    python cmd/internal/e2e/trl/readme.py README.md newest|oldest|unbounded|none

The last argument names the releases of TRL. With `none`, the last stage, which is the trainer, is left out.
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from focus_rollouts import Run, weighted

WARNING = re.compile(r"^.*(?:warning: |Warning: .*\[[a-z-]+\]).*$", re.MULTILINE)
# Appended to the script: independent rollouts with the fold, by the trained model.
AFTERWARDS = """
trained = {"kind": "tinylm", "model": f"out/checkpoint-{args.max_steps}"}
play(job, tasks=tasks, policy=trained, search={"size": 16}, out="runs/trained", set={"warnings.reply-cut": "ignore"})
"""


def run(script: str, releases: str) -> None:
    pathlib.Path("example.py").write_text(script)
    done = subprocess.run([sys.executable, "example.py"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    warnings = WARNING.findall(done.stderr)
    if releases == "unbounded":
        warnings = [line for line in warnings if "[version-untested]" not in line]
    assert not warnings, warnings
    shown = re.findall(r"^print\(.*\)  # (.*)$", script, re.MULTILINE)
    printed = re.findall(r"^<Run .*: complete, (.*)>$", done.stdout, re.MULTILINE)
    assert len(shown) == 3 and shown == printed, f"the README shows {shown}, but the script printed {printed}"


def check_tree() -> None:
    """The README says that the right notes get a positive advantage, and all others a negative one."""
    tree = Run("runs/tree")
    is_right = {episode.rollout_id: "Ugo" in episode.notes[0] for episode in tree.episodes()}
    advantages = {row["rollout_id"]: sum(weighted(row)) for row in tree.rows() if row["kind"] == "fold"}
    assert sorted(is_right.values()) == [False, False, False, True], is_right
    assert all(advantages[id] > 0 if right else advantages[id] < 0 for id, right in is_right.items()), advantages


def check_training() -> None:
    (state,) = pathlib.Path("out").glob("checkpoint-*/trainer_state.json")
    steps = [line for line in json.loads(state.read_text())["log_history"] if "reward" in line]
    groups = list(Run("out/focus/train-1").groups())
    assert len(groups) == len(steps), f"{len(groups)} groups for {len(steps)} steps"
    for group in groups:
        paths = {tuple(row["branch"]) for row in group}
        assert len(paths) == 4 and len({path[:3] for path in paths}) == 1, f"no fork after two turns: {paths}"
    with_notes = sum(any(row["kind"] == "fold" and any(weighted(row)) for row in group) for group in groups)
    with_gradient = sum(step["grad_norm"] > 0 for step in steps)
    assert with_notes == with_gradient > 0, f"{with_notes} steps train notes, and {with_gradient} have a gradient"
    before, after = (Run(f"runs/{name}").summary()["mean_reward"] for name in ("fold", "trained"))
    print(f"{with_notes} steps trained notes, and the reward with a fold went from {before:.2f} to {after:.2f}")
    assert after > before + 0.25


def main(readme: str, releases: str) -> None:
    stages = re.findall(r"^```python\n(.*?)^```$", pathlib.Path(readme).read_text(), re.DOTALL | re.MULTILINE)
    assert len(stages) == 4, f"the example has {len(stages)} stages"
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        if releases == "none":
            run("".join(stages[:-1]), releases)
        else:
            subprocess.run([os.environ["FOCUS"], "new", "quickstart"], check=True, stdout=subprocess.DEVNULL)
            run("".join(stages) + AFTERWARDS, releases)
            check_training()
        check_tree()


if __name__ == "__main__":
    main(*sys.argv[1:])
