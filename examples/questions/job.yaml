# yaml-language-server: $schema=../job.schema.json
tasks: {path: tasks.jsonl, system: "Reach the target with the numbers, each at most once. Reply with one expression."}
reward: {path: score.py, on_error: zero}
policy: tinylm
