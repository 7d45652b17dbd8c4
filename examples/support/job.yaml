# yaml-language-server: $schema=../job.schema.json
tasks: tasks.jsonl
env:
  path: env.py
  threads: 64 # `step` waits for the customer
  # A second model as the customer, behind any chat API:
  # args: {url: "http://127.0.0.1:8001/v1", model: Qwen/Qwen3-8B}
python: {limit: 1m}
agent: {max_steps: 4, max_tokens: 64}
search: {kind: group, size: 2}
policy: tinylm # it knows no refunds, so use a model of yours to get rewards
