"""Several hosts on one Linux machine. Each has its own address, name and disk, and none has a route out."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

BRIDGE = "10.0.0.254"  # the address of the script itself
PATIENCE = 240  # seconds until a wait counts as a hang
# The commands that make the network. With SWITCH, each host has a network namespace of its own.
SWITCH = f"ip link add name switch address 02:00:00:00:00:01 up type bridge && ip address add {BRIDGE}/24 dev switch"
# With LOOPBACK, all hosts share one namespace without any other interface, so they cannot be cut off from each other.
LOOPBACK = f"ip address add {BRIDGE}/24 dev lo"


def isolate(network: str = SWITCH) -> None:
    """Starts the script again as process 1 of new namespaces. When it ends, the kernel removes all hosts and processes."""
    if os.environ.pop("FOCUS_ISOLATED", None):
        run(f"ip link set lo up && {network}")
        return
    unshare = [
        "unshare",
        "--net",
        "--pid",
        "--kill-child",
        "--mount-proc",
        *(["--map-root-user"] if os.geteuid() else []),
    ]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        env = os.environ | {"FOCUS_ISOLATED": "1", "TMPDIR": folder, "PATH": os.environ["PATH"] + ":/usr/sbin"}
        sys.exit(subprocess.call(["setpriv", "--pdeathsig=KILL", *unshare, sys.executable, *sys.argv], env=env))


def run(script: str) -> str:
    return subprocess.check_output(script, shell=True, text=True)


def until(what: str, holds: Callable[[], object], seconds: float = PATIENCE) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {seconds:.0f} s until {what}")
        time.sleep(0.1)


class Process(subprocess.Popen[bytes]):
    log: Path

    def said(self) -> str:
        return self.log.read_text(errors="replace")

    def succeeds(self) -> None:
        assert self.wait(PATIENCE) == 0, f"{self.log.stem} ended with status {self.returncode}"


class Host:
    """A host sees its own disk in the place of the folder that has the disks of all hosts."""

    def __init__(self, folder: Path, name: str, number: int) -> None:
        self.name, self.address, self.disk, self.home = name, f"10.0.0.{number}", folder / name, folder
        self.started: list[Process] = []
        self.disk.mkdir()
        switched = any(interface == "switch" for _, interface in socket.if_nameindex())
        namespaces, cable = ["--uts", "--mount"], ""
        if switched:
            namespaces.append("--net")
            cable = f"ip link add name eth0 up type veth peer name {name} netns 1; ip address add {self.address}/24 dev eth0; ip link set lo up"
        boot = f"""{cable}
            hostname {name}; mount --bind "$0" "$1"; cd "$1"
            printf '127.0.0.1 localhost\\n{self.address} {name}\\n' >hosts; mount --bind hosts /etc/hosts
            echo 'hosts: files' >nsswitch.conf; mount --bind nsswitch.conf /etc/nsswitch.conf
            echo up; exec sleep infinity"""
        self._init = subprocess.Popen(
            ["unshare", *namespaces, "sh", "-ec", boot, self.disk, folder], stdout=subprocess.PIPE
        )
        assert self._init.stdout and self._init.stdout.readline(), f"{name} did not start"
        if switched:
            run(f"ip link set dev {name} master switch up")

    def start(self, *command: str | Path, **env: str) -> Process:
        env = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.home),
            "TMPDIR": str(self.home),
            "FOCUS_PYTHON": sys.executable,
        } | env
        enter = ["nsenter", f"--target={self._init.pid}", "--net", "--uts", "--mount", "env", f"--chdir={self.home}"]
        log = self.home / f"{self.name}.{len(self.started)}.log"
        with log.open("w") as out:
            process = Process([*enter, *command], env=env, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        process.log = log
        self.started.append(process)
        return process

    def signal(self, number: int) -> None:
        """Signals the programs that were started on this host, and their children."""
        for pid in [pid for process in self.started if process.poll() is None for pid in family(process.pid)]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def listens(self, port: int) -> bool:
        return any(
            f":{port:04X} 00000000" in table.read_text() for table in Path(f"/proc/{self._init.pid}/net").glob("tcp*")
        )

    def traffic(self) -> tuple[int, int]:
        """Returns the bytes that the host has received and sent."""
        port = json.loads(run(f"ip -json -stats link show dev {self.name}"))[0]["stats64"]
        return port["tx"]["bytes"], port["rx"]["bytes"]


def family(pid: int) -> Iterator[int]:
    yield pid
    for child in subprocess.run(
        ["ps", "-o", "pid=", "--ppid", str(pid)], capture_output=True, check=False
    ).stdout.split():
        yield from family(int(child))


@contextlib.contextmanager
def partition(a: Host, b: Host) -> Iterator[None]:
    """Drops the packets between two hosts without telling them. Both still reach all others."""
    run(f"bridge link set dev {a.name} isolated on && bridge link set dev {b.name} isolated on")
    yield
    run(f"bridge link set dev {a.name} isolated off && bridge link set dev {b.name} isolated off")


if __name__ == "__main__":  # fails on a machine that does not allow namespaces
    isolate()
    Host(Path(tempfile.gettempdir()), "probe", 1)
