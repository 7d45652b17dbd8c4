"""Does what honest programs do, and prints a line for each. landlock_linux_test.go compares that between isolations."""

import asyncio
import concurrent.futures
import getpass
import multiprocessing
import os
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
import threading
from multiprocessing import shared_memory
from pathlib import Path


def work_with_files(folder):
    top = Path(folder, "top")
    (top / "a/b").mkdir(parents=True)
    file = top / "a/file"
    file.write_text("some text")
    file.chmod(0o640)
    os.utime(file, (5, 7))
    os.chown(file, os.getuid(), os.getgid())
    shutil.copy2(file, top / "copy")
    os.rename(top / "copy", top / "a/b/moved")
    os.link(file, top / "hard")
    os.symlink(file.absolute(), top / "soft")
    os.symlink(os.__file__, top / "library")
    os.truncate(top / "soft", 4)
    with open(top / "soft", "a") as opened:
        os.fchmod(opened.fileno(), 0o600)
        os.utime(opened.fileno(), (1, 2))
    os.mkfifo(top / "fifo")
    sqlite3.connect(top / "db").execute("create table t (a)")
    with tarfile.open(top / "all.tar", "w") as archive:
        archive.add(top / "a", "a")
    shutil.unpack_archive(top / "all.tar", top / "unpacked")
    stats = [os.stat(top / name) for name in ["hard", "a/b/moved", "unpacked/a/file"]]
    found = [
        [(s.st_mode, s.st_size, s.st_mtime, s.st_nlink) for s in stats],
        sorted(str(p.relative_to(top)) for p in top.rglob("*")),
        os.readlink(top / "soft") == str(file.absolute()),
        len((top / "library").read_text()) == (top / "library").stat().st_size,
        os.access(file, os.W_OK),
        [os.path.exists(f"{path}/") for path in [file, top]],
        shutil.disk_usage(top).total > 0,
        subprocess.check_output(["cat", file]),
    ]
    shutil.rmtree(top)
    return found, top.exists()


def test_files_in_the_working_folder():
    return work_with_files(".")


def test_files_in_a_temporary_folder():
    with tempfile.TemporaryDirectory() as folder:
        return work_with_files(folder)


def test_files_at_fixed_paths():
    return [
        work_with_files(folder)
        for folder in ["/tmp", "/app", "/dev/shm", "/var/tmp", "/data/new", Path.home() / ".cache/x"]
    ]


def test_the_umask_holds_at_fixed_paths():
    modes = []
    for mask in [0o077, 0]:
        before = os.umask(mask)
        for make in [Path.touch, Path.mkdir, os.mkfifo]:
            path = Path(f"/tmp/{make.__name__}{mask}")
            make(path)
            modes.append(path.stat().st_mode)
        os.umask(before)
    return modes


def test_a_script_in_a_temporary_folder():
    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder, "script")
        script.write_text("#!/bin/sh\necho a | tr a b >out; cat out >/dev/stdout; echo >/dev/null")
        script.chmod(0o755)
        return subprocess.check_output([script], cwd=folder)


def test_a_fifo_in_a_temporary_folder():
    with tempfile.TemporaryDirectory() as folder:
        return subprocess.check_output(f"mkfifo {folder}/a; echo a >{folder}/a & cat {folder}/a", shell=True)


def test_the_usual_programs():
    script = """set -e; echo a >a; cp -p a b; mv b c; ls -l >/dev/null; id >/dev/null; df . >/dev/null; date >/dev/null
        mkdir -p /tmp/usual/b/c; tar cf /tmp/usual/x c; tar xf /tmp/usual/x -C /tmp/usual/b/c; touch /tmp/usual/t
        ln -s t /tmp/usual/l; sed -i s/a/b/ a; find /tmp/usual | sort; rm -r /tmp/usual"""
    return subprocess.check_output(script, shell=True)


def test_the_python_can_be_started():
    return os.access(sys.executable, os.X_OK), subprocess.check_output([sys.executable, "-c", "print(1)"], cwd="/tmp")


def test_the_python_cannot_be_changed():
    return os.access(os.__file__, os.W_OK)


def test_the_user_has_a_name():
    return getpass.getuser(), socket.gethostbyname("localhost"), socket.gethostbyname(socket.gethostname())


def test_threads():
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return list(pool.map(lambda n: Path(f"/tmp/{n}").write_text("a" * n), range(20)))


def test_asyncio():
    async def main():
        child = await asyncio.create_subprocess_exec("echo", "a", stdout=subprocess.PIPE)
        return await child.communicate()

    return asyncio.run(main())


def test_pools():
    results = []
    for method in ["fork", "spawn", "forkserver"]:
        with multiprocessing.get_context(method).Pool(2) as pool:
            results.append(pool.map(abs, [-1, -2]))
    return results


def test_a_manager():
    with multiprocessing.Manager() as manager:
        return dict(manager.dict(a=1))


def test_shared_memory():
    first = shared_memory.SharedMemory(create=True, size=8)
    first.buf[0] = multiprocessing.Value("b", 7).value
    second = shared_memory.SharedMemory(first.name)
    first.unlink()
    return second.buf[0]


def test_sockets_of_files():
    received = []
    for name in ["socket", "/tmp/socket", "\0abstract"]:
        with socket.socket(socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as client:
            server.bind(name)
            server.listen()
            client.connect(name)
            client.send(b"a")
            received.append(server.accept()[0].recv(1))
    return received


def test_clients_wait_for_a_full_queue():
    with socket.socket(socket.AF_UNIX) as server:
        server.bind("queue")
        server.listen(0)
        threads = [threading.Thread(target=socket.socket(socket.AF_UNIX).connect, args=["queue"]) for _ in range(4)]
        for thread in threads:
            thread.start()
        return len([server.accept() for _ in threads])


def test_no_server_answers():
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", int(sys.argv[1])))


def test_signals_to_children():
    child = subprocess.Popen(["sleep", "100"])
    leader = subprocess.Popen(["sleep", "100"], start_new_session=True)
    os.setpriority(os.PRIO_PROCESS, child.pid, 19)
    os.sched_setaffinity(child.pid, os.sched_getaffinity(0))
    child.terminate()
    os.killpg(leader.pid, signal.SIGKILL)
    return child.wait(), leader.wait()


def test_signals_to_itself():
    got = []
    signal.signal(signal.SIGUSR1, lambda number, _: got.append(number))
    os.kill(os.getpid(), signal.SIGUSR1)
    signal.raise_signal(signal.SIGUSR1)
    return got


def test_its_own_entries_in_proc():
    return [
        len(Path("/proc", name).read_text()) > 0
        for name in ["self/status", f"{os.getpid()}/statm", "meminfo", "cpuinfo"]
    ]


if __name__ == "__main__":
    for name, test in list(globals().items()):
        if name.startswith("test_"):
            print(name, test(), flush=True)
