"""A reward with many different values, which breaks for some replies."""

import zlib


def compute_score(solution_str):
    number = zlib.crc32(solution_str.encode())
    if number % 9 == 0:
        raise ValueError("this reply breaks the reward")
    return number % 5 / 4
