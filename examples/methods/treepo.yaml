# yaml-language-server: $schema=../job.schema.json
# The authors sample up to 14 segments of 512 tokens. With leaf-mean, a segment counts once for each rollout through it.
name: treepo
seed: 1
tasks: {count: 4}
env: {kind: countdown, split: heldout}
policy: tinylm
context: {kind: segments, tokens: 2}
search: treepo.py
credit: {kind: subgroup, value: leaf-mean}
agent: {max_steps: 24}
