# job.yaml, with the model behind HTTP. Start `focus serve` first.
name: served
seed: 1
tasks: {count: 64}
env: {kind: calculator, max_ops: 3, split: heldout}
policy:
  kind: server
  url: http://127.0.0.1:8000
  tokenizer: tinylm # the served model: its folder, or its name on Hugging Face
search: {kind: group, size: 8}
agent: {max_steps: 10, max_tokens: 96}
