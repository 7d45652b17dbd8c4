# Long replies that branch after each segment, until a task has 16.
reward: score.py
context: {kind: segments, tokens: 512}
search: {kind: treepo}
agent: {max_steps: 16}
