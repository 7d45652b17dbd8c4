"""A service that the user's code needs. Only the job's section `outages` says that its error is an outage."""

import zlib
from pathlib import Path


class ClosedError(Exception):
    pass


def ask(folder: str, request: object) -> None:
    """Fails for one request in 16, but only the first time. Each outage leaves a file in the folder, if there is one."""
    checksum = zlib.crc32(repr(request).encode())
    if not folder or checksum % 16:
        return
    try:
        Path(folder, str(checksum)).touch(exist_ok=False)
    except FileExistsError:
        return
    raise ClosedError
