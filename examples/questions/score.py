from arithmetic import value


def score(response, answer):
    return value(response) == answer
