# yaml-language-server: $schema=../job.schema.json
# Context-Folding with its authors' penalties. They let the main thread grow by half of the limit on a response.
seed: 1
tasks: archive/tasks.jsonl
env: archive/env.py
reward: {kind: exact, after: "Answer:"}
policy: {kind: scripted, path: archive/fold_grpo.yaml}
context: context_folding.py
credit: {path: fold_grpo.py, args: {main_tokens: 500}}
search: {kind: group, size: 32}
