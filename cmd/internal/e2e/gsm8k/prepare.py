"""Prints rows of GSM8K with the columns that verl's reward expects.

    python prepare.py gsm_test.jsonl.gz

The model is too small to solve these problems, and a comparison of rewards that are all 0 could not fail. So most rows
have an answer of one digit and follow examples of a bare answer: some guesses are right. The first row asks for a
whole solution, which the limit of the reply cuts.
"""

import gzip
import json
import sys

with gzip.open(sys.argv[1], "rt") as file:
    problems = [(row["question"], row["answer"].split("#### ")[-1].replace(",", "")) for row in map(json.loads, file)]
short = sorted((problem for problem in problems if len(problem[1]) == 1), key=lambda problem: len(problem[0]))

examples = []
for question, truth in short[:4]:
    examples += [{"role": "user", "content": question}, {"role": "assistant", "content": f"#### {truth}"}]

for place, (question, truth) in enumerate([problems[0], *short[4:12]]):
    prompt = [*(examples if place else []), {"role": "user", "content": question}]
    print(
        json.dumps(
            {"data_source": "openai/gsm8k", "prompt": prompt, "reward_model": {"style": "rule", "ground_truth": truth}}
        )
    )
