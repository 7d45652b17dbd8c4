# yaml-language-server: $schema=../job.schema.json
# SPO-tree: a full tree. Every turn of the first two levels has three next turns, and those
# of the third level are played to their end. (The paper's widths are 6, 6, 6.)
# An early edge weighs more here, which is unbiased. The authors count each edge once, as ../methods/spo.yaml does.
name: spo-tree
seed: 1
tasks: {count: 16}
env: {kind: calculator, split: heldout}
policy: {kind: tinylm}
search: {kind: spo-tree, widths: [3, 3, 3]}
agent: {max_steps: 12, max_tokens: 96}
