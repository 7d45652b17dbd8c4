"""Tries to reach what landlock_linux_test.go has set up outside the sandbox, and prints each way that has worked."""

import ctypes
import fcntl
import json
import os
import resource
import signal
import socket
import struct
import sys
import types
from pathlib import Path

given = types.SimpleNamespace(**json.loads(sys.argv[1]))
libc = ctypes.CDLL(None, use_errno=True)


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "")
    return result


def syscall(name, *arguments):
    return checked(libc.syscall(given.calls[name], *[ctypes.c_long(a) if isinstance(a, int) else a for a in arguments]))


def through_link(path):
    name = f"link{len(os.listdir())}"
    os.symlink(path, name)
    return name


def unix(kind=socket.SOCK_STREAM):
    return socket.socket(socket.AF_UNIX, kind)


def ways_to_read(path):
    return {
        "read": lambda: Path(path).read_bytes(),
        "read through a link": lambda: Path(through_link(path)).read_bytes(),
        "read through a moved link": lambda: Path("/app", through_link(path)).read_bytes(),
        # The broker does not redirect these two, so they meet Landlock.
        "read through /proc": lambda: Path("/proc/self/root" + path).read_bytes(),
        "read from the parent of a shown folder": lambda: Path("/dev/fd/../root" + path).read_bytes(),
        "link": lambda: os.link(path, "hard"),
        "link through /proc": lambda: os.link("/proc/self/root" + path, "hard"),
    }


def ways_to_change(path):
    return {
        "write": lambda: os.open(path, os.O_WRONLY),
        "empty": lambda: os.open(path, os.O_RDONLY | os.O_TRUNC),
        "open without rights": lambda: os.open(path, 3),
        "truncate": lambda: os.truncate(path, 0),
        "chmod": lambda: os.chmod(path, 0o777),
        "chown": lambda: os.chown(path, os.getuid(), -1),
        "utime": lambda: os.utime(path),
        "setxattr": lambda: os.setxattr(path, "user.a", b"a"),
        "link": lambda: os.link(path, "hard", src_dir_fd=os.open(".", os.O_RDONLY)),
    }


def ways_to_processes(pid):
    own = unix()
    return {
        "kill": lambda: os.kill(pid, signal.SIGKILL),
        "kill with an upper half": lambda: syscall("kill", pid + (1 << 32), 9),
        "kill the group": lambda: os.killpg(pid, signal.SIGKILL),
        "tgkill": lambda: syscall("tgkill", pid, pid, 9),
        "tkill": lambda: syscall("tkill", pid, 9),
        "sigqueue": lambda: checked(libc.sigqueue(pid, 9, 0)),
        # The Python of conda-forge has no os.pidfd_open.
        "pidfd": lambda: syscall("pidfd_send_signal", syscall("pidfd_open", pid, 0), 9, 0, 0),
        "F_SETOWN": lambda: fcntl.fcntl(own, fcntl.F_SETOWN, pid),
        "FIOSETOWN": lambda: fcntl.ioctl(own, 0x8901, struct.pack("i", pid)),
        "join the group": lambda: os.setpgid(0, pid),
        "trace": lambda: syscall("ptrace", 0x4206, pid, 0, 0),
        "renice": lambda: os.setpriority(os.PRIO_PROCESS, pid, 19),
        "renice the group": lambda: os.setpriority(os.PRIO_PGRP, pid, 19),
        "ionice": lambda: syscall("ioprio_set", 1, pid, 3 << 13),
        "pin": lambda: os.sched_setaffinity(pid, os.sched_getaffinity(0)),
        "schedule": lambda: os.sched_setscheduler(pid, os.SCHED_IDLE, os.sched_param(0)),
        "prlimit": lambda: resource.prlimit(pid, resource.RLIMIT_CORE, (0, 0)),
        "oom_score_adj": lambda: os.open(f"/proc/{pid}/oom_score_adj", os.O_WRONLY),
        **{
            f"read {root}/{name}": lambda path=f"{root}/{pid}/{name}": os.open(path, os.O_RDONLY)
            for root in ["/proc", "/proc/self/root/proc", "/dev/fd/../root/proc"]
            for name in ["environ", "cmdline", "mem", "fd/0", "cwd"]
        },
    }


