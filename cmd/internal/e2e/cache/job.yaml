# 32 conversations of 12 turns, each to about 1,600 tokens. The release plays this file too.
tasks: tasks.jsonl
env: {path: talk.py, convention: gymnasium}
search: {kind: group, size: 8}
agent: {max_steps: 12, max_tokens: 4}
