"""Makes real clients fail. `python real.py` records their errors in errors.json, with the packages of requirements.txt."""

import asyncio
import contextlib
import json
import pathlib
from concurrent.futures import ThreadPoolExecutor

import services

TIMEOUT = 30


def psycopg(port):
    import psycopg

    psycopg.connect(host="127.0.0.1", port=port, sslmode="disable", gssencmode="disable", autocommit=True).execute(
        "select 1"
    )


def psycopg_again(port):
    import psycopg

    connection = psycopg.connect(host="127.0.0.1", port=port, sslmode="disable", gssencmode="disable", autocommit=True)
    with contextlib.suppress(psycopg.OperationalError):
        connection.execute("select 1")
    connection.execute("select 1")


def pymongo(port):
    import pymongo

    with pymongo.MongoClient("127.0.0.1", port, serverSelectionTimeoutMS=1500) as client:
        client.db.rows.find_one()


def bad_name_for_pymongo():
    import pymongo

    return pymongo.MongoClient("127.0.0.1", services.closed(), connect=False).db["a$b"]


def redis(port, timeout=TIMEOUT):
    import redis

    redis.Redis("127.0.0.1", port, socket_timeout=timeout, retry=None, protocol=2).get("key")


def grpc(port, timeout=TIMEOUT):
    import grpc

    grpc.insecure_channel(f"127.0.0.1:{port}", [("grpc.enable_http_proxy", 0)]).unary_unary("/s/m")(
        b"", timeout=timeout
    )


def requests(port, timeout=TIMEOUT):
    import requests

    session = requests.Session()
    session.trust_env = False
    session.get(f"http://127.0.0.1:{port}/", timeout=timeout).raise_for_status()


def httpx(port, timeout=TIMEOUT):
    import httpx

    httpx.get(f"http://127.0.0.1:{port}/", timeout=timeout, trust_env=False).raise_for_status()


def aiohttp(port, timeout=TIMEOUT):
    import aiohttp

    async def get():
        async with aiohttp.ClientSession(
            timeout=aiohttp.ClientTimeout(sock_read=timeout), raise_for_status=True
        ) as session:
            await session.get(f"http://127.0.0.1:{port}/")

    with ThreadPoolExecutor(1) as thread:  # the caller can be in an event loop
        thread.submit(asyncio.run, get()).result()


def openai(port, timeout=TIMEOUT, *, stream=False):
    import openai

    http = openai.DefaultHttpxClient(trust_env=False)
    client = openai.OpenAI(
        base_url=f"http://127.0.0.1:{port}", api_key="none", max_retries=0, timeout=timeout, http_client=http
    )
    list(client.chat.completions.create(model="m", messages=[], stream=stream))


def anthropic(port, timeout=TIMEOUT, *, stream=False):
    import anthropic

    http = anthropic.DefaultHttpxClient(trust_env=False)
    client = anthropic.Anthropic(
        base_url=f"http://127.0.0.1:{port}", api_key="none", max_retries=0, timeout=timeout, http_client=http
    )
    list(client.messages.create(model="m", messages=[], max_tokens=1, stream=stream))


CASES = {
    "psycopg refused": lambda: psycopg(services.closed()),
    "psycopg hung up": lambda: psycopg(services.postgres("", "")),
    "psycopg hung up before": lambda: psycopg_again(services.postgres("", "")),
    "psycopg shutdown": lambda: psycopg(
        services.postgres("57P01", "terminating connection due to administrator command")
    ),
    "psycopg slow query": lambda: psycopg(services.postgres("57014", "canceling statement due to statement timeout")),
    "psycopg syntax": lambda: psycopg(services.postgres("42601", 'syntax error at or near "selec"')),
    "pymongo refused": lambda: pymongo(services.closed()),
    "pymongo hung up": lambda: pymongo(services.hanging_up()),
    "pymongo bad name": bad_name_for_pymongo,
    "redis refused": lambda: redis(services.closed()),
    "redis hung up": lambda: redis(services.hanging_up()),
    "redis timeout": lambda: redis(services.silent(), 0.2),
    "redis loading": lambda: redis(services.redis("LOADING Redis is loading the dataset in memory")),
    "redis wrong type": lambda: redis(
        services.redis("WRONGTYPE Operation against a key holding the wrong kind of value")
    ),
    "grpc refused": lambda: grpc(services.closed()),
    "grpc timeout": lambda: grpc(services.silent(), 0.2),
    "grpc unavailable": lambda: grpc(services.grpc("UNAVAILABLE")),
    "grpc bad argument": lambda: grpc(services.grpc("INVALID_ARGUMENT")),
    "openai stream": lambda: openai(
        services.streaming("server_error", "The server had an error while processing your request."), stream=True
    ),
    "anthropic stream": lambda: anthropic(services.streaming("overloaded_error", "Overloaded"), stream=True),
    "anthropic no credit": lambda: anthropic(
        services.answering(400, "Your credit balance is too low to access the Anthropic API.")
    ),
}
for client in (requests, httpx, aiohttp, openai, anthropic):
    CASES[f"{client.__name__} refused"] = lambda client=client: client(services.closed())
    CASES[f"{client.__name__} hung up"] = lambda client=client: client(services.hanging_up())
    CASES[f"{client.__name__} timeout"] = lambda client=client: client(services.silent(), 0.2)
    for status in (400, 401, 429, 500, 503, 529):
        CASES[f"{client.__name__} {status}"] = lambda client=client, status=status: client(services.answering(status))


def fail(name):
    CASES[name]()


def recorded(error):
    """Returns an error and its causes, each with what recorded.py needs to raise it again."""
    chain = []
    while error:
        response = getattr(error, "response", None)
        one = {
            "types": [
                f"{kind.__module__}.{kind.__name__}"
                for kind in type(error).__mro__
                if issubclass(kind, Exception) and kind is not Exception
            ],
            "text": str(error),
            "attributes": {
                name: getattr(error, name)
                for name in ("errno", "status", "status_code")
                if isinstance(getattr(error, name, None), int)
            },
            "response": getattr(response, "status_code", None),
            "explicit": error.__cause__ is not None,
        }
        chain.append({key: value for key, value in one.items() if value})
        error = error.__cause__ if error.__suppress_context__ else error.__context__
    return chain


if __name__ == "__main__":
    lines = []
    for name in sorted(CASES):
        try:
            fail(name)
        except Exception as error:  # noqa: BLE001 (each client has its own types)
            lines.append(f"{json.dumps(name)}: {json.dumps(recorded(error))}")
    pathlib.Path(__file__).with_name("errors.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")
