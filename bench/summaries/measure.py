"""Plays one rollout of 41 turns without folds, with 4 retold summaries, and with 4 summaries in place.

It exits with 1 if summaries in place miss their goal: the trainer reads at most 1.1 times the tokens
without folds, or, with --vllm, the server computes at most 0.65 of the retelling's prompt tokens.
"""

import argparse
import json
import random
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

TURNS, FOLDS = 41, 4
MOST_READ, MOST_COMPUTED = 1.1, 0.65


def fetch(url: str, method: str = "GET") -> str:
    with urllib.request.urlopen(urllib.request.Request(url, method=method)) as reply:
        return str(reply.read().decode())


def computed(url: str) -> int:
    """Returns the prompt tokens that a server has not found in its cache, by vLLM's counters."""
    signs = {"vllm:prefix_cache_queries_total": 1, "vllm:prefix_cache_hits_total": -1}
    lines = [(line.partition("{")[0], line) for line in fetch(url + "/metrics").splitlines()]
    return sum(signs[name] * int(float(line.split()[-1])) for name, line in lines if name in signs)


def play(args: argparse.Namespace, url: str, way: str) -> tuple[int, int]:
    """Returns the tokens of the rows, and the prompt tokens that the server has computed."""
    keys: dict[str, object] = {
        "policy": {"kind": "server", "url": url, "tokenizer": str(args.tokenizer.resolve())},
        "agent.max_tokens": args.reply,
    }
    folds = 0 if way == "no folds" else FOLDS
    if folds:
        # Nine turns are about the default trigger of 8,192 tokens. With turns, both ways fold at the same places.
        keys["context"] = {
            "kind": "summarize",
            "in_place": way == "in place",
            "max_reply_tokens": args.notes,
            "replace_request": True,  # the observations stand for the output of a program
            "trigger": {"kind": "turns", "every": 9},
        }
    before = computed(url)
    with tempfile.TemporaryDirectory() as work:
        tasks = Path(work, "tasks.jsonl")
        tasks.write_text(json.dumps({"question": "".join(random.Random(0).choices("0123456789", k=args.task))}))
        keys["tasks"] = str(tasks)
        command = [
            args.focus,
            "run",
            str(Path(__file__).with_name("job.yaml")),
            "--out",
            f"{work}/run",
            "--quiet",
            "--json",
        ]
        done = subprocess.run(
            [*command, *(f"--set={k}={json.dumps(v)}" for k, v in keys.items())],
            capture_output=True,
            text=True,
            check=False,
        )
    if done.returncode:
        sys.exit(f"{way}: {done.stderr}")
    run = json.loads(done.stdout)
    # Each fold begins a row, and a retold one is a row itself. A rollout that ended early would look cheap.
    want = (TURNS, TURNS + folds, 1 + folds * (2 if way == "retold" else 1))
    got = (run["task_turns_finished"], run["turns"], run["rows"])
    if got != want:
        sys.exit(f"{way}: the turns of the task, all turns and the rows are {got}, not {want}; stops: {run['stops']}")
    return run["verified"]["tokens"], computed(url) - before


def simulate(args: argparse.Namespace) -> bool:
    # Each reply runs to its limit. With one slot, the server's bound is the sum of the costs of all steps, whatever the clock says.
    flags = [
        "--tokenizer",
        str(args.tokenizer),
        "--window",
        "131072",
        "--reply",
        "lognormal:100000,0,0.01",
        "--gpu",
        "1000",
        "--slots",
        "1",
    ]
    read = {}
    for way in ("no folds", "retold", "in place"):
        with subprocess.Popen([args.focus, "fake-server", *flags], stdout=subprocess.PIPE, text=True) as server:
            try:
                assert server.stdout
                url = server.stdout.readline().strip()
                read[way], prompts = play(args, url, way)
                seconds = json.loads(fetch(url + "/batch"))["bound_s"]
            finally:
                server.terminate()
        print(
            f"{way}: the trainer reads {read[way]} tokens ({read[way] / read['no folds']:.3f}); the simulated GPU computes {prompts} prompt tokens and takes {seconds:.1f} s"
        )
    return read["in place"] <= MOST_READ * read["no folds"]


def on_vllm(args: argparse.Namespace) -> bool:
    prompts = {}
    for way in ("retold", "in place"):
        fetch(args.vllm + "/reset_prefix_cache", "POST")
        _, prompts[way] = play(args, args.vllm, way)
        print(f"{way}: vLLM computes {prompts[way]} prompt tokens ({prompts[way] / prompts['retold']:.3f})")
    return prompts["in place"] <= MOST_COMPUTED * prompts["retold"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("focus", help="the program")
    parser.add_argument("tokenizer", type=Path, help="a folder with a tokenizer and a chat template")
    parser.add_argument(
        "--vllm",
        metavar="URL",
        help="an idle server with VLLM_SERVER_DEV_MODE=1, whose cache is emptied; default: a simulated GPU",
    )
    parser.add_argument("--task", type=int, default=200, help="tokens of the task")
    parser.add_argument("--reply", type=int, default=120, help="most tokens of a reply")
    parser.add_argument("--notes", type=int, default=120, help="most tokens of a summary")
    args = parser.parse_args()
    met = on_vllm(args) if args.vllm else simulate(args)
    return 0 if met else 1


if __name__ == "__main__":
    sys.exit(main())
