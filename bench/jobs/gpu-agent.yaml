# Conversations of 15 to 45 turns, which wait for a tool between them.
env: {path: slow_game.py, convention: gymnasium}
agent: {max_tokens: 1000, max_steps: 50}
