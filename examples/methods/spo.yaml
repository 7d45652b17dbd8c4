# yaml-language-server: $schema=../job.schema.json
# The authors' widths are 6, 6, 6, and their segments have 600 tokens. The estimator needs the widths of the search.
name: spo
seed: 1
tasks: {count: 4}
env: {kind: countdown, split: heldout}
policy: tinylm
context: {kind: segments, tokens: 2}
search: {kind: spo-tree, widths: [3, 3, 3]}
credit: {path: spo.py, args: {widths: [3, 3, 3]}}
agent: {max_steps: 24}
