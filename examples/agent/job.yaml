# yaml-language-server: $schema=../job.schema.json
# Three tool calls. A fold replaces the long ticket by the model's notes, and the last call needs the ticket's email address.
# Some notes lose it. Those rollouts get the reward 0, which gives their group a gradient.
name: agent
tasks: {path: tasks.jsonl, columns: {prompt: prompt}} # `reset` gets the other columns
env: env.py
policy: {kind: local, model: ibm-granite/granite-4.0-350m}
context:
  kind: summarize
  guided: true # for a model that was not trained to write notes
  trigger: {kind: turns, every: 2} # for longer tasks, try {kind: prompt_tokens, max: 4096}
  max_reply_tokens: 96 # cuts the notes when the model begins to copy the whole ticket
agent:
  max_steps: 5
  max_tokens: 64
  stop: ["</tool_call>"] # or this model sends all calls at once, and invents their arguments
sampling: {temperature: 0.3}
search: {kind: group, size: 4}
