"""Prints terminal tasks as JSON lines that both verl and focus read: tasks.py SPLIT COUNT

The name of the split is the random seed, so the tasks of `train` and `val` have different files.
"""

import argparse
import collections
import json
import random
import shlex
from typing import NamedTuple

WORDS = ["amber", "birch", "cedar", "delta", "ember", "fjord", "grove", "heron", "inlet", "juniper", "kelp", "larch"]


class Task(NamedTuple):
    question: str
    files: dict[str, list[str]]  # the lines of each file
    answer: object
    command: str  # prints the answer


def column_sum(rng: random.Random) -> Task:
    sales = [(rng.choice(WORDS[:4]), rng.randint(1, 999)) for _ in range(40)]
    shop = sales[0][0]
    return Task(
        f"sales.csv lists sales. Find the total amount of the shop {shop}.",
        {"sales.csv": ["id,shop,amount", *(f"{i},{name},{amount}" for i, (name, amount) in enumerate(sales))]},
        sum(amount for name, amount in sales if name == shop),
        f"awk -F, '$2 == \"{shop}\" {{s += $3}} END {{print s}}' sales.csv",
    )


def commonest_word(rng: random.Random) -> Task:
    words = rng.choices(WORDS, k=60)
    winner = collections.Counter(words).most_common(1)[0][0]
    words.insert(rng.randrange(len(words)), winner)  # so that there is no tie
    return Task(
        "Find the word that occurs most often in words.txt.",
        {"words.txt": [" ".join(words[i : i + 5]) for i in range(0, len(words), 5)]},
        winner,
        "tr ' ' '\\n' < words.txt | sort | uniq -c | sort -rn | awk 'NR == 1 {print $2}'",
    )


def count_errors(rng: random.Random) -> Task:
    paths = [
        f"logs/{word}/{rng.choice(WORDS)}.{kind}"
        for word, kind in zip(rng.sample(WORDS, 4), ["log", "log", "log", "txt"], strict=True)
    ]
    files = {
        path: [f"{rng.choice(['INFO', 'WARN', 'ERROR'])} {rng.choice(WORDS)}" for _ in range(rng.randint(5, 25))]
        for path in paths
    }
    return Task(
        "Count the lines that begin with ERROR, in all .log files below the folder logs together.",
        files,
        sum(line.startswith("ERROR") for path, lines in files.items() if path.endswith(".log") for line in lines),
        "cat logs/*/*.log | grep '^ERROR' | wc -l",
    )


def longest_file(rng: random.Random) -> Task:
    lengths = dict(zip(rng.sample(WORDS, 6), rng.sample(range(2, 30), 6), strict=True))
    return Task(
        "Find the file in the folder notes that has the most lines. Give its name without the folder.",
        {f"notes/{name}.txt": rng.choices(WORDS, k=length) for name, length in lengths.items()},
        max(lengths, key=lengths.__getitem__) + ".txt",
        "(cd notes && grep -c '' *) | sort -t: -k2 -n | tail -n 1 | cut -d: -f1",
    )


def row(task: Task, index: int) -> dict[str, object]:
    """The model sees the prompt and the files that `setup` writes. It never sees `test` or `solution`."""
    setup = [
        f"mkdir -p $(dirname {path}) && printf '%s\\n' {shlex.join(lines)} > {path}"
        for path, lines in task.files.items()
    ]
    return {
        "prompt": [{"role": "user", "content": f"{task.question} Write only the result to answer.txt."}],
        "setup": " && ".join(setup),
        "test": f'test "$(tr -d "[:space:]" < answer.txt)" = {task.answer}',
        "solution": f"{task.command} > answer.txt",
        "data_source": "terminal",  # verl names its validation metrics after this column
        "extra_info": {"index": index},
    }


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("split")
    parser.add_argument("count", type=int)
    args = parser.parse_args()
    kinds = [column_sum, commonest_word, count_errors, longest_file]
    generator = random.Random(args.split)
    for number in range(args.count):
        print(json.dumps(row(kinds[number % len(kinds)](generator), number)))
