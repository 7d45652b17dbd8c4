# yaml-language-server: $schema=../job.schema.json
# The model reads two pages, and answers from a summary that is not trained.
tasks: archive/tasks.jsonl
env: archive/env.py
reward: {kind: exact, after: "Answer:"}
policy: {kind: scripted, path: archive/resum.yaml}
context:
  path: resum.py
  trigger: {kind: prompt_tokens, max: 600} # for a real model: 90 % of its context length
  # Here the policy summarises. With these lines another model does, as in the paper:
  # args: {model: summariser}
  # models: {summariser: {url: "http://127.0.0.1:8001/v1"}}
search: {kind: group, size: 8}
credit: grpo # as in the paper
