"""Answers the calls of bridge.go with Harbor's own factory and interface. The frames are those of package wire."""

import asyncio
import contextlib
import json
import logging
import os
import pathlib
import shutil
import signal
import struct
import sys
import tempfile
from typing import Any

from focus_harbor_ending import Ender, Record
from harbor.environments.factory import EnvironmentFactory
from harbor.models.task.config import ArtifactConfig, EnvironmentConfig, NetworkPolicy
from harbor.models.trial.config import EnvironmentConfig as JobConfig
from harbor.models.trial.paths import TrialPaths

Request = dict[str, Any]

# serve.bash answers within 20 seconds. The rest is for a slow provider.
EXEC_SECONDS = 120
TRANSFER_SECONDS = 1800
ARTIFACTS = "/logs/artifacts"
# These options would keep a sandbox alive, or change what focus decides.
REFUSED_OPTIONS = ("type", "import_path", "delete", "stream", "keep_containers", "extra_allowed_hosts")


class Failure(Exception):
    """An error with one of the kinds that outage.go decides by."""

    def __init__(self, kind: str, text: str) -> None:
        super().__init__(text)
        self.kind = kind


def describe(error: BaseException) -> dict[str, str]:
    """Returns an error for package wire. Its text has the HTTP status, for which the SDKs have different names."""
    if isinstance(error, Failure):
        return {"Kind": error.kind, "Text": str(error)}
    text = f"{type(error).__name__}: {error}"
    for holder in (error, getattr(error, "response", None)):
        status = getattr(holder, "status_code", None) or getattr(holder, "status", None)
        if isinstance(status, int):
            text = f"status {status}: {text}"
            break
    return {"Kind": "", "Text": text}


def job_config(name: str, args: Request) -> Any:
    """Returns Harbor's settings. An option that is none of its general ones goes to the class, as with --ek."""
    for key in REFUSED_OPTIONS:
        if key in args or key in args.get("kwargs", {}):
            raise Failure("", f"the option {key} cannot be used with focus: remove it")
    general = {key: value for key, value in args.items() if key in JobConfig.model_fields}
    general["kwargs"] = {
        **general.get("kwargs", {}),
        **{key: value for key, value in args.items() if key not in general},
    }
    if ":" in name:
        return JobConfig(import_path=name, **general)
    names = EnvironmentFactory.registered_names()
    if name not in names:
        raise Failure("", f"Harbor has no such environment. Name a class as module:Class, or one of {', '.join(names)}")
    return JobConfig(type=name, **general)


def network(policy: Request) -> Any:
    if not policy["Restricted"]:
        return NetworkPolicy()
    return NetworkPolicy(
        network_mode="allowlist" if policy["Hosts"] else "no-network", allowed_hosts=policy["Hosts"] or []
    )


def user_of(r: Request) -> str | int | None:
    """Returns an id as a number. Harbor's daytona and modal give a text to su, which knows only names."""
    user: str = r["User"]
    return int(user) if user.isdecimal() else user or None


