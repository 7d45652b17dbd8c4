"""Reads what the program sends and writes: its replies, its warnings and the large values of a task.

It imports nothing else of the package.
"""
