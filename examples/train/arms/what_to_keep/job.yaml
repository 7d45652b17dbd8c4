# yaml-language-server: $schema=../../../job.schema.json
# The trainer supplies the tasks, the model and the size of a group.
name: what-to-keep
reward: {path: records.py, name: score}
context: {path: memory.py, args: {tokens: 12}}
agent: {max_tokens: 2, max_steps: 2, final_answer: false, max_fold_failures: 1}
# The limits cut nearly all notes and answers, on purpose. The notes replace the text of the task.
warnings: {reply-cut: ignore, fold-cut: ignore, task-lost: ignore}
