"""Starts workers with the files of examples/cluster, on a real scheduler of one node.

python bench/cluster/schedulers.py slurm     needs root, and Debian's slurmctld, slurmd and slurm-client
python bench/cluster/schedulers.py ray       needs the Python package ray, in the version that loopback.py names
"""

import contextlib
import json
import os
import sys
from pathlib import Path
from signal import SIGKILL

from cluster import FOCUS, HERE
from faults import ROOM, Trial
from hosts import LOOPBACK, SWITCH, Host, family, isolate, until
from loopback import ray_settings

EXAMPLES = HERE.parents[1] / "examples/cluster"


def start_slurm(node: Host, cpus: int) -> dict[str, str]:
    """Returns the variables for its commands."""
    settings = f"""ClusterName=test SlurmctldHost={node.name}({node.address}) StateSaveLocation={node.home} SlurmdSpoolDir={node.home}
        SlurmctldPidFile={node.home}/ctld.pid SlurmdPidFile={node.home}/d.pid AuthType=auth/none CredType=cred/none
        ProctrackType=proctrack/linuxproc SelectType=select/cons_tres SelectTypeParameters=CR_CPU SlurmdParameters=config_overrides""".split()
    (node.disk / "slurm.conf").write_text(
        "\n".join(
            [
                *settings,
                f"NodeName={node.name} NodeAddr={node.address} CPUs={cpus}",
                "PartitionName=all Nodes=ALL Default=YES\n",
            ]
        )
    )
    env = {"SLURM_CONF": f"{node.home}/slurm.conf"}
    node.start("slurmctld", "-D", **env)
    until("Slurm listens", lambda: node.listens(6817))
    node.start("slurmd", "-D", **env)
    return env


def slurm(t: Trial, node: Host) -> None:
    env = start_slurm(node, cpus=2)
    array = node.start(
        "sbatch",
        "--array=1-2",
        "--cpus-per-task=1",
        f"--chdir={EXAMPLES.parents[1]}",
        f"--output={node.home}/slurm-%j.out",
        EXAMPLES / "workers.sbatch",
        t.url,
        FOCUS_QUEUE_TOKEN=t.token,
        **env,
    )
    array.succeeds()
    until("both workers are full", lambda: len(t.gate.held("node")) == 2 * ROOM)
    node.start("scancel", "1_1", **env).succeeds()
    until("the cancelled worker has left", lambda: "left" in [worker["state"] for worker in t.progress()["workers"]])
    t.finish(node.start("sh", "-c", "until scontrol show job 1_2 | grep JobState=COMPLETED; do sleep 1; done", **env))


def slurm_training(t: Trial, node: Host) -> None:
    """Runs the coordinator with one worker, and kills its trainer after a checkpoint."""
    env = start_slurm(node, cpus=16)
    latest, log, steps = node.disk / "train-checkpoints/latest.json", node.disk / "train.out", 6
    node.start(
        "sbatch",
        f"--chdir={EXAMPLES.parents[1]}",
        EXAMPLES / "coordinator.sbatch",
        f"--out={node.home}/train",
        f"--steps={steps}",
        FOCUS_QUEUE_TOKEN=t.token,
        PYTHONPATH=str(EXAMPLES.parents[1] / "python"),
        SBATCH_OUTPUT=f"{node.home}/{log.name}",
        **env,
    ).succeeds()
    until("there is a checkpoint", latest.exists)
    for pid in family(1):  # this script is process 1 of its namespace
        with contextlib.suppress(FileNotFoundError):
            if Path(f"/proc/{pid}/cmdline").read_text().startswith("python\0examples/cluster/train.py"):
                os.kill(pid, SIGKILL)
    node.start("sh", "-c", "until scontrol show job 1 | grep JobState=COMPLETED; do sleep 1; done", **env).succeeds()
    assert "try 1 of 20 has ended with code 137" in log.read_text(), log.read_text()
    assert json.loads(latest.read_text())["step"] == steps
    until("no worker is left", lambda: not queued_jobs(node, env))


def queued_jobs(node: Host, env: dict[str, str]) -> list[str]:
    queue = node.start("squeue", "--noheader", **env)
    queue.succeeds()
    return queue.said().splitlines()


def ray(t: Trial, node: Host) -> None:
    env = ray_settings(node.disk) | {"HOME": str(node.home)}  # there the node sees its disk
    node.start("ray", "get-auth-token", "--generate", **env).succeeds()
    head = node.start(
        "ray",
        "start",
        "--head",
        "--block",
        "--node-ip-address=127.0.0.1",
        "--num-cpus=2",
        "--include-dashboard=false",
        PYTHONUNBUFFERED="1",
        **env,
    )
    until("Ray has started", lambda: "Ray runtime started" in head.said())
    driver = node.start(
        sys.executable,
        EXAMPLES / "ray_workers.py",
        t.url,
        "--unencrypted",
        "--workers=2",
        "--cpus=1",
        FOCUS_QUEUE_TOKEN=t.token,
        **env,
    )
    until("both workers are full", lambda: len(t.gate.held("node")) == 2 * ROOM)
    os.kill(next(pid for pid in family(head.pid) if Path(f"/proc/{pid}/comm").read_text() == "focus\n"), SIGKILL)
    until("Ray has replaced the worker", lambda: len(t.gate.held("node")) == 3 * ROOM)
    t.finish(driver)


if __name__ == "__main__":
    scheduler = {"slurm": slurm, "ray": ray}.get(" ".join(sys.argv[1:])) or sys.exit(__doc__)
    isolate(LOOPBACK if scheduler is ray else SWITCH)
    os.environ["PATH"] = f"{Path(FOCUS).parent}:{Path(sys.executable).parent}:{os.environ['PATH']}"
    with Trial() as trial:
        trial.prepare()
        trial.gate.allow(lambda host, task: False)
        trial.start_owner()
        scheduler(trial, trial.host("node"))
        print("the run has the digest of one machine")
        if scheduler is slurm:
            slurm_training(trial, trial.host("other"))
            print("the training has gone on after a kill")
