# yaml-language-server: $schema=../job.schema.json
# A step is a tool call here. For the steps of one reply, add context: {kind: segments, tokens: 256, stop: ["\n\n"]}.
name: vineppo
seed: 1
tasks: {count: 2}
env: {kind: calculator, split: heldout}
policy: tinylm
search: {path: vineppo.py, args: {chains: 4, probes: 3}, budget: {leaves: 2048}}
credit: vineppo.py
agent: {max_steps: 12, max_tokens: 96}