class Bridge:
    """Each public method answers the call with its name."""

    def __init__(self) -> None:
        self.config: Any = None
        self.ender: Ender | None = None

    async def open(self, r: Request) -> Request:
        sys.path.insert(0, os.getcwd())  # for a class of the user
        self.config = job_config(r["Type"], r["Args"] or {})
        EnvironmentFactory.validate_options(self.config)
        EnvironmentFactory.validate_resource_policies(self.config)
        EnvironmentFactory.run_preflight(self.config.type, self.config.import_path, self.config.kwargs)
        self._check_packages()
        self.ender = Ender(pathlib.Path(r["Records"]), r["Type"], r["Options"], self._create)
        # A pipe that nobody reads after a kill of focus would make each print raise, also one within stop.
        os.dup2(os.open(os.devnull, os.O_WRONLY), 2)
        os.dup2(2, 1)
        return {"Folder": str(self.ender.folder), "Notes": await self.ender.end_stale()}

    def _check_packages(self) -> None:
        """Makes an environment and does not start it, because some notice a missing extra only in their constructor."""
        with tempfile.TemporaryDirectory() as folder:
            spec = {
                "Name": "focus-check",
                "Key": "focus-check",
                "Folder": folder,
                "Section": {"docker_image": "python:3.12"},
            }
            record = Record(
                pathlib.Path(folder, "trial"),
                {**spec, "Network": [{"Restricted": False}], "Verifier": False, "HasTests": False},
            )
            # A refusal of this task says nothing about the tasks of the job.
            with contextlib.suppress(ValueError, RuntimeError, OSError):
                self._create(record, record.logger())

    def _create(self, record: Record, logger: logging.Logger) -> Any:
        paths = TrialPaths(trial_dir=record.folder)
        paths.mkdir()
        spec = record.spec
        return EnvironmentFactory.create_environment_from_config(
            config=self.config.model_copy(update={"extra_docker_compose": [], "mounts": None})
            if spec["Verifier"]
            else self.config,
            environment_dir=pathlib.Path(spec["Folder"]),
            environment_name=spec["Key"],
            session_id=spec["Name"],
            trial_paths=paths,
            task_env_config=EnvironmentConfig.model_validate(spec["Section"]),
            logger=logger,
            network_policy=network(spec["Network"][0]),
            phase_network_policies=[network(policy) for policy in spec["Network"][1:]],
            **({"enable_environment_dir_upload": False} if spec["HasTests"] else {}),
            **({"mounts": self.config.mounts} if self.config.mounts and not spec["Verifier"] else {}),
        )

    def _environment(self, r: Request) -> Any:
        assert self.ender
        return self.ender.live[r["Name"]].environment

    async def start(self, r: Request) -> None:
        assert self.ender
        try:
            record = self.ender.add(r)
        except Exception as error:
            # The constructor checks the task against what the environment can do, such as GPUs or no network.
            kind = "job" if isinstance(error, (ImportError, TypeError)) else "unsupported"
            raise Failure(
                "" if isinstance(error, (ConnectionError, TimeoutError)) else kind, describe(error)["Text"]
            ) from error
        record.starting = asyncio.current_task()
        try:
            environment = record.environment
            await asyncio.wait_for(
                environment.start(force_build=self.config.force_build), environment.task_env_config.build_timeout_sec
            )
            record.started = True
            if not r["Verifier"]:
                await environment.run_healthcheck()
        finally:
            record.starting = None

    async def stop(self, r: Request) -> None:
        assert self.ender
        await self.ender.end(r["Name"])

    async def close(self, r: Request) -> list[str]:
        return await self.ender.close() if self.ender else []

    async def exec(self, r: Request) -> str:
        call = self._environment(r).exec(r["Command"], cwd=r["Dir"] or None, timeout_sec=EXEC_SECONDS, user=user_of(r))
        result = await asyncio.wait_for(call, EXEC_SECONDS + 30)
        return f"{result.stdout or ''}\n{result.stderr or ''}"

    async def upload(self, r: Request) -> None:
        await asyncio.wait_for(self._environment(r).upload_file(pathlib.Path(r["From"]), r["To"]), TRANSFER_SECONDS)

    async def download(self, r: Request) -> None:
        await asyncio.wait_for(self._environment(r).download_file(r["From"], pathlib.Path(r["To"])), TRANSFER_SECONDS)

    async def network(self, r: Request) -> None:
        environment = self._environment(r)
        # Any other environment has one policy for all phases. Its constructor has refused a task that needs more.
        if environment.capabilities.dynamic_network_policy:
            await asyncio.wait_for(environment.set_network_policy(network(r["Policy"])), EXEC_SECONDS)

    async def hook(self, r: Request) -> None:
        call = self._environment(r).service_exec(
            r["Command"], service=r["Service"], timeout_sec=r["Seconds"], user=user_of(r)
        )
        await asyncio.wait_for(call, r["Seconds"] + EXEC_SECONDS)

    async def stop_main(self, r: Request) -> None:
        await asyncio.wait_for(self._environment(r).stop_service("main"), EXEC_SECONDS)

    async def collect(self, r: Request) -> None:
        """Downloads the artifacts of some services, as _collect_artifacts_phased in harbor/trial/trial.py does."""
        assert self.ender
        record = self.ender.live[r["Name"]]
        # One handler serves all services, because the first one that names a path keeps it.
        record.artifact_handler = record.artifact_handler or artifact_handler(r)
        # Harbor builds on what is in the folder. Its manifest would repeat the failures of earlier calls, and a call
        # that has failed can leave a folder in the place of a file. So each call begins with an empty one.
        attempt = pathlib.Path(r["Folder"]).with_name("attempt")
        await asyncio.to_thread(shutil.rmtree, attempt, ignore_errors=True)
        call = record.artifact_handler.download_artifacts(
            record.environment, attempt, source_artifacts_dir=ARTIFACTS, services=r["Services"]
        )
        for entry in (await asyncio.wait_for(call, TRANSFER_SECONDS)).entries:
            # Harbor goes on without a file that has failed. After an outage, that would give a right solution the reward 0.
            if entry.status == "failed" and not await is_missing(record.environment, entry):
                raise Failure("", f"the artifact {entry.source} could not be downloaded")
        await asyncio.to_thread(
            shutil.copytree, attempt, r["Folder"], symlinks=True, copy_function=os.rename, dirs_exist_ok=True
        )

    async def deliver(self, r: Request) -> None:
        """Uploads the artifacts, as _run_separate_verifier in harbor/trial/trial.py does."""
        environment = self._environment(r)
        await asyncio.wait_for(environment.empty_dirs(["/logs/verifier"], chmod=True), EXEC_SECONDS)
        call = artifact_handler(r).upload_artifacts(
            environment, pathlib.Path(r["Folder"]), source_artifacts_dir=ARTIFACTS, target_artifacts_dir=ARTIFACTS
        )
        await asyncio.wait_for(call, TRANSFER_SECONDS)


