"""An environment that both TRL and focus can run. Its reward tells how far a rollout has come."""


class Sums:
    def reset(self, **row):
        self.calls = 0

    def calculator(self, expression: str) -> str:
        """One operation on two integers."""
        self.calls += 1
        return "18"

    def submit(self, answer: int) -> str:
        """Give the answer."""
        return "done"

    def get_reward(self):
        return float(self.calls)
