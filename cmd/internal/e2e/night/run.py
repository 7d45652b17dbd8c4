"""The bad night: a training on two workers must get through kills, suspensions and restarts, and end by itself.

FOCUS names the program. nats-server must be on the PATH, and the folder of the test of pairs on the PYTHONPATH.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import oracle
import plan
import trainer
from night import Failed, Night


def problems(night: Night, seed: int) -> list[str]:
    try:
        night.play(seed)
    except Failed as failure:
        return [str(failure)]
    finally:
        night.close()
    checkpoint = json.loads((night.folder / trainer.CHECKPOINT).read_text())
    found = list(oracle.problems(checkpoint, night.tasks, trainer.MAX_STALENESS, night.frozen))
    verified = subprocess.run([os.environ["FOCUS"], "verify", night.folder / "run"], capture_output=True, check=False)
    if verified.returncode != 0:
        found.append((verified.stdout + verified.stderr).decode())
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seed", type=int)
    parser.add_argument("faults", nargs="*", help="in place of those of the seed, such as 'kill servers at update'")
    parser.add_argument("--patience", type=float, default=600, help="the seconds without a step until the night fails")
    parser.add_argument("--keep", type=Path, help="a new folder, which keeps the run and the logs")
    options = parser.parse_args()
    folder = (options.keep or Path(tempfile.mkdtemp(prefix="night-"))).resolve()
    folder.mkdir(exist_ok=True)
    night = Night(folder, list(map(plan.parse, options.faults)) or plan.faults(options.seed), options.patience)
    found = problems(night, options.seed)
    if found:
        for pod in night.pods:
            if pod.name.startswith(("trainer", "worker")):
                print(f"== the end of {pod.log.name}", *pod.log.read_text().splitlines()[-20:], sep="\n")
    print(*found[:20] or [f"each of {night.tasks} tasks was trained once"], sep="\n")
    if not options.keep:
        shutil.rmtree(folder, ignore_errors=True)  # an orphan of a killed trainer may still close its files
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
