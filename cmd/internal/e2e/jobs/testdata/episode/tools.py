class Tools:
    def reset(self, observations, **row):
        self.left = list(observations)

    def look(self) -> str:
        """Shows the next place."""
        return self.left.pop(0)
