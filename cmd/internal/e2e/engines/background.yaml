# A tree whose summaries are sampled beside its turns. background.py checks that some were placed.
seed: 1
tasks: {count: 2}
env: {kind: notes, min_hops: 4, people: 60, facts: 12, filler: 40, split: heldout}
search: {kind: spo-tree, widths: [1, 2]}
agent: {max_steps: 10, max_tokens: 96}
context: {kind: prefix_summary, reserve_tokens: 650, background_tokens: 400, keep_recent_tokens: 1, max_reply_tokens: 160}
