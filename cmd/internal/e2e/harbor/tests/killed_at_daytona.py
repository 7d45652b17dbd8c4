"""The next job ends what a killed one has left at Daytona. Harbor and Daytona's SDK are real, and their API is a stand-in.

The SDK's default address is the hosted service, so run this through bench/cluster/loopback.py.
"""

import asyncio
import json
import os
import pathlib
import socket
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

from bridge import Bridge, job_config
from focus_harbor_ending import Ender


class Api(BaseHTTPRequestHandler):
    """Its search ignores the filter, so a client that trusts it ends the sandboxes of others."""

    def do_GET(self):
        size = {"cores_max": 1, "cpu": 1, "disk_mib": 1, "memory_mib": 1}
        common = {"class": "linux", "port_map": [], "region_id": "us", "status": "started", **size}
        found = [{"id": one, "name": one, "labels": {"harbor.session_id": one}, **common} for one in self.server.live]
        match urlsplit(self.path).path.removeprefix("/sandboxes/"):
            case "search":
                self.answer(200, {"sandboxes": found, "total": len(found), "total_relation": "eq", "next_cursor": None})
            case "batch-wait":  # It leaves out a sandbox that is gone.
                self.answer(200, {"sandboxes": [one for one in found if f"ids={one['id']}&" in self.path]})
            case _:
                self.answer(404, {"message": "no such route"})

    def do_DELETE(self):
        self.server.live.remove(urlsplit(self.path).path.rsplit("/", 1)[1])
        self.answer(200, {})

    def answer(self, status, body):
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


class KilledJobTest(unittest.TestCase):
    def test_daytona_v2(self):
        self.assertEqual([name for _, name in socket.if_nameindex()], ["lo"])
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Api))
        server.live = ["left", "of-another-job"]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}"
        os.environ.update(DAYTONA_V2_API_URL=url, DAYTONA_API_KEY="local", DAYTONA_SANDBOX_EVENTS="0")
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        bridge = Bridge()
        bridge.config = job_config("daytona-v2", {})

        killed = Ender(folder / "records", "daytona-v2", "", bridge._create)
        task = {"Folder": str(folder), "Section": {"docker_image": "python:3.12"}, "Verifier": False, "HasTests": False}
        killed.add({"Name": "left", "Key": "task", "Network": [{"Restricted": False}], **task})
        os.close(killed.lock)

        notes = asyncio.run(Ender(folder / "records", "daytona-v2", "", bridge._create).end_stale())
        self.assertEqual(notes, [])
        self.assertEqual(server.live, ["of-another-job"])


if __name__ == "__main__":
    unittest.main()
