"""A kind of task without tools: the user tells two facts, and then asks for the first."""


class Chat:
    def reset(self, messages_to_come: list[str], box: str, **row: object) -> None:
        self.waiting = list(messages_to_come)
        self.box = box

    def step(self, reply: str) -> tuple[str, float, bool]:
        if self.waiting:
            return self.waiting.pop(0), 0.0, False
        return "", float(self.box in reply), True
