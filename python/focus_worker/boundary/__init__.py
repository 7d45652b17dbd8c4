"""Converts what crosses between focus and the user's code: type hints, values, tools, messages, pictures and results."""
