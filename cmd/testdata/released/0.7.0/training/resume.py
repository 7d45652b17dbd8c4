"""Goes on from state.json, on a copy of this folder. The job was killed one batch after that state."""

import json

from focus_rollouts import Job

with open("state.json") as file, Job("job.yaml", out="run", state=json.load(file), max_staleness=1) as job:
    with job.paused(version=2):
        pass
    tasks = sorted(group[0]["task_id"] for group in job.batch(4))
assert tasks == [f"calculator-0-{number}" for number in range(4, 8)], tasks
print("the other four tasks have come, each once")
