"""Answers the questions of harbor_oracle_test.go with Harbor's own code.

The first argument names a function below. Its arguments come as a JSON list on the input, and its result is printed as JSON.
"""

import asyncio
import fcntl
import importlib.util
import json
import os
import pathlib
import re
import socket
import struct
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import typing
import warnings

import pydantic
from container import Container
from harbor.agents.oracle import OracleAgent
from harbor.models.agent.context import AgentContext
from harbor.models.task.config import TaskConfig, VerifierEnvironmentMode
from harbor.models.task.task import Task
from harbor.models.trial import config as trial_config
from harbor.models.trial.paths import TrialPaths
from harbor.trial.network_policy import resolve_trial_network_plan
from harbor.utils.env import resolve_env_vars
from harbor.verifier.verifier import Verifier


def keys(model=TaskConfig, prefix=""):
    """Returns the full names of the keys of task.toml, and of its sections."""
    found = []
    for name, field in model.model_fields.items():
        found.append(prefix + name)
        for kind in (field.annotation, *typing.get_args(field.annotation)):
            if isinstance(kind, type) and issubclass(kind, pydantic.BaseModel):
                found += keys(kind, f"{prefix}{name}.")
    return found


def read(folders):
    """Returns for each task what Harbor reads, or None if Harbor refuses it."""
    os.environ.clear()  # a sandbox of focus gets no variable of the host
    return [read_task(folder) for folder in folders]


def read_task(folder):
    try:
        task = Task(folder)
        c = task.config
        env = resolve_env_vars(c.environment.env)
    except ValueError:
        return None
    job = trial_config.AgentConfig(), trial_config.EnvironmentConfig(), trial_config.VerifierConfig()
    plan = resolve_trial_network_plan(c, *job, None, verifier_mode=VerifierEnvironmentMode.SHARED)
    policies = plan.agent_env_baseline, plan.agent_phase, plan.verifier_phase
    tests = task.paths.tests_dir
    return {
        "AgentSeconds": c.agent.timeout_sec,
        "TestSeconds": c.verifier.timeout_sec,
        "MemoryMB": c.environment.memory_mb,
        "DiskMB": c.environment.storage_mb,
        "User": "" if c.agent.user is None else str(c.agent.user),
        "Dir": c.environment.workdir,
        "Env": [f"{name}={env[name]}" for name in sorted(env)] or None,
        "Network": ["public" if p.network_mode == "public" else " ".join(["only", *p.allowed_hosts]) for p in policies],
        "Tests": sorted(
            str(name) for name in task.file_filter.select(tests).relative_paths if not (tests / name).is_dir()
        ),
    }


def python_layer(file):
    """Writes a layer with this Python and its pytest in /usr/local, as the image python:3.12 has them."""
    stdlib = pathlib.Path(sysconfig.get_path("stdlib"))
    to = pathlib.Path("usr/local/lib", stdlib.name)
    unused = re.compile(
        r"/(site-packages|test|idlelib|ensurepip|lib2to3|pydoc_data|tkinter|config-[^/]*)$|\.opt-\d\.pyc$"
    )
    files = {"usr/local/bin/python3": os.path.realpath(sys.executable)}
    needed = [
        module
        for module in stdlib.glob("lib-dynload/*")
        if module.name.startswith(("zlib", "_bz2", "_lzma", "_uuid", "binascii", "pyexpat"))
    ]
    libraries = subprocess.run(
        ["ldd", files["usr/local/bin/python3"], *needed], capture_output=True, text=True, check=True
    ).stdout
    for library in map(os.path.normpath, re.findall(r"(/\S+) \(0x", libraries)):
        own = sys.base_prefix != "/usr" and library.startswith(sys.base_prefix + "/")
        files["usr/local/lib/" + os.path.basename(library) if own else library[1:]] = library
    for module in ("pytest", "_pytest", "pluggy", "iniconfig", "packaging", "pygments", "py"):
        spec = importlib.util.find_spec(module)
        source = pathlib.Path(spec.origin).parent if spec.submodule_search_locations else pathlib.Path(spec.origin)
        files[to / "site-packages" / source.name] = source

    def of_root(entry):
        return entry.replace(uid=0, gid=0, mtime=int(entry.mtime), deep=False)

    with tarfile.open(file, "w", dereference=True) as tar:
        tar.add(stdlib, to, filter=lambda entry: None if unused.search(entry.name) else of_root(entry))
        for name, source in files.items():
            tar.add(source, name, filter=of_root)


def play(image_file, plays):
    """Returns the result of each play. This process must be root in new namespaces for mounts and the network."""
    set_flags, up = 0x8914, 1  # SIOCSIFFLAGS and IFF_UP
    with socket.socket() as s:
        fcntl.ioctl(s, set_flags, struct.pack("16sH22x", b"lo", up))
    with tempfile.TemporaryDirectory() as image, tarfile.open(image_file) as saved:
        manifest = json.load(saved.extractfile("manifest.json"))[0]
        for layer in manifest["Layers"]:
            with tarfile.open(fileobj=saved.extractfile(layer)) as tar:
                tar.extractall(
                    image, filter=lambda entry, _: entry.replace(uid=0, gid=0, uname="root", gname="root", deep=False)
                )
        config = json.load(saved.extractfile(manifest["Config"]))["config"]
        return [asyncio.run(play_one(image, config, one["Folder"], one["Command"])) for one in plays]


async def play_one(image, config, folder, command):
    """Follows SingleStepTrial in harbor/trial/single_step.py. Without a command, it plays the reference."""
    task = Task(folder)
    with tempfile.TemporaryDirectory() as trial:
        paths = TrialPaths(pathlib.Path(trial))
        paths.mkdir()
        container = Container(
            image,
            config,
            environment_dir=task.paths.environment_dir,
            environment_name="task",
            session_id="trial",
            trial_paths=paths,
            task_env_config=task.config.environment,
        )
        await container.start(force_build=False)
        try:
            if command:
                await container.exec(command)
            else:
                await OracleAgent(paths.agent_dir, task.task_dir, paths).run(
                    task.instruction, container, AgentContext()
                )
            return await verify(task, paths, container)
        finally:
            await container.stop(delete=True)


async def verify(task, paths, container):
    try:
        result = await asyncio.wait_for(Verifier(task, paths, container).verify(), task.config.verifier.timeout_sec)
    except Exception as error:  # noqa: BLE001 (a trial of Harbor records any error, and has no reward then)
        return {"Error": type(error).__name__}
    return {
        "Rewards": result.rewards,
        "Output": paths.test_stdout_path.read_text() if paths.test_stdout_path.exists() else "",
    }


warnings.simplefilter("ignore", DeprecationWarning)
json.dump(globals()[sys.argv[1]](*json.load(sys.stdin)), sys.stdout)
