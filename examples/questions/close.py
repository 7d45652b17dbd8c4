from arithmetic import value


def score(response, answer):
    return max(0, 1 - abs(value(response) - answer) / answer)
