# The second command of a rollout runs in a fork, so its reward is right only if the fork has the first one's file.
tasks: tree.jsonl
env: {kind: terminal, fenced: true}
policy: tinylm # model.py replaces it
search: {kind: spo-tree, widths: [2, 3], segment: 1}
