"""OpenEnv environments: /guess takes text and has two sessions, /sum has tools, /board takes numbers."""

import logging
import random

from fastapi import FastAPI
from fastmcp import FastMCP
from faults import act
from listen import serve
from openenv.core.env_server import Action, Environment, Observation, State, create_app
from openenv.core.env_server.mcp_environment import MCPEnvironment
from openenv.core.env_server.mcp_types import CallToolAction, CallToolObservation


class Guess(Action):
    guess: int


class Answer(Observation):
    text: str


class Game(Environment):
    """Guess a number from 1 to 8. The answer is higher, lower or right."""

    SUPPORTS_CONCURRENT_SESSIONS = True

    def reset(self, seed=None, episode_id=None, secret=None):
        self.secret = secret or random.Random(seed).randint(1, 8)
        return Answer(text="Guess a number from 1 to 8.", metadata={"id": random.random()})

    def step(self, action, **_):
        if action.guess > 8:
            raise ValueError("8 is the largest number")
        if action.guess == self.secret:
            return Answer(text="right", reward=True, done=True)
        return Answer(text="higher" if action.guess < self.secret else "lower", reward=float("nan"))

    @property
    def state(self):
        return State()


class Sum(MCPEnvironment):
    """Add numbers to a sum."""

    SUPPORTS_CONCURRENT_SESSIONS = True

    def __init__(self):
        server = FastMCP("sum")

        @server.tool
        def add(by: int) -> int:
            """Adds a number to the sum and returns the sum."""
            if by < 0:
                raise ValueError("by is less than 0")
            self.total += by
            return self.total

        @server.tool
        async def work(do: str) -> str:
            """Does what the word says."""
            return await act(do)

        super().__init__(server)

    def reset(self, seed=None, episode_id=None, **_):
        self.total = 0
        return Observation()

    def _step_impl(self, action, **_):
        raise ValueError("call a tool")

    @property
    def state(self):
        return State()


class Move(Action):
    action_id: int
    game_name: str = "catch"


class View(Observation):
    rule: str = "x < 3 && y"
    last: float = 0


class Board(Game):
    """Its action has the form of OpenSpiel's. The move 0 meets an outage."""

    def reset(self, **_):
        return View()

    def step(self, action, **_):
        if action.action_id == 0:
            raise ConnectionError("no answer from the engine")
        return View(last=action.action_id)


logging.disable()  # FastMCP needs longer to draw a traceback than a call may take
app = FastAPI()
app.mount("/board", create_app(Board, Move, View, env_name="board", max_concurrent_envs=8))
app.mount("/guess", create_app(Game, Guess, Answer, env_name="guess", max_concurrent_envs=2))
app.mount("/sum", create_app(Sum, CallToolAction, CallToolObservation, env_name="sum", max_concurrent_envs=64))
serve(app)
