# yaml-language-server: $schema=../job.schema.json
# TreeRL (EPTree): a few rollouts of each task, and others that branch before the turns at
# which the policy was least certain.
# The authors fork before tokens, and their advantages differ a little. ../methods/treerl.yaml follows them.
name: treerl
seed: 1
tasks: {count: 16}
env: {kind: calculator, split: heldout}
policy: {kind: tinylm}
search: {kind: treerl}
credit: {kind: treerl, value: leaf-mean} # as in the authors' loss, a turn counts once for each rollout through it
agent: {max_steps: 12, max_tokens: 96}
