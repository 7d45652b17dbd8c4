# yaml-language-server: $schema=../../../job.schema.json
# The model looks up one fact. Its notes then replace the conversation, and it must answer from them.
name: notes
tasks: {count: 100000}
env: {kind: notes, min_hops: 1, max_hops: 1, split: train}
policy: tinylm
# The model has never seen this instruction.
context: {kind: summarize, instruction: Notes., trigger: {kind: turns, every: 2}, max_interactions: 1, max_reply_tokens: 12, max_folds: 1}
search: {kind: group, size: 4}
agent: {max_steps: 4, max_tokens: 32, final_answer: false, max_fold_failures: 1}
# The untrained model writes bad notes, and one hop allows only few different questions.
warnings: {reply-cut: ignore, fold-cut: ignore, fold-bad: ignore, eval-tasks: ignore}
