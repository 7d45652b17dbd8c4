# yaml-language-server: $schema=../../job.schema.json
# The model follows three links through a collection of notes. After every second tool call, its own notes replace the conversation.
name: folds
tasks: {count: 8}
env: {kind: notes, min_hops: 3, max_hops: 3, split: train, limits: {round_calls: 2}}
policy: tinylm
context: {kind: summarize, trigger: state_counter, max_interactions: 2, max_reply_tokens: 64}
search: {kind: group, size: 8}
agent: {max_steps: 16, max_tokens: 96, max_fold_failures: 1}
