# Runs 64 arithmetic tasks with 2 or 3 operations, 8 rollouts each, on the embedded model.
name: quickstart
seed: 1
tasks: {count: 64}
env: {kind: calculator, max_ops: 3, split: heldout}
policy: {kind: tinylm}
search: {kind: group, size: 8}
agent: {max_steps: 10, max_tokens: 96}
