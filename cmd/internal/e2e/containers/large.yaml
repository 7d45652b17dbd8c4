tasks: large.jsonl
env: {kind: terminal, fenced: true, parallel: 3}
policy: tinylm # model.py replaces it
search: {kind: group, size: 4}
