# Context-Folding of the gallery. The embedded model has never learnt `branch` or `return`, so those calls are given turns.
# The first task starts after a return. The second starts inside a branch: the model samples a turn there, which fills
# the branch, then the report, and then the main thread. methods.py checks that.
tasks: {path: folding.jsonl, start: {column: solution, step: 1}}
env: calculator
context: {path: ../../../../examples/methods/context_folding.py, args: {branch_tokens: 340}} # the branch begins with 338
credit: fold
search: {kind: group, size: 3}
agent: {max_steps: 4, max_tokens: 32, max_rollout_tokens: 160, final_answer: false}
python: {workers: 1}
