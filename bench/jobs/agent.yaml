# Many turns with a Python environment.
env: game.py
agent: {max_steps: 32}
