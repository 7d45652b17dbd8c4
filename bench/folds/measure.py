"""Plays a pretrained model with each way to fold, and prints how many tasks it solves. See README.md."""

import argparse
import json
import math
import random
import subprocess
from pathlib import Path
from typing import Any

Json = dict[str, Any]
HERE = Path(__file__).resolve().parent
DESK = HERE.parents[1] / "examples/agent/env.py"
CHATTER = [
    "Hello team, I hope that you all had a pleasant weekend.",
    "Several colleagues on the second floor have asked me to write to you.",
    "We have already restarted our laptops, and that did not change anything.",
    "The printer and the telephones seem to work as they always do.",
    "Something similar happened last spring, but it went away after lunch.",
    "Our quarterly report is due soon, so people are getting a little nervous.",
    "I will be in meetings for most of the afternoon, and hard to reach.",
    "Nobody here has installed new software lately, as far as I know.",
    "The visitors who come tomorrow would also like to see a demonstration.",
    "Thank you very much for your patience, and for all your help.",
]

# No fold costs a step.
NOTES = {"kind": "summarize", "max_reply_tokens": 96, "no_step": True}
SETTINGS: dict[str, Json] = {
    "none": {"kind": "append_only"},
    "guided": NOTES | {"guided": True},
    "default": NOTES,
    "masking": {"kind": "mask_observations", "keep": 1},
    "keep_recent": {"kind": "keep_recent", "keep": 2, "no_step": True},
}


def shop_row(rng: random.Random) -> Json:
    order, customer, courier = (f"{letter}{rng.randint(100, 999)}" for letter in ("", "K", "D"))
    item = rng.choice(["kettle", "lamp", "tent", "drill", "scarf", "radio"])
    city = rng.choice(["Porto", "Graz", "Leeds", "Turku", "Ghent", "Basel"])
    vehicle = rng.choice(["bicycle", "scooter", "truck"])
    return {
        "prompt": f"Look up order {order}. Then look up its customer. Then look up its courier. "
        "In which city is the customer, and which vehicle has the courier?",
        "records": {
            order: {"item": item, "customer_id": customer, "courier_id": courier},
            customer: {"name": rng.choice(["Ada", "Bo", "Flo", "Gus"]), "city": city},
            courier: {"vehicle": vehicle},
        },
        "facts": [city, vehicle],
    }


def desk_row(rng: random.Random) -> Json:
    ticket = rng.randint(100, 999)
    server = f"{rng.choice(['web', 'db', 'mail', 'cache'])}-{rng.randint(10, 99)}"
    email = f"{rng.choice(['ana', 'ben', 'eva', 'kim', 'max', 'tom'])}{rng.randint(10, 99)}@example.org"
    return {
        "prompt": "Read the ticket. Then check its server. Then send the error code to the reporter's email. "
        f"The ticket is {ticket}.",
        "ticket": ticket,
        "text": f"The server {server} is down since this morning. Reported by {email}.",
        "server": server,
        "email": email,
        "code": f"E{rng.randint(100, 999)}",
    }


def buried(facts: str, rng: random.Random) -> str:
    """Returns a text that is longer than the notes can be, and has the facts at any place."""
    sentences = list(CHATTER)
    sentences.insert(rng.randint(0, len(sentences)), facts)
    return " ".join(sentences)


def long_desk_row(rng: random.Random) -> Json:
    row = desk_row(rng)
    return row | {"text": buried(row["text"], rng)}


def offer_row(rng: random.Random) -> Json:
    letter = rng.randint(100, 999)
    product = f"P{rng.randint(100, 999)}"
    city = rng.choice(["Porto", "Graz", "Leeds", "Turku", "Ghent", "Basel"])
    return {
        "prompt": "Read the letter. Then check its product. Then send the price to the sender's city. "
        f"The letter is {letter}.",
        "letter": letter,
        "text": buried(f"What does the product {product} cost? We are in the city {city}.", rng),
        "product": product,
        "price": rng.randint(10, 99),
        "city": city,
    }


