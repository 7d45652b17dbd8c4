# One long reply, scored in Python.
reward: score.py
