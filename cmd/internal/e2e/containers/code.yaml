tasks: code.jsonl
reward: tests
policy: tinylm # model.py replaces it
search: {kind: group, size: 6}
