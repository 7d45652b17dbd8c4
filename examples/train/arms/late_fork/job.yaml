# yaml-language-server: $schema=../../../job.schema.json
# The model follows two links in four turns. Its notes then replace the conversation, and it must answer from them.
name: late-fork
tasks: {count: 100000}
env: {kind: notes, min_hops: 2, max_hops: 2, split: train}
policy: tinylm
context:
  kind: summarize
  instruction: Notes.    # the model has never seen this request
  trigger: {kind: turns, every: 4}
  max_interactions: 1
  max_reply_tokens: 12
  max_folds: 1
search: {kind: group, size: 4}
agent: {max_steps: 6, max_tokens: 40, final_answer: false, max_fold_failures: 1}
warnings: {reply-cut: ignore, fold-cut: ignore, fold-bad: ignore}    # the untrained model writes bad notes
