"""Serves an ASGI application on a free port and prints its address on the first line."""

import socket

import uvicorn


def serve(app):
    s = socket.socket()
    s.bind(("127.0.0.1", 0))
    s.listen(128)
    print(f"http://127.0.0.1:{s.getsockname()[1]}", flush=True)
    uvicorn.Server(uvicorn.Config(app, log_level="warning")).run(sockets=[s])
