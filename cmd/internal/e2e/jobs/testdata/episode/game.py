class Game:
    def reset(self, observations, **row):
        self.left = list(observations)

    def step(self, reply):
        return (self.left.pop(0), 0.0, False) if self.left else ("", 1.0, True)
