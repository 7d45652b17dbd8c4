"""An environment of three turns, with many different rewards. It breaks in some rollouts, and in all of a broken task."""

import zlib


class Talk:
    def reset(self, data_source):
        if data_source == "broken":
            raise ValueError("this task breaks the environment")
        self.replies = []

    def step(self, reply):
        self.replies.append(reply)
        if len(self.replies) < 3:
            return "Go on.", 0.0, False
        number = zlib.crc32("".join(self.replies).encode())
        if number % 9 == 0:
            raise ValueError("this rollout breaks the environment")
        return "Thanks.", number % 5 / 4, True
