"""Runs a context manager that is written in Python."""
