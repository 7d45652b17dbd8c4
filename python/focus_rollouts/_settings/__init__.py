"""Turns a job that is written in Python into settings and task files for the program.

It may import `_forms`, `_guest`, `_protocol`, `keys` and `context`. It starts no process.
"""
