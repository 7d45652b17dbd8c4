# yaml-language-server: $schema=../job.schema.json
# TreePO: each answer is one text, sampled in segments of 2 ids. Each path branches after
# every segment. Answers that have ended are branched again until there are 16.
# The authors' code always starts two paths, and gives a level's remainder to one path, as ../methods/treepo.yaml does.
name: treepo
seed: 1
tasks: {count: 32}
env: {kind: countdown, split: heldout}
policy: {kind: tinylm}
context: {kind: segments, tokens: 2}
search: {kind: treepo}
credit: {kind: subgroup, value: leaf-mean} # as in the authors' loss, a turn counts once for each rollout through it
agent: {max_steps: 24}
