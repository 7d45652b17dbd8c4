"""A game whose reward proves which history it has had."""

import hashlib
import os
import re
import tempfile


class Game:
    """From step `file_from` on, the history goes to a file. From step `luck_from` on, the answers cannot be repeated."""

    def reset(self, steps, file_from, luck_from, **row):
        self.steps, self.file_from, self.luck_from = steps, file_from, luck_from
        self.step_number, self.memory, self.path = 0, "", None
        return "Begin."

    def step(self, reply):
        # The model says no such thing, so a trial with made-up replies learns nothing.
        if not re.fullmatch("[a-h]+", reply):
            return "Say letters.", 0.0, False
        self.step_number += 1
        self.note(reply + " ")
        reward = hashlib.sha256(self.history().encode()).digest()[0] / 256
        lucky = self.step_number >= self.luck_from
        said = f"[{self.step_number}:{os.urandom(3).hex() if lucky else 'same'}]"
        self.note(said)
        return said + "." * 60, reward, self.step_number == self.steps

    def note(self, text):
        if self.step_number < self.file_from:
            self.memory += text
            return
        self.path = self.path or new_path()
        with open(self.path, "a") as f:
            f.write(text)

    def history(self):
        if not self.path:
            return self.memory
        with open(self.path) as f:
            return self.memory + f.read()


def new_path():
    handle, path = tempfile.mkstemp()
    os.close(handle)
    return path
