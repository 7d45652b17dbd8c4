# A job with folds: the policy summarises its context after every two tool calls.
seed: 1
env: {kind: notes, split: train, limits: {round_calls: 2}}
policy: {kind: tinylm}
context: {kind: summarize, trigger: state_counter, max_interactions: 2, max_reply_tokens: 64}
agent: {max_steps: 6, max_tokens: 40}
run: {concurrency: 32}
