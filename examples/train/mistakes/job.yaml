# yaml-language-server: $schema=../../job.schema.json
# one_training.py adds the tasks, the model and the keys of an arm.
name: mistakes
tasks: {path: tasks.jsonl, shuffle: true, epochs: 1000}
env: {kind: python, path: game.py, name: Game, branching: copy}
reward: {kind: python, path: game.py, name: score, convention: verifiers}
python: {workers: 1, limit: 10m}
policy: {kind: tinylm}
credit: grpo # the stored results were measured with it, unless an arm names another
agent: {max_steps: 32, max_tokens: 1, max_parse_failures: -1}
