"""Runs the rewards and environments of a user for focus.

focus starts this package with the user's own interpreter. They exchange the lines that
wire.md describes. It needs nothing but the standard library of Python 3.9 or newer.

The modules form four layers. A module imports only from its own layer and from those below it,
and never in a circle, not even for a type. ../layers.toml names the layer of each module.

1. Wire: talks to focus.
    wire          reads frames, writes answers, runs async code
    guest         does that inside the process of the caller, for its objects
    operations    the frames of wire.md

2. Methods: focus's own interfaces for context managers, searches, credits and values.
    methods       loads and calls one of them, through the adapter in method_SECTION
    dialogue      keeps such a call alive while focus gets what it needs
    compaction    the argument of a context manager
    sampled       the notes and logprobs of a node
    search_tree   the argument of a search

3. Conventions: what rewards, environments and programs get, and what their results mean.
    rewards       calls reward functions in the way that their trainer calls them
    results       turns what a reward returned into a number
    environments  plays episodes of each kind of environment
    sessions      opens, copies and closes their objects
    outside       watches whether copies would share files, processes or sockets
    tools         describes methods to the model
    typed_tools   calls the tools of environments, managers and sub-agents
    messages      turns what an environment answers into messages
    pictures      finds and writes the pictures in it
    columns       gives the code of the user the pictures of a task or a rollout
    programs      runs functions that play whole rollouts through an API

4. Calls: loads and runs any code of the user, whatever it is for.
    calls         time limit and random numbers while code of the user runs
    files         finds out what a file defines before it is imported
    objects       lets an object of the caller stand where a file does
    hints         reads the parameters and type hints of any function
    values        takes its flags and numbers, and carries its state
    blame         collects the evidence of an error

These use smaller modules, whose first lines say what they do. The layers are not folders, because
the loader in ../command.go knows no subpackages. The tests in ../tests need no Go.
"""

# Among the workers in one process, which have their own copy of each other module.
SHARED = ("caches", "clock", "current", "threads")
