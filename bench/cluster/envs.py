"""The environments that the workers play. The arguments of `reset` are columns of the task."""

import asyncio
import socket
import zlib


def score(reply: str) -> float:
    return zlib.crc32(reply.encode()) % 8 / 8


class Waiting:
    """Waits in each turn, as for a compiler on another machine."""

    def reset(self, turns: int, seconds: float) -> None:
        self.turns, self.seconds = turns, seconds

    async def step(self, reply: str) -> tuple[str, float, bool]:
        await asyncio.sleep(self.seconds)
        self.turns -= 1
        return "Go on.", score(reply), self.turns == 0


class Gated:
    """Waits in its second and last turn until gate.py answers, and adds the answer to the reward."""

    def reset(self, number: int, gate: tuple[str, int]) -> None:
        self.number, self.gate, self.turn = number, gate, 0

    async def step(self, reply: str) -> tuple[str, float, bool]:
        self.turn += 1
        if self.turn == 1:
            return "Go on.", 0, False
        reader, writer = await asyncio.open_connection(*self.gate)
        try:
            writer.write(f"{socket.gethostname()} {self.number}\n".encode())
            return "Done.", score(reply) + float(await reader.readline()), True
        finally:
            writer.close()
