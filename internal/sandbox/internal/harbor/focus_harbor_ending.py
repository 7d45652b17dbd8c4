"""Records each sandbox before it is made, and ends it.

Each bridge has a folder in the folder of records, and holds the file LOCK there. For each sandbox it has a folder
with the file record.json, which has no option of the job, because options can be keys.
"""

import asyncio
import fcntl
import json
import logging
import os
import pathlib
import re
import shutil
import tempfile
from collections.abc import Callable
from typing import Any

# A start gets this long to finish by itself. One that is cancelled can leave a sandbox whose id nobody knows.
START_GRACE_SECONDS = 30
STOP_SECONDS = 120
# At the end of the job, a stop that fails is tried again after each of these pauses.
LAST_PAUSES = (1, 2, 4)
RETRY_SECONDS = 10


class Complaints(logging.Handler):
    """Keeps the warnings of an environment. Harbor's environments log a stop that has failed, and do not raise."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.texts: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.texts = [*self.texts[-9:], record.getMessage()]


class Record:
    def __init__(self, folder: pathlib.Path, spec: dict[str, Any]) -> None:
        self.folder = folder
        self.spec = spec
        self.name: str = spec["Name"]
        self.environment: Any = None
        self.artifact_handler: Any = None
        self.complaints = Complaints()
        self.starting: asyncio.Task[Any] | None = None
        self.started = False
        self.lock = asyncio.Lock()
        # has_handle says that stop knows the sandbox. The environments of providers forget it at the first stop.
        self.has_handle = True
        # error is that of the last attempt to end it.
        self.error = ""
        self.unconfirmed = False

    def logger(self) -> logging.Logger:
        logger = OwnLogger(self.name)
        logger.addHandler(self.complaints)
        return logger


class OwnLogger(logging.Logger):
    """A logger that is not registered, so a million sandboxes leave no million loggers."""

    def getChild(self, suffix: str) -> "OwnLogger":
        return self


async def end_at_daytona(environment: Any, name: str) -> None:
    from harbor.environments.daytona.environment import DaytonaClientManager, ListSandboxesQuery

    if not environment.options.auto_labels:
        raise LookupError("with auto_labels: false it cannot be found")
    client = await (await DaytonaClientManager.get_instance()).get_client()
    async for sandbox in client.list(ListSandboxesQuery(labels={"harbor.session_id": name})):
        if sandbox.labels.get("harbor.session_id") == name:
            await sandbox.delete()


async def end_at_daytona_v2(environment: Any, name: str) -> None:
    from daytona import AsyncDaytona
    from harbor.environments.daytona_v2.endpoints import require_explicit_daytona_endpoint

    if not environment.options.auto_labels:
        raise LookupError("with auto_labels: false it cannot be found")
    require_explicit_daytona_endpoint("v2")
    async with AsyncDaytona() as client:
        for sandbox in (await client.v2.search(labels={"harbor.session_id": name})).items:
            if (sandbox.labels or {}).get("harbor.session_id") == name:
                await environment._delete_sandbox(sandbox)


async def end_at_thunder(environment: Any, name: str) -> None:
    import thunder_sandbox

    if not environment._owns_sandbox or environment._sandbox_name != name:
        raise LookupError("the job's options name its machine, which others may use too")
    client = environment._new_client()
    try:
        sandbox = await thunder_sandbox.Sandbox.from_name_async(name, workspace=environment._workspace, client=client)
        await sandbox.terminate_async()
    except thunder_sandbox.NotFoundError:
        pass
    finally:
        await client.close_async()


async def end_at_e2b(environment: Any, name: str) -> None:
    from e2b import AsyncSandbox, SandboxQuery

    for sandbox in await AsyncSandbox.list(query=SandboxQuery(metadata={"session_id": name})).next_items():
        if sandbox.metadata.get("session_id") == name:
            await AsyncSandbox.kill(sandbox.sandbox_id)


async def end_at_modal(environment: Any, name: str) -> None:
    import modal

    os.environ["MODAL_SANDBOX_V2"] = "1"  # Harbor makes its sandboxes with this
    try:
        sandbox = await modal.Sandbox.from_name.aio(environment.options.app_name, name)
    except modal.exception.NotFoundError:
        return
    await sandbox.terminate.aio()


# Harbor's interface cannot find a sandbox by its name. These environments give the name to their provider, so the
# SDK that Harbor has installed can.
FINDERS = {
    "DaytonaEnvironment": end_at_daytona,
    "DaytonaV2Environment": end_at_daytona_v2,
    "E2BEnvironment": end_at_e2b,
    "ModalEnvironment": end_at_modal,
    "ThunderEnvironment": end_at_thunder,
}


async def stop_compose(environment: Any) -> None:
    """Ends the containers of docker or podman, which Compose knows by their name.

    stop(delete=True) would also remove the image, which other sandboxes need, and which may exist only on this machine.
    """
    environment._use_prebuilt = bool(environment.task_env_config.docker_image)  # start has not set it after a kill
    await environment._run_docker_compose_command(["down", "--volumes", "--remove-orphans", "--timeout", "0"])
    await environment.stop(delete=False)


async def stop(record: Record) -> None:
    """Ends a sandbox, or raises."""
    environment = record.environment
    classes = [c.__name__ for c in type(environment).__mro__]
    finder = next((FINDERS[name] for name in classes if name in FINDERS), None)
    had_handle = record.has_handle
    record.has_handle = False
    if finder and not had_handle:
        await finder(environment, record.name)
        return
    if "DockerEnvironment" in classes:
        await stop_compose(environment)
        return
    record.complaints.texts = []
    try:
        await environment.stop(delete=True)
    except Exception:
        record.has_handle = had_handle and not finder
        raise
    failed = [text for text in record.complaints.texts if re.search("(?i)fail|error|could not confirm", text)]
    if failed:
        raise RuntimeError(failed[-1])
    if finder and not record.started:
        # The provider may have made the sandbox, and the environment not have learnt its id.
        await finder(environment, record.name)
    record.unconfirmed = not had_handle and not finder


class Ender:
    def __init__(
        self, records: pathlib.Path, kind: str, options: str, create: Callable[[Record, logging.Logger], Any]
    ) -> None:
        """kind is the name of the environment, and options a hash of its options."""
        self.kind = kind
        self.options = options
        self.create = create
        self.live: dict[str, Record] = {}
        self.unconfirmed: list[str] = []
        self.retries: set[asyncio.Task[None]] = set()
        self.closing: asyncio.Task[list[str]] | None = None
        self.slots = asyncio.Semaphore(32)
        records.mkdir(mode=0o700, parents=True, exist_ok=True)
        with open(records / "LOCK", "w") as lock:
            # No other bridge may take the new folder for a stale one before it is locked.
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.others = [folder for folder in records.iterdir() if folder.is_dir()]
            self.folder = pathlib.Path(tempfile.mkdtemp(dir=records))
            self.lock = os.open(self.folder / "LOCK", os.O_WRONLY | os.O_CREAT)
            fcntl.flock(self.lock, fcntl.LOCK_EX)

    def add(self, spec: dict[str, Any]) -> Record:
        """Makes the environment of a sandbox, which has not started yet, and records it."""
        if self.closing:
            raise ConnectionError("the job has ended")
        record = Record(self.folder / spec["Name"], spec)
        try:
            record.environment = self.create(record, record.logger())
            text = json.dumps({"kind": self.kind, "options": self.options, "spec": spec})
            (record.folder / "new.json").write_text(text)
            (record.folder / "new.json").rename(record.folder / "record.json")
        except BaseException:
            shutil.rmtree(record.folder, ignore_errors=True)
            raise
        self.live[record.name] = record
        return record

    async def end(self, name: str) -> None:
        """Ends a sandbox. If that fails, it goes on trying in the background."""
        record = self.live.get(name)
        if record and not await self.try_to_end(record):
            task = asyncio.create_task(self.retry(record))
            self.retries.add(task)
            task.add_done_callback(self.retries.discard)

    async def retry(self, record: Record) -> None:
        await asyncio.sleep(RETRY_SECONDS)
        while not await self.try_to_end(record):
            await asyncio.sleep(RETRY_SECONDS)

    async def try_to_end(self, record: Record) -> bool:
        async with record.lock:
            if not record.folder.exists():
                return True
            cancelled = await cancel_start(record)
            try:
                async with self.slots:
                    await asyncio.wait_for(stop(record), STOP_SECONDS)
            except Exception as error:  # noqa: BLE001 (each SDK has its own)
                record.error = f"{type(error).__name__}: {error}"[-300:]
                return False
            if record.unconfirmed or cancelled:
                self.unconfirmed.append(record.name)
            self.live.pop(record.name, None)
            shutil.rmtree(record.folder, ignore_errors=True)
            return True

    async def end_stale(self) -> list[str]:
        """Ends the sandboxes of bridges that were killed. It returns what the user must know."""
        notes: list[str] = []
        for folder in self.others:
            try:
                with open(folder / "LOCK", "a") as lock:  # noqa: ASYNC230 (nothing else runs yet)
                    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    notes += await self.end_folder(folder)
            except (BlockingIOError, FileNotFoundError):
                pass  # its bridge runs, or has just ended
        return notes + self.take_unconfirmed()

    async def end_folder(self, folder: pathlib.Path) -> list[str]:
        records: list[Record] = []
        foreign: dict[str, list[str]] = {}
        for file in sorted(folder.glob("*/record.json")):
            saved = json.loads(file.read_text())
            record = Record(file.parent, saved["spec"])
            record.has_handle = False
            if saved["kind"] != self.kind:
                foreign.setdefault(saved["kind"], []).append(record.name)
                continue
            if saved["options"] != self.options:
                # Other options can name another account or region, in which the search finds nothing.
                self.unconfirmed.append(record.name)
            try:
                record.environment = self.create(record, record.logger())
            except Exception as error:  # noqa: BLE001 (each SDK has its own)
                record.error = f"{type(error).__name__}: {error}"
            records.append(record)
        await asyncio.gather(*(self.try_to_end(record) for record in records if record.environment))
        notes = [
            f"a job that was killed has left sandboxes at {kind}. A job with that environment ends them: {', '.join(names)}"
            for kind, names in foreign.items()
        ]
        notes += left_note([record for record in records if record.folder.exists()])
        if not notes:
            shutil.rmtree(folder, ignore_errors=True)
        return notes

    def take_unconfirmed(self) -> list[str]:
        names = sorted(set(self.unconfirmed))
        self.unconfirmed = []
        if not names:
            return []
        return [
            f"{self.kind} was asked to end these sandboxes by their names, and cannot confirm that. If they still run, end them at the provider: {', '.join(names)}"
        ]

    async def close(self) -> list[str]:
        """Ends all sandboxes. It returns what the user must know."""
        # focus can exit while it waits for this, as after a second Ctrl-C. The bridge then calls it again, and must wait too.
        self.closing = self.closing or asyncio.create_task(self.end_all())
        return await self.closing

    async def end_all(self) -> list[str]:
        for pause in (0, *LAST_PAUSES):
            if self.live:
                await asyncio.sleep(pause)
                await asyncio.gather(*map(self.try_to_end, list(self.live.values())))
        if not self.live:
            shutil.rmtree(self.folder, ignore_errors=True)
        return left_note(list(self.live.values())) + self.take_unconfirmed()


async def cancel_start(record: Record) -> bool:
    """Waits for a start that still runs, and reports whether it had to be cancelled."""
    starting = record.starting
    if not starting:
        return False
    await asyncio.wait([starting], timeout=START_GRACE_SECONDS)
    cancelled = starting.cancel()
    await asyncio.wait([starting], timeout=STOP_SECONDS)
    return cancelled


def left_note(records: list[Record]) -> list[str]:
    if not records:
        return []
    return [
        f"these sandboxes could not be ended ({records[0].error}), so the next start tries again: {', '.join(record.name for record in records)}"
    ]