def chat_row(rng: random.Random) -> Json:
    box, room = rng.sample(range(100, 1000), 2)
    return {
        "prompt": "I will tell you two facts, and then ask a question. Be brief.",
        "messages_to_come": [f"The key is in box {box}.", f"We meet in room {room}.", "In which box is the key?"],
        "box": str(box),
    }


KINDS = {
    "desk": (desk_row, DESK),
    "long_desk": (long_desk_row, DESK),
    "offer": (offer_row, HERE / "offer.py"),
    "shop": (shop_row, HERE / "shop.py"),
    "chat": (chat_row, HERE / "chat.py"),
}


def write_job(args: argparse.Namespace) -> Path:
    rng = random.Random(args.seed)
    row, env = KINDS[args.kind]
    rows = [{"id": f"{args.kind}-{number}", **row(rng)} for number in range(args.tasks)]
    job = {
        "tasks": {"path": "tasks.jsonl", "columns": {"prompt": "prompt"}},
        "env": str(env),
        "policy": {"kind": "local", "model": args.model, "engine": {"workers": 1}},
        "sampling": {"temperature": 0.3},
        "agent": {"max_steps": 4, "max_tokens": 64, "stop": ["</tool_call>"], "final_answer": False},
        "search": {"kind": "group", "size": 1},
    }
    if args.kind == "shop":
        job["reward"] = str(HERE / "reward.py")
    args.out.mkdir(parents=True, exist_ok=True)
    (args.out / "tasks.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    path: Path = args.out / "job.yaml"
    path.write_text(json.dumps(job))
    return path


def play(args: argparse.Namespace, job: Path, setting: str) -> Json:
    """Returns the summary of a run. All settings share the replies before the fold with the run `none`."""
    out, plain = args.out / setting, args.out / "none"
    context = dict(SETTINGS[setting])
    if setting != "none":
        context["trigger"] = {"kind": "turns", "every": args.every}
    if context["kind"] == "summarize":
        context["max_folds"] = args.folds
    keys = [f"context={json.dumps(context)}", *args.set]
    reuse = ["--reuse", plain] if plain.exists() else []
    command = [args.focus, "run", job, "--out", out, *reuse, *(f"--set={key}" for key in keys)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    summary: Json = json.loads(subprocess.check_output([args.focus, "inspect", out, "--json"]))
    return summary


def wilson(solved: int, count: int) -> tuple[float, float]:
    """Returns the 95 % interval of a share."""
    z = 1.96
    middle = solved + z * z / 2
    half = z * math.sqrt(solved * (count - solved) / count + z * z / 4)
    return max(0, middle - half) / (count + z * z), (middle + half) / (count + z * z)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=Path, help="a folder for the runs")
    parser.add_argument("--kind", choices=KINDS, default="desk")
    parser.add_argument("--settings", nargs="+", choices=SETTINGS, default=list(SETTINGS))
    parser.add_argument("--tasks", type=int, default=48)
    parser.add_argument("--every", type=int, default=2, help="the replies before a fold")
    parser.add_argument("--folds", type=int, default=1, help="the most summaries of a rollout")
    parser.add_argument("--seed", type=int, default=2, help="chooses the rows; those of 1 were used for tuning")
    parser.add_argument("--model", default="ibm-granite/granite-4.0-350m")
    parser.add_argument("--focus", default="focus")
    parser.add_argument("--set", action="append", default=[], help="as for focus run")
    args = parser.parse_args()
    job = write_job(args)
    print("| setting | solved | 95 % interval |\n|---|---|---|")
    for setting in args.settings:
        summary = play(args, job, setting)
        solved, count = summary["successes"], summary["scored"]
        low, high = wilson(solved, count)
        print(f"| {setting} | {solved} of {count} | {100 * low:.0f} to {100 * high:.0f} % |", flush=True)


if __name__ == "__main__":
    main()