async def is_missing(environment: Any, entry: Any) -> bool:
    """Reports whether the sandbox says that an artifact does not exist. An error that quotes the command does not count."""
    check = environment.service_exec(
        'test -e "$P" || echo "focus-missing-$((1+1))"',
        service=entry.service,
        cwd="/",
        env={"P": entry.source},
        user="root",
    )
    return "focus-missing-2" in ((await asyncio.wait_for(check, EXEC_SECONDS)).stdout or "")


def artifact_handler(r: Request) -> Any:
    from harbor.trial.artifact_handler import ArtifactHandler

    artifacts = [a if isinstance(a, str) else ArtifactConfig.model_validate(a) for a in r["Artifacts"] or []]
    return ArtifactHandler(artifacts=artifacts, logger=logging.getLogger("focus"))


async def answer(bridge: Bridge, call: Request, writer: asyncio.StreamWriter) -> None:
    frame = {"ID": call["ID"]}
    try:
        frame["Body"] = await getattr(bridge, call["Op"])(call["Body"])
    except (Exception, SystemExit, asyncio.CancelledError) as error:  # noqa: BLE001 (the checks of keys raise SystemExit)
        frame["Error"] = describe(error)
    header = json.dumps(frame).encode()
    if not writer.is_closing():
        writer.write(struct.pack(">II", len(header), 0) + header)


async def serve(calls: int, answers: int) -> None:
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), os.fdopen(calls, "rb"))
    transport, protocol = await loop.connect_write_pipe(asyncio.streams.FlowControlMixin, os.fdopen(answers, "wb"))
    writer = asyncio.StreamWriter(transport, protocol, None, loop)
    # A scheduler sends its signal to all processes. focus then lets its rollouts end, and closes the input.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        loop.add_signal_handler(number, lambda: None)
    bridge = Bridge()
    running: set[asyncio.Task[None]] = set()
    try:
        while True:
            length, _ = struct.unpack(">II", await reader.readexactly(8))
            task = asyncio.create_task(answer(bridge, json.loads(await reader.readexactly(length)), writer))
            running.add(task)
            task.add_done_callback(running.discard)
    except asyncio.IncompleteReadError:
        await bridge.close({})
    os._exit(0)  # a thread of an SDK must not keep the process alive


def main() -> None:
    # What Harbor and its programs print or read must not touch the frames.
    calls, answers = os.dup(0), os.dup(1)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    asyncio.run(serve(calls, answers))


if __name__ == "__main__":
    main()
