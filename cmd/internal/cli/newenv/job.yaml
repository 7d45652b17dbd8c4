# Run it:                  focus run DIR/job.yaml
# Read what the model did: focus inspect runs/NAME
name: "NAME"

# One task in each line. `focus tasks DIR/job.yaml` shows how focus reads them.
tasks:
  path: tasks.jsonl
  system: Work out the expression with calculator, one operation at a time. Then submit.

env: env.py

# The embedded model only knows a few kinds of tasks, such as this one. To use your own model, start
# vLLM and write: policy: {kind: server, url: "http://127.0.0.1:8000", tokenizer: Qwen/Qwen3-0.6B}
policy: tinylm

# Each task gets eight rollouts.
search: {kind: group, size: 8}
agent: {max_steps: 10, max_tokens: 96}
