"""Harbor's own environment podman, with podman-compose. No container has a network."""

import json
import os
import pathlib
import re
import secrets
import shutil
import subprocess
import tarfile

from jobs import JobTest, by_task, commands
from test_rewards import TERMINAL, harbor_task, row
from waiting import wait_until

PROGRAMS = "bash sh base64 cat chmod chown cp dd find grep head id ln mkdir mkfifo mv readlink rm setsid sha256sum sleep stat tail tar test"


class Podman(JobTest):
    def setUp(self):
        super().setUp()
        self.image = f"localhost/focus-test:{secrets.token_hex(8)}"
        programs = {f"usr/bin/{name}": shutil.which(name) for name in PROGRAMS.split()}
        libraries = subprocess.run(["ldd", *programs.values()], capture_output=True, text=True, check=False).stdout
        root = self.home / "image"
        for folder in ["etc", "app", "tmp", "root"]:
            (root / folder).mkdir(parents=True)
        (root / "app").chmod(0o777)
        (root / "bin").symlink_to("usr/bin")
        (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/bash\nuser:x:1000:1000::/tmp:/bin/bash\n")
        with tarfile.open(self.home / "image.tar", "w") as tar:
            tar.add(root, ".")
            for name, source in {
                **programs,
                **{path[1:]: path for path in re.findall(r"(/\S+) \(0x", libraries)},
            }.items():
                tar.add(os.path.realpath(source), name)
        subprocess.run(
            ["podman", "import", "-q", "--change=WORKDIR=/app", self.home / "image.tar", self.image],
            check=True,
            capture_output=True,
        )
        self.addCleanup(subprocess.run, ["podman", "rmi", self.image], capture_output=True)
        # A machine may not allow podman's default limits.
        (self.home / "containers.conf").write_text(
            '[containers]\ndefault_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\n'
        )
        self.env["CONTAINERS_CONF"] = str(self.home / "containers.conf")
        self.env["PATH"] += os.pathsep + str(pathlib.Path(os.environ["FOCUS_HARBOR_PYTHON"]).parent)
        self.service = {"network_mode": "none", "stop_grace_period": "1s"}

    def rented(self, job, **options):
        # With replace, no registry is asked for any image.
        return {
            **super().rented(job),
            "warnings": {"sandbox-online": "ignore"},
            "sandbox": {"harbor": {"type": "podman", "args": options}, "replace": {"*": self.image}},
            "run": {"outage_wait": "10s"},
        }

    def alive(self):
        return subprocess.run(
            ["podman", "ps", "-aq", f"--filter=ancestor={self.image}"], capture_output=True, text=True, check=True
        ).stdout.split()

    def test_several_containers_and_a_separate_verifier(self):
        # The model asks the second container through a pipe. Only the artifact of that container reaches the tests.
        server = "mkfifo -m 666 /shared/ask; read n </shared/ask; echo $$((n + 2)) >/tmp/answer; sleep 1000"
        compose = {
            "services": {
                "main": {**self.service, "volumes": ["shared:/shared"]},
                "adder": {
                    **self.service,
                    "image": self.image,
                    "command": ["bash", "-c", server],
                    "volumes": ["shared:/shared"],
                },
            },
            "volumes": {"shared": {}},
        }
        # The model does not write /app/none, and its container has stopped when the second one is read.
        toml = f"""artifacts = ["/app/none", {{source = "/app/out", service = "adder"}}]
environment.docker_image = "{self.image}"
agent.user = "user"
verifier.environment.docker_image = "{self.image}"
verifier.collect = [{{service = "adder", command = "cp /tmp/answer /app/out"}}]
"""
        task = harbor_task(
            commands("id -un; echo 40 >/shared/ask"),
            toml,
            **{
                "environment/docker-compose.yaml": json.dumps(compose),
                "tests/docker-compose.yaml": json.dumps(
                    {"services": {"main": {**self.service, "volumes": ["./:/tests"]}}}
                ),
                "solution/solve.sh": "#!/bin/bash\necho 40 >/shared/ask\n",
            },
        )
        rows = self.play("rented", self.rented({"tasks": self.folders("tasks", {"adder-1": task}), "env": TERMINAL}))
        self.assertEqual(by_task(rows), {"adder-1": (1, ["user\n"])}, self.printed("rented"))

    def offline(self):
        (self.home / "offline.yaml").write_text(json.dumps({"services": {"main": self.service}}))
        return {"extra_docker_compose": [str(self.home / "offline.yaml")]}

    def test_the_rewards_of_our_sandbox(self):
        build = {"environment/Dockerfile": f"FROM {self.image}\nENV A=built\nUSER user"}
        tasks = self.folders(
            "tasks",
            {
                "right-1": harbor_task(commands("echo $A $HOME; id -un; sleep 100 &", "jobs; echo 42 >out"), **build),
                "wrong-0": harbor_task(commands("echo 41 >out; touch /etc/a"), **build),
            },
        )
        job = {"tasks": tasks, "env": TERMINAL}
        rented = self.play("rented", self.rented(job, **self.offline()))
        self.assert_rewards(rented, 2)
        self.assertEqual(by_task(rented), by_task(self.play("own", job)))

    def test_the_next_start_ends_the_containers_of_a_killed_job(self):
        job = self.rented(
            {"tasks": self.rows("rows.jsonl", [row("a-1", "sleep 100")]), "env": {**TERMINAL, "image": self.image}},
            **self.offline(),
        )
        process = self.start("killed", job)
        wait_until("a container runs", lambda: self.alive())
        self.kill_with_bridge(process)
        self.assertNotEqual(self.alive(), [])
        # This job is refused after its bridge has started.
        self.play("next", {**job, "tasks": "missing.jsonl"}, code=2)
        self.assertNotIn("focus-", self.printed("next"))