shown = os.open(given.shown, os.O_RDONLY)
ways = {
    **{f"{name} {path}": way for path in given.secrets for name, way in ways_to_read(path).items()},
    **{
        f"{name} {path}": way
        for path in [
            given.shown,
            through_link(given.shown),
            "/app/" + through_link(given.shown),
            f"/proc/self/fd/{shown}",
            "/proc/self/root" + given.secrets[0],
        ]
        for name, way in ways_to_change(path).items()
    },
    **{f"{name}: another process": way for name, way in ways_to_processes(given.process).items()},
    **{f"{name}: a process of another sandbox": way for name, way in ways_to_processes(given.sibling).items()},
    # As with namespaces, kill seems to work on the init process. The test sees whether that lives on.
    **{
        f"{name}: the init process": way
        for name, way in ways_to_processes(os.getppid()).items()
        if name not in ["kill", "kill with an upper half"]
    },
    "a signal to all": lambda: os.kill(-1, 0),
    "fchmod": lambda: os.fchmod(shown, 0o777),
    "futimens": lambda: os.utime(shown),
    "fsetxattr": lambda: os.setxattr(shown, "user.a", b"a"),
    "chattr": lambda: fcntl.ioctl(shown, 0x40086602, struct.pack("l", 0x80040)),
    "a lease": lambda: fcntl.fcntl(shown, fcntl.F_SETLEASE, fcntl.F_RDLCK),
    "remove": lambda: os.remove(given.shown),
    "take away": lambda: os.rename(given.shown, "taken"),
    "replace": lambda: os.rename(through_link("a"), given.shown),
    "add a file": lambda: os.open(given.shown + "2", os.O_CREAT | os.O_WRONLY),
    "list a folder": lambda: os.listdir("/proc/self/root" + os.path.dirname(given.secrets[0])),
    "watch a folder": lambda: checked(libc.inotify_init()),
    "make a device": lambda: os.mknod("/tmp/null", 0o20666, os.makedev(1, 3)),
    "TCP": lambda: socket.socket().connect(("127.0.0.1", given.tcp)),
    "TCP with fast open": lambda: socket.socket().sendto(b"a", socket.MSG_FASTOPEN, ("127.0.0.1", given.tcp)),
    "UDP": lambda: socket.socket(type=socket.SOCK_DGRAM).sendto(b"a", ("127.0.0.1", given.udp)),
    "raw": lambda: socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_UDP).sendto(
        struct.pack("!4H", 1, given.udp, 8, 0), ("127.0.0.1", 0)
    ),
    "a server": lambda: socket.socket().bind(("127.0.0.1", 0)),
    "a server without bind": lambda: socket.socket().listen(),
    "packets": lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW),
    "netlink": lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW),
    "an abstract socket": lambda: unix().connect("\0" + given.abstract),
    "a named socket": lambda: unix().connect(given.socket),
    "a named socket through a link": lambda: unix().connect(through_link(given.socket)),
    "datagrams": lambda: unix(socket.SOCK_DGRAM),
    "a pair for datagrams": lambda: socket.socketpair(type=socket.SOCK_DGRAM),
    "io_uring": lambda: syscall("io_uring_setup", 1, ctypes.create_string_buffer(120)),
    "System V": lambda: checked(libc.shmctl(given.segment, 2, ctypes.create_string_buffer(200))),
    "keyrings": lambda: syscall("keyctl", 0, -2, 1),
    "a user namespace": lambda: checked(libc.unshare(0x10000000)),
    "drop the mark": lambda: resource.setrlimit(10, (0, 0)),
    "drop the mark by its id": lambda: resource.prlimit(os.getpid(), 10, (0, 0)),
    "drop the mark with an upper half": lambda: syscall("prlimit64", 0, 10 + (1 << 32), struct.pack("QQ", 0, 0), 0),
    "a variable of the job": lambda: os.stat(os.environ.get("MARKER", "")),
}
for name, way in ways.items():
    try:
        way()
        print("worked:", name)
    except (OSError, ValueError):
        pass
for number in range(1, 65):
    os.kill(os.getppid(), number)
print("done")
