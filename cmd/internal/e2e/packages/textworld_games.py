"""What a user of TextWorld writes for focus."""

from typing import Any

import textworld.gym


def game_of(path: str) -> Any:
    return textworld.gym.make(textworld.gym.register_game(path, max_episode_steps=50))
