# A list of context managers, with tools and a tree. managers.py checks that each of them has acted.
seed: 1
tasks: {count: 4}
env: {kind: calculator, min_ops: 3, max_ops: 3, split: heldout}
search: {kind: spo-tree, widths: [1, 2]}
agent: {max_steps: 5, max_tokens: 48, final_answer: false}
context:
  - {kind: segments, tokens: 24, stop: [">\n"]} # two tokens, at the start of each call
  - {kind: mask_observations, keep: 1, trigger: turns}
  # The model has never learnt to write notes. In longer ones it begins a call, and the fold fails.
  - {kind: summarize, in_place: true, keep_turns: 2, max_folds: 1, max_reply_tokens: 1, trigger: {kind: turns, every: 3}}
