# yaml-language-server: $schema=./job.schema.json
# Plays 64 arithmetic tasks with 2 or 3 operations, 8 rollouts each, on the embedded policy.
#
# To use a vLLM server, replace `policy: {kind: tinylm}` with:
#
#   policy:
#     kind: server
#     url: http://127.0.0.1:8000
#     tokenizer: policy/tinylm/model   # the served model: its folder, or its name on Hugging Face
name: quickstart
seed: 1
tasks: {count: 64}
env: {kind: calculator, max_ops: 3, split: heldout}
policy: {kind: tinylm}
search: {kind: group, size: 8}
agent: {max_steps: 10, max_tokens: 96}
