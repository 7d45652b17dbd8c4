# A screenshot before each reply.
env: screens.py
agent: {max_steps: 32}
