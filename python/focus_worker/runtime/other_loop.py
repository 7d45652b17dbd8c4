"""Recognises errors from a client or lock that belongs to another event loop. The model is never their cause."""

from __future__ import annotations

import re
import traceback

from .blame import causes, owner_of

# asyncio and aiohttp have no types for these errors.
MESSAGES = re.compile(
    r"(Task .* attached to a different loop|<.*> is bound to a different event loop|Event loop is closed"
    r"|Timeout context manager should be used inside a task|The future belongs to a different loop than .*)",
    re.DOTALL,
)
ADVICE = (
    "Make the client, lock or queue within the object. "
    "Or write AsyncJob(Job(…)) within the coroutine that has made it, and await each call of that job"
)


def complaint(error: BaseException) -> str:
    """Returns why the job must stop, or an empty text if the error is not about another loop."""
    for cause in causes(error, set()):
        if type(cause) not in (RuntimeError, ValueError) or not MESSAGES.fullmatch(str(cause)):
            continue
        frames = [frame for frame, _ in traceback.walk_tb(cause.__traceback__)]
        frames = [frame for frame in frames if not frame.f_code.co_filename.startswith("<focus>")]
        # A tool can run code that the model has written, with loops of its own.
        if "model" not in map(owner_of, frames, [None, *frames]):
            message = re.sub("<.*>", "…", str(cause), flags=re.DOTALL)
            return f"this code uses something that belongs to another event loop ({message}). {ADVICE}"
    return ""
