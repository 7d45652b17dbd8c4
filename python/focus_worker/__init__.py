"""Runs the rewards, environments, programs and methods of a user for focus.

focus starts this package with the user's own interpreter. They exchange the lines that
../wire.md describes. It needs nothing but the standard library.

The folders are the layers. A module imports only from its own folder and from the layers below it,
and never in a circle, not even for a type. ../layers.toml holds that.

1. The modules here talk to focus.
    wire          reads frames, writes answers, runs async code
    guest         does that inside the process of the caller, for its objects
    operations    has a function for each frame of wire.md

2. These run one kind of the user's code each.
    methods       context managers, searches, estimators and value models
    rewards       reward functions
    environments  environments and their sessions
    programs      functions that play whole rollouts through an API

3. adapters       has one module for each convention of another tool, such as verl's rewards or Gymnasium.

4. boundary       converts type hints, values, tools, messages, pictures and results.

5. runtime        imports and calls any code of the user, within its limits, and collects the evidence of errors.

The .pyi files have the types of the messages. Only mypy reads them, and focus does not send them.
The __init__.py of a folder has only a docstring, because focus sends it as a plain module.
The tests in ../tests/worker need no Go.
"""

# In the process of the caller, each worker imports this package under a name of its own.
PACKAGE = __name__

# The workers in one process share these modules, and have their own copy of each other one.
SHARED = ("adapters.dspy_cache", "runtime.clock", "runtime.current", "runtime.threads")
