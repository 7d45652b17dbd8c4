"""Runs the rewards and environments of a user for focus.

focus starts this package with the user's own interpreter. They exchange the lines that
wire.md describes. It needs nothing but the standard library of Python 3.9 or newer.

    wire          reads frames, writes answers, runs async code
    guest         does that inside the process of the caller, for its objects
    calls         time limit and random numbers while code of the user runs
    files         finds out what a file defines before it is imported
    rewards       calls reward functions in the way that their trainer calls them
    results       turns what a reward returned into a number
    environments  plays episodes of each kind of environment
    messages      turns what an environment answers into messages
    pictures      finds and writes the pictures in it
    columns       gives the code of the user the pictures of a task or a rollout
    programs      runs functions that play whole rollouts through an API
    methods       loads and calls a user's own methods, such as a context manager
    dialogue      keeps such a call alive while focus gets what it needs
    sessions      opens, copies and closes their objects
    outside       watches whether copies would share files, processes or sockets
    tools         describes methods to the model
    operations    the frames of wire.md

These use smaller modules, whose first lines say what they do.
"""

# Among the workers in one process, which have their own copy of each other module.
SHARED = ("caches", "clock", "current", "threads")
