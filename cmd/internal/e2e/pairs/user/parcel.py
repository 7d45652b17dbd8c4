"""Carries a large value from a reward to the oracle. A row keeps only the beginning of a long text in a reward's dict."""

import base64
import json
import zlib
from typing import Any


def pack(value: object) -> str:
    return base64.b64encode(zlib.compress(json.dumps(value).encode())).decode()


def unpack(text: str) -> Any:
    return json.loads(zlib.decompress(base64.b64decode(text)))
