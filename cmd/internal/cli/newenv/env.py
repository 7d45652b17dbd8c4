"""An environment of your own: the model works out sums with a calculator.

focus makes one object of the class for each rollout. The public methods are the tools of
the model, except `reset`, `get_reward` and `close`. Their names, type hints and docstrings
are what the model is told about them.
"""


class Sums:
    def reset(self, answer, **row):
        """Starts a rollout. The arguments are the columns of the task's row in tasks.jsonl.

        A text that this method returns is added to the prompt.
        """
        self.answer = answer
        self.reward = 0.0

    def calculator(self, expression: str) -> str:
        """One operation on two integers."""
        for sign, work in {"+": int.__add__, "-": int.__sub__, "*": int.__mul__}.items():
            left, found, right = expression.partition(sign)
            if found:
                return str(work(int(left), int(right)))
        # The model reads the message of an exception, and the rollout goes on.
        raise ValueError("write one operation, such as 3*4")

    def submit(self, answer: int) -> str:
        """Give the answer."""
        self.reward = float(answer == self.answer)
        self.done = True  # this ends the rollout; a reply without a tool call does too
        return "done"

    def get_reward(self) -> float:
        """Returns the reward. It is called once, at the end of the rollout."""
        return self.reward
