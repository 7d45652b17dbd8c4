"""Says which rules the run follows. A resumed run keeps those that it began with."""


class Rules:
    """The frame `load` sets these before any code of the user runs. A worker serves only one run."""

    before_declarations = False  # the run began with release 0.5.0 or an earlier one, or reuses such a run
    earlier_rewards = False  # it began with such a release itself
    before_plain_loops = False  # the run began with release 0.6.0 or an earlier one, or reuses such a run
