# The agent job, in which the model replaces each long conversation by notes.
env: game.py
context: {kind: summarize, replace_request: true, max_prompt_tokens: 4096}
agent: {max_steps: 64}
