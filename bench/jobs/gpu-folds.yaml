# The agent job, in which the model replaces each long conversation by notes.
env: {path: slow_game.py, convention: gymnasium}
context: {kind: summarize, replace_request: true, max_prompt_tokens: 8192}
agent: {max_tokens: 1000, max_steps: 50}
