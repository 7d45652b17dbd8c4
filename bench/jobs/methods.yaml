# The agent job with a context manager, a search and a reward in Python.
env: game.py
context: {path: notes.py}
search: {path: halfway.py, budget: {leaves: 8}}
reward: [env, brevity.py]
agent: {max_steps: 64}
