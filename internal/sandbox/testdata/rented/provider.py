"""A provider for tests, as a class of Harbor. Its sandboxes are namespaces that outlive their bridge, and have this
machine's /usr and no network. It shares no code with focus's own sandboxes.

Each sandbox has a folder in `folder`, and the file `log` there has a line for each call.
"""

import asyncio
import os
import pathlib
import random
import shutil
import signal
import subprocess
import time

from harbor.environments.base import (
    BaseEnvironment,
    ExecResult,
    SandboxBuildFailedError,
)
from harbor.environments.capabilities import EnvironmentCapabilities
from harbor.environments.options import EnvironmentOptions

START = """set -e
mkdir -p root/{usr,etc,proc,dev,root,tmp,opt,var} upper work
chmod 1777 root/tmp
mount -t overlay -o userxattr,volatile,lowerdir=/usr,upperdir=upper,workdir=work overlay root/usr
mount -t proc proc root/proc
for name in bin sbin lib lib64; do ln -s usr/$name root/$name; done
for name in null zero urandom; do : >root/dev/$name; mount --bind /dev/$name root/dev/$name; done
ln -s /proc/self/fd root/dev/fd
ln -s fd/0 root/dev/stdin; ln -s fd/1 root/dev/stdout; ln -s fd/2 root/dev/stderr
echo root:x:0:0::/root:/bin/bash >root/etc/passwd
exec chroot root sh -c 'echo ready; exec sleep 3600 >/dev/null'
"""
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


class Options(EnvironmentOptions):
    folder: str
    api_key: str = ""
    # latency is added to each call, and start_seconds after a sandbox is made.
    latency: float = 0
    start_seconds: float = 0
    # flaky is the share of calls that fail: before or after their effect, or with status 429.
    flaky: float = 0
    # quota is the most sandboxes at once.
    quota: int = 0
    # The call with the number outage_at begins an outage. It is also down while `folder` has the file `down`.
    outage_at: int = 0
    outage_seconds: float = 0
    # An exec with one of these numbers destroys its sandbox.
    lose_at: tuple[int, ...] = ()
    # In each sandbox, the first exec with this text fails.
    fail_once: str = ""


class ApiError(Exception):
    def __init__(self, status_code, text):
        super().__init__(text)
        self.status_code = status_code


