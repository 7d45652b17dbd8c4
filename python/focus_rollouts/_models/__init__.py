"""Knows the insides of the models and processors of transformers.

It may import `_rows` and `row`. `import focus_rollouts` must work without torch and transformers.
"""
