"""A credit with an advantage for each token, which grows with each group of the task."""


def advantages(rollouts, state):
    state["groups"] = state.get("groups", 0) + 1
    return [[[state["groups"] - i / 8 for i in range(turn.tokens)] for turn in r.turns] for r in rollouts]
