"""A container for Harbor, made with unshare, an overlay and chroot. It shares no code with focus's sandbox.

Each method does what DockerEnvironment in harbor/environments/docker/docker.py has Docker do.
The caller must be root in a mount namespace of its own.
"""

import asyncio
import os
import pathlib
import shutil
import signal
import subprocess
import tarfile
import tempfile

from harbor.environments.base import BaseEnvironment, ExecResult
from harbor.environments.capabilities import EnvironmentCapabilities

NSENTER, ENV, UNSHARE = map(shutil.which, ["nsenter", "env", "unshare"])

START = """set -e
mount -t overlay -o "userxattr,lowerdir=$1,upperdir=upper,workdir=work" overlay root
mkdir -p root/proc root/dev
for name in null zero urandom; do touch root/dev/$name; mount --bind /dev/$name root/dev/$name; done
ln -s /proc/self/fd root/dev/fd
"""


class Container(BaseEnvironment):
    def __init__(self, image, config, **kwargs):
        """image is the folder with the files of the image, and config has its Env and WorkingDir."""
        self.image = image
        self.config = config
        super().__init__(**kwargs)

    @staticmethod
    def type():
        return "unshare"

    @property
    def capabilities(self):
        return EnvironmentCapabilities()

    def _validate_definition(self):
        pass

    async def start(self, force_build):
        self.create()
        await self._upload_environment_dir_after_start()
        await self.ensure_dirs(["/logs/agent", "/logs/verifier", "/logs/artifacts"])

    async def stop(self, delete):
        self.remove()

    def create(self):
        self.folder = pathlib.Path(tempfile.mkdtemp())
        self.root = self.folder / "root"
        for name in ("root", "upper", "work"):
            (self.folder / name).mkdir()
        subprocess.run(["sh", "-c", START, "sh", self.image], cwd=self.folder, check=True)
        first = [
            "--pid",
            "--kill-child",
            f"--root={self.root}",
            "--mount-proc",
            "/bin/sh",
            "-c",
            "echo; exec /bin/sleep infinity",
        ]
        self.unshare = subprocess.Popen([UNSHARE, *first], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        assert self.unshare.stdout.readline(), "the container did not start"
        self.pid = int(pathlib.Path(f"/proc/{self.unshare.pid}/task/{self.unshare.pid}/children").read_text())

    def remove(self):
        os.kill(self.pid, signal.SIGKILL)
        self.unshare.communicate()
        subprocess.run(["umount", "--lazy", self.root], check=True)
        shutil.rmtree(self.folder)

    async def exec(self, command, cwd=None, env=None, timeout_sec=None, user=None):
        assert self._resolve_user(user) in (None, "root")
        variables = ["HOME=/root", *self.config["Env"], *map("=".join, (self._merge_env(env) or {}).items())]
        cwd = cwd or self.task_env_config.workdir or self.config["WorkingDir"]
        enter = [
            NSENTER,
            f"--target={self.pid}",
            "--pid",
            "--mount",
            ENV,
            "-i",
            *variables,
            UNSHARE,
            f"--root={self.root}",
            f"--wd={cwd}",
        ]
        with tempfile.TemporaryFile() as output:
            process = await asyncio.create_subprocess_exec(
                *enter, "bash", "-c", command, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
            code = await asyncio.wait_for(process.wait(), timeout_sec)
            output.seek(0)
            return ExecResult(stdout=output.read().decode(errors="replace"), return_code=code)

    def inside(self, work):
        """Calls a function in a process whose root is that of the container, so that no link there leads to the host."""
        pid = os.fork()
        if pid == 0:
            try:
                os.chroot(self.root)
                os.chdir("/")
                work()
                os._exit(0)
            finally:
                os._exit(1)
        if os.waitpid(pid, 0)[1]:
            raise RuntimeError("the copy has failed")

    async def upload_dir(self, source_dir, target_dir):
        with tempfile.TemporaryFile(buffering=0) as archive:
            pack(source_dir, ".", archive)
            self.inside(lambda: unpack(archive, target_dir, "fully_trusted"))

    async def download_dir(self, source_dir, target_dir):
        self.download(source_dir, ".", target_dir)

    async def download_file(self, source_path, target_path):
        self.download(source_path, os.path.basename(target_path), os.path.dirname(target_path))

    def download(self, source, name, folder):
        with tempfile.TemporaryFile(buffering=0) as archive:
            self.inside(lambda: pack(source, name, archive))
            unpack(archive, folder, "data")

    async def upload_file(self, source_path, target_path):
        raise NotImplementedError("neither the verifier nor the oracle agent uploads one file")


def pack(source, name, archive):
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.add(source, name)


def unpack(archive, folder, trust):
    archive.seek(0)
    with tarfile.open(fileobj=archive, mode="r:") as tar:
        tar.extractall(folder, numeric_owner=True, filter=trust)
