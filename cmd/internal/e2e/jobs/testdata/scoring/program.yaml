tasks: tasks.jsonl
policy: random
python: {workers: 1}
