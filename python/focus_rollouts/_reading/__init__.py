"""Reads episodes, errors and figures from a stored run, for `Run` and `Batch`.

It may import `_running`, to call the program's commands, and `_protocol`, `_episodes` and `scoring`.
"""
