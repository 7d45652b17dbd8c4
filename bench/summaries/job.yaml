# One rollout of 41 turns. measure.py adds the task, the policy and the context manager.
env: digits.py
search: {kind: group, size: 1}
agent: {max_steps: 45, max_tokens: 120}
python: {workers: 1}
