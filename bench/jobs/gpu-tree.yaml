# The replies of the reasoning job as a tree: two begin, and each branches after 1,000 and 2,000 tokens.
reward: score.py
context: {kind: segments, tokens: 1000}
search: {kind: spo-tree, widths: [2, 2, 2]}
agent: {max_tokens: 1000, max_steps: 24}
