# yaml-language-server: $schema=../job.schema.json
# The model searches and reads two linked notes, and submits an answer. After two turns, it folds its conversation.
# train.py replaces the policy, and evaluates on the held-out tasks of this environment.
name: tinker
seed: 1
policy: tinylm # for a trial with `focus doctor`
tasks: {count: 100000} # --steps ends the training
env: {kind: notes, min_hops: 2, facts: 6, split: train} # the embedded model solves about half
context: {kind: summarize, trigger: {kind: turns, every: 2}, max_folds: 1, max_reply_tokens: 32}
agent: {max_steps: 8, max_tokens: 32}
search: {kind: group, size: 4}
