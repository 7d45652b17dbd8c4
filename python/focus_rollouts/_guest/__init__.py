"""Runs the worker that the program sends to this process for the user's objects. python/wire.md describes it.

It imports nothing else of the package.
"""