class Provider(BaseEnvironment):
    options_model = Options
    calls = 0
    execs = 0
    down_until = 0.0
    chance = random.Random(1)

    @staticmethod
    def type():
        return "test-provider"

    @classmethod
    def preflight(cls, kwargs=None):
        super().preflight(kwargs)
        if not os.environ.get("PROVIDER_API_KEY"):
            raise SystemExit("The provider requires PROVIDER_API_KEY to be set.")

    @property
    def capabilities(self):
        return EnvironmentCapabilities(
            disable_internet=True, dynamic_network_policy=True, network_allowlist=True, network_allowlist_hostnames=True
        )

    def _validate_definition(self):
        self.folder = pathlib.Path(self.options.folder)
        self.home = self.folder / self.session_id

    def log(self, text):
        with open(self.folder / "log", "a") as log:
            print(text, file=log)

    async def request(self, name):
        """Does what each call of a remote API does first."""
        o = self.options
        Provider.calls += 1
        if Provider.calls == o.outage_at:
            Provider.down_until = time.monotonic() + o.outage_seconds
        await asyncio.sleep(o.latency)
        if os.environ["PROVIDER_API_KEY"].startswith("wrong"):
            raise ApiError(401, f"the key {os.environ['PROVIDER_API_KEY']} is not known")
        if time.monotonic() < Provider.down_until or (self.folder / "down").exists():
            self.log("refused")
            raise RuntimeError(f"something went wrong with {os.environ['PROVIDER_API_KEY']} and {o.api_key}")
        self.maybe_fail()
        self.log(name)

    def maybe_fail(self):
        if Provider.chance.random() < self.options.flaky / 2:
            self.log("flaky")
            raise Provider.chance.choice(
                [ApiError(429, "slow down"), ApiError(503, "try again"), ConnectionResetError("reset by peer")]
            )

    async def start(self, force_build):
        await self.request("start")
        alive = len(list(self.folder.glob("focus-*")))
        if self.options.quota and alive >= self.options.quota:
            self.log("over quota")
            raise ApiError(400, "Total CPU limit exceeded")
        self.home.mkdir()
        self.log(f"alive {alive + 1}")
        command = [
            "unshare",
            "--map-root-user",
            "--mount",
            "--net",
            "--pid",
            "--fork",
            "--kill-child",
            "bash",
            "-c",
            START,
        ]
        process = subprocess.Popen(  # noqa: ASYNC220
            command,
            cwd=self.home,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
            env={"PATH": PATH},
        )
        (self.home / "outer").write_text(str(process.pid))
        self.process = process
        with process.stdout:
            assert await asyncio.to_thread(process.stdout.readline), "the sandbox did not start"
        self.pid = int(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text())
        await asyncio.sleep(self.options.start_seconds)
        await self._apply_network_policy(self.network_policy)
        self.path("/memory").write_text(f"{self.task_env_config.memory_mb} {self.task_env_config.cpus}")
        await self.build()
        await self._upload_environment_dir_after_start()
        self.maybe_fail()

    async def build(self):
        """Plays the lines RUN and COPY of a Dockerfile."""
        dockerfile = self.environment_dir / "Dockerfile"
        self.workdir = "/"
        for line in dockerfile.read_text().splitlines() if dockerfile.exists() else []:
            word, rest = line.split(" ", 1)
            if word == "WORKDIR":
                self.workdir = rest
                self.path(rest).mkdir(parents=True)
            elif word == "COPY":
                shutil.copytree(self.environment_dir, self.path(rest.split()[1]), dirs_exist_ok=True)
            elif word == "RUN" and (await self.run(rest, self.workdir, {})).return_code:
                raise SandboxBuildFailedError(f"the step {line} has failed")

    async def _apply_network_policy(self, policy):
        self.path("/network").write_text(" ".join([policy.network_mode.value, *policy.allowed_hosts]))

    def destroy(self):
        outer = self.home / "outer"
        try:
            pid = int(outer.read_text())
            if os.readlink(f"/proc/{pid}/cwd") == str(self.home):
                os.kill(pid, signal.SIGKILL)
        except (OSError, ValueError):
            pass  # it has not started, or has ended

    async def stop(self, delete):
        await self.request("stop")
        self.destroy()
        if hasattr(self, "process"):
            await asyncio.to_thread(self.process.wait)
        while self.home.exists():
            await asyncio.to_thread(
                subprocess.run, ["sh", "-c", 'chmod -R u+rwx "$0/work"; rm -rf "$0"', self.home], capture_output=True
            )

    def path(self, name):
        return pathlib.Path(f"/proc/{self.pid}/root{name}")

    async def run(self, command, cwd, env):
        enter = [
            "nsenter",
            f"--target={self.pid}",
            "--user",
            "--preserve-credentials",
            "--mount",
            "--net",
            "--pid",
            "--root",
            "--wd",
        ]
        process = await asyncio.create_subprocess_exec(
            *enter,
            "bash",
            "-c",
            f"cd {cwd} || exit; {command}",
            env={"PATH": PATH, "HOME": "/root", **env},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        output, _ = await process.communicate()
        # Providers add lines of their own, cut long outputs, and can only return text.
        return ExecResult(
            stdout="a notice of the provider\n" + output.decode(errors="replace")[:100_000],
            return_code=process.returncode,
        )

    async def exec(self, command, cwd=None, env=None, timeout_sec=None, user=None):
        await self.request("exec")
        # These are the rules of Modal's SDK, and of su in Harbor's daytona and modal.
        if len(command) > 2**16:
            raise ValueError("the command is too long")
        if isinstance(user, str) and user.isdecimal():
            return ExecResult(stderr=f"su: user {user} does not exist", return_code=1)
        if self.options.fail_once and self.options.fail_once in command and not hasattr(self, "has_failed"):
            self.has_failed = True
            self.log("failed once")
            raise ApiError(503, "try again")
        Provider.execs += 1
        if Provider.execs in self.options.lose_at:
            self.log("lost")
            self.destroy()
        result = await self.run(
            command, cwd or self.task_env_config.workdir or self.workdir, self._merge_env(env) or {}
        )
        self.maybe_fail()
        return result

    async def upload_file(self, source_path, target_path):
        await self.request("upload")
        shutil.copy(source_path, self.path(target_path))

    async def upload_dir(self, source_dir, target_dir):
        await self.request("upload")
        shutil.copytree(source_dir, self.path(target_dir), dirs_exist_ok=True)

    async def download_file(self, source_path, target_path):
        await self.request("download")
        shutil.copy(self.path(source_path), target_path)

    async def download_dir(self, source_dir, target_dir):
        await self.request("download")
        shutil.copytree(self.path(source_dir), target_dir, dirs_exist_ok=True)
