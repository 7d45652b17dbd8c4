"""Shows the same pictures before and after an update that a trainer makes itself. It empties no cache of the server.

    python trainer.py vllm|sglang URL FOLDER

The server has FOLDER/v2, and gets FOLDER/v3. The run is left in FOLDER/SERVER-trained, for rescore.py.
"""

import json
import os
import sys
import urllib.request

from focus_rollouts import Job

server, url, folder = sys.argv[1:]
ROUTE, BODY = {
    "vllm": ("/collective_rpc", {"method": "reload_weights", "kwargs": {"weights_path": f"{folder}/v3"}}),
    "sglang": ("/update_weights_from_disk", {"model_path": f"{folder}/v3", "flush_cache": False}),
}[server]
HEADERS = {"Content-Type": "application/json", "Authorization": "Bearer " + os.environ["SGLANG_ADMIN_KEY"]}
KEYS = [
    f"tasks={{path: '{folder}/tasks.jsonl', count: 2, epochs: 2}}",
    f"policy={{kind: server, url: '{url}', admin_key_env: SGLANG_ADMIN_KEY}}",
    f"python={{interpreter: '{sys.executable}', workers: 1}}",
    "env=cmd/internal/e2e/pictures/sums.py",
]

with Job(
    "cmd/internal/e2e/pictures/job.yaml", out=f"{folder}/{server}-trained", version="v2", max_staleness=0, set=KEYS
) as job:
    job.batch(groups=2, timeout=300)
    with job.paused(version="v3"):
        urllib.request.urlopen(urllib.request.Request(url + ROUTE, json.dumps(BODY).encode(), HEADERS)).close()
    job.batch(groups=2, timeout=300)
