"""Has one module for each convention of reward functions. base.py says what such a module can declare.

To add a convention, write its module here and give it a line in ADAPTERS of rewards/conventions.py.
math_verify.py is no convention: it is the built-in reward `math`.
"""
