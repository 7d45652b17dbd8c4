"""A reward for OpenRLHF that logs numbers."""

import math


def reward_func(queries, prompts, labels):
    return {"rewards": [1, 0], "extra_logs": {"acc": [True, False], "parts": {"a": math.nan, "b": 2}}}
