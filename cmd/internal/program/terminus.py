"""Runs terminus-2 of Harbor 0.32.0 where this script runs. Harbor would run it outside, and send its commands in.

The first argument has the agent's options as JSON, and the input is the task.
"""

import asyncio
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from harbor.agents.terminus_2 import Terminus2
from harbor.environments.base import ExecResult
from harbor.models.agent.context import AgentContext
from harbor.models.trial.paths import EnvironmentPaths


class Here:
    """Has the members of Harbor's BaseEnvironment that the agent uses."""

    default_user = None
    session_id = "focus"

    async def exec(self, command: str, timeout_sec: float | None = None, **_: Any) -> ExecResult:
        done = await asyncio.to_thread(
            subprocess.run,
            ["bash", "-c", command],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=timeout_sec,
            check=False,
        )
        return ExecResult(stdout=done.stdout, stderr=done.stderr, return_code=done.returncode)


async def main() -> None:
    # Logs differ in each run, which a branch allows only in the program's home.
    home = Path(os.environ["HOME"])
    EnvironmentPaths.agent_dir = home
    agent = Terminus2(logs_dir=home, record_terminal_session=False, **json.loads(sys.argv[1]))
    try:
        await agent.setup(Here())
    except RuntimeError as error:
        sys.exit(f"terminus-2 needs tmux in the image of the task: {' '.join(str(error).split())}")
    await agent.run(sys.stdin.read(), Here(), AgentContext())


asyncio.run(main())
