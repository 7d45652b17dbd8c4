"""Keeps tests away from the hosted service and from telemetry, which are the defaults of Tinker's SDK."""

from __future__ import annotations

import os
import urllib.parse
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import tinker

KEY = "tml-local"


def environment(url: str) -> dict[str, str]:
    """Returns the variables for a process that uses the server at url."""
    _check_url(url)
    return {"TINKER_BASE_URL": url, "TINKER_TELEMETRY": "0", "TINKER_API_KEY": KEY, "HF_HUB_OFFLINE": "1"}


def check() -> None:
    """Raises an error unless a client of this process would stay on loopback and send no telemetry."""
    _check_url(os.environ.get("TINKER_BASE_URL", ""))
    if os.environ.get("TINKER_TELEMETRY") != "0":
        raise RuntimeError("TINKER_TELEMETRY must be 0")


def service() -> tinker.ServiceClient:
    check()
    import tinker

    return tinker.ServiceClient()


def _check_url(url: str) -> None:
    if urllib.parse.urlsplit(url).hostname != "127.0.0.1":
        raise RuntimeError(f"TINKER_BASE_URL must be an address on 127.0.0.1, and is {url!r}")


if __name__ == "__main__":
    check()
