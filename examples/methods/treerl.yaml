# yaml-language-server: $schema=../job.schema.json
# The authors fork before a token, so a segment has one token here. Longer segments need fewer requests.
# `usual_tokens` only scales the advantages: set it to the length of a usual rollout.
name: treerl
seed: 1
tasks: {count: 1, offset: 10}
env: {kind: calculator, split: heldout}
policy: tinylm
context: {kind: segments, tokens: 1}
search: treerl
credit: {path: treerl.py, args: {usual_tokens: 100}, value: leaf-mean}
agent: {max_steps: 300}
