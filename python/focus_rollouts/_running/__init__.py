"""Starts the program, waits for it, and runs the user's objects during the wait.

It may import `_settings`, `_guest` and `_protocol`. It knows nothing of rows.
"""
