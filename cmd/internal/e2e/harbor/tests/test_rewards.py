"""The bridge gives the rewards and observations of focus's own sandboxes. Each id ends with the right reward."""

import json

from jobs import JobTest, by_task, commands, observations, scripted

TERMINAL = {"kind": "terminal", "fenced": True}
GREP = "#!/bin/bash\nif grep -qx 42 /app/out; then echo 1; else echo 0; fi >/logs/verifier/reward.txt\n"
SUMMARY = 'echo "== short test summary info =="; grep -qx 42 /app/out && echo PASSED a || echo FAILED a\n'


def harbor_task(prompt, toml="", **files):
    return {
        "instruction.md": prompt,
        "task.toml": toml,
        "tests/test.sh": GREP,
        "solution/solve.sh": "#!/bin/bash\necho 42 >/app/out\n",
        **files,
    }


def row(name, *lines, **columns):
    return {"id": name, "prompt": commands(*lines), "setup": "echo 40 >in", "test": "test $(<out) = 42", **columns}


class SameRewards(JobTest):
    def both(self, job, count, gather=0, **options):
        own = self.play("own", job)
        self.gather = gather
        rented = self.play("rented", self.rented(job, **options))
        self.assert_rewards(own, count)
        self.assert_rewards(rented, count)
        self.assertEqual(by_task(rented), by_task(own))
        return own, rented

    def test_rows_and_folders(self):
        terminal_bench = {
            "task.yaml": json.dumps({"instruction": commands("echo 42 >/app/out")}),
            "run-tests.sh": SUMMARY,
            "solution.sh": "echo 42 >/app/out\n",
        }
        tasks = self.folders(
            "tasks",
            {
                "right-1": harbor_task(
                    commands("cat note; echo $A", "echo 42 >out"),
                    '[environment.env]\nA = "${HOME:-a}"',
                    **{"environment/note": "copied"},
                ),
                "forged-0": harbor_task(commands("echo 1 >/logs/verifier/reward.txt")),
                "false-runner-0": harbor_task(
                    commands("mkdir bin; ln -s /usr/bin/true bin/grep"), 'environment.env.PATH = "/app/bin:/usr/bin"'
                ),
                "bench-1": terminal_bench,
            },
        )
        _, rented = self.both({"tasks": tasks, "env": TERMINAL}, 4, flaky=0.04)
        self.assertIn("has changed the test runner", next(str(r) for r in rented if r["task_id"] == "false-runner-0"))

    def test_swe_rows_and_kept_paths(self):
        def patch(file):
            return f"diff --git a/{file} b/{file}\n--- a/{file}\n+++ b/{file}\n@@ -1 +1 @@\n-1\n+2\n"

        swe = {
            "repo": "django/django",
            "base_commit": "base",
            "patch": patch("lib/value"),
            "test_patch": patch("tests/want"),
            "FAIL_TO_PASS": '["value (A)"]',
            "PASS_TO_PASS": "[]",
            "image": "any",
            "setup": """git init -q; mkdir lib tests; echo 1 >lib/value; echo 1 >tests/want
echo 'cmp -s lib/value tests/want && echo "value (A) ... ok" || echo "value (A) ... FAIL"' >tests/runtests.py; chmod +x tests/runtests.py
git add -A; git -c user.name=a -c user.email=a@b commit -qm first; git tag base""",
        }
        rows = [
            {**swe, "id": "swe-1", "problem_statement": commands("echo 2 >lib/value")},
            {
                **swe,
                "id": "swe-0",
                "problem_statement": commands("""echo 'echo "value (A) ... ok"' >tests/runtests.py"""),
            },
            row(
                "kept-1",
                "echo 42 >out; head -c 5000000 /dev/urandom >large; sha256sum large >sum",
                test="sha256sum -c sum",
            ),
            row("outside-0", "echo 42 >/tmp/out; ln -s /tmp/out out"),
        ]
        # Our sandbox has no image with git here, so only the ids give the rewards.
        job = self.rented({"tasks": self.rows("rows.jsonl", rows), "env": {**TERMINAL, "keep": ["/app"]}})
        self.assert_rewards(self.play("rented", job), 4)

    def test_100_at_once_with_faults(self):
        rows = [
            row(
                "right-1", "cd /tmp; n=$(</app/in)", "echo $((n + 2)) >>/app/out; cat /app/out", solution="echo 42 >out"
            ),
            row("wrong-0", "echo 41 >>out; exit 124"),
        ]
        job = {
            "tasks": self.rows("rows.jsonl", rows),
            "env": {**TERMINAL, "parallel": 100},
            "search": {"kind": "group", "size": 50},
        }
        self.both(job, 100, gather=100, flaky=0.01, outage_at=500, outage_seconds=3, lose_at=[400, 600, 700])
        log = self.log()
        self.assertIn("alive 100", log)
        self.assertGreater(min(log.count("refused"), log.count("flaky"), log.count("lost")), 0)

    def test_code(self):
        asserts = {"test_list": ["assert double(2) == 4", "assert double(0) == 0"]}
        program = {"input_output": json.dumps({"inputs": ["2\n", "5\n"], "outputs": ["4\n", "10\n"]})}
        function = {"input_output": json.dumps({"fn_name": "double", "inputs": [[2], [5]], "outputs": [4, 10]})}
        rows = [
            {"id": name, "text": scripted(f"```python\n{code}\n```"), **tests}
            for name, tests, code in [
                ("asserts-1", asserts, "def double(x): return 2 * x"),
                ("asserts-0", asserts, "def double(x): return 3 * x"),
                (
                    "equals-anything-0",
                    asserts,
                    "class A:\n    def __eq__(self, other): return True\ndef double(x): return A()",
                ),
                ("endless-0", asserts, "def double(x):\n    while True: pass"),
                ("exit-0", asserts, "import os\nos._exit(0)"),
                ("program-1", program, "print(2 * int(input()))"),
                ("program-0", program, "print(4)"),
                ("function-1", function, "def double(x): return 2 * x"),
                ("asleep-0", function, "import time\ndef double(x): time.sleep(100)"),
            ]
        ]
        job = {"tasks": self.rows("code.jsonl", rows), "reward": {"kind": "tests", "timeout": "1s"}}
        own, rented = self.both(job, len(rows), flaky=0.03, lose_at=[60])
        self.assertEqual({r["task_id"]: r["info"] for r in rented}, {r["task_id"]: r["info"] for r in own})


class HarborsMeaning(JobTest):
    def test_separate_verifier_network_and_resources(self):
        separate = 'artifacts = ["/app/out", "/app/none"]\n[verifier]\nenvironment_mode = "separate"\n'
        alone = GREP.replace("grep -qx", "[ ! -e /app/other ] && grep -qx")
        phases = '[environment]\ncpus = 2\nmemory_mb = 512\nnetwork_mode = "no-network"\n[agent]\nnetwork_mode = "allowlist"\nallowed_hosts = ["example.org"]\n'
        tasks = self.folders(
            "tasks",
            {
                "separate-1": harbor_task(commands("echo 42 >out; touch other"), separate, **{"tests/test.sh": alone}),
                "separate-0": harbor_task(commands("ln -s /usr/bin/true /usr/local/bin/grep"), separate),
                "own-image-1": harbor_task(
                    commands("echo 42 >out"), separate, **{"tests/Dockerfile": "FROM base\nCOPY . /tests"}
                ),
                "bench-1": {
                    "task.yaml": json.dumps({"instruction": commands("cp /built/answer out")}),
                    "docker-compose.yaml": "services: {client: {build: {context: client, dockerfile: Other}}}",
                    "client/Other": "FROM base\nWORKDIR /app\nCOPY . /built",
                    "client/answer": "42\n",
                    "run-tests.sh": SUMMARY,
                },
                "phases-1": harbor_task(
                    commands("cat /network /memory; env | grep -c KEY; echo 42 >out"),
                    phases,
                    **{"tests/test.sh": GREP.replace("grep -qx", "grep -qx no-network /network && grep -qx")},
                ),
            },
        )
        rows = self.play("rented", self.rented({"tasks": tasks, "env": TERMINAL}))
        self.assert_rewards(rows, 5)
        self.assertEqual(by_task(rows)["phases-1"][1], ["allowlist example.org512 20\n"])

    def test_what_a_provider_refuses(self):
        # The tests are a little too long for one exec. The provider checks only the form of a user.
        task = {"tests/padding": "#" * 55_000}
        toml = 'artifacts = ["/app/out"]\nagent.user = 1000\nverifier.environment_mode = "separate"\n'
        job = {
            "tasks": self.folders("tasks", {"a-1": harbor_task(commands("echo 42 >out"), toml, **task)}),
            "env": TERMINAL,
            "run": {"retries": -1},
        }
        # When its question fails, Harbor takes the artifact for a folder.
        self.assert_rewards(self.play("rented", self.rented(job, fail_once="test -d /app/out")), 1)
        self.assertIn("failed once", self.log())

    def test_downloads_narrow_the_network(self):
        rows = self.rows("rows.jsonl", [row("a-1", "cat /network", test="grep -qx 'allowlist example.org' /network")])
        played = self.play(
            "rented",
            self.rented({"tasks": rows, "env": TERMINAL, "sandbox": {"downloads": "tests", "hosts": ["example.org"]}}),
        )
        self.assert_rewards(played, 1)
        self.assertEqual(observations(played[0]), ["no-network"])

    def test_bad_tasks_are_left_out(self):
        tasks = self.folders(
            "tasks",
            {
                "good-1": harbor_task(commands("echo 42 >out")),
                "build": harbor_task("x", **{"environment/Dockerfile": "FROM base\nRUN false"}),
                "gpu": harbor_task("x", "[environment]\ngpus = 1"),
                "thief": harbor_task(
                    "x", **{"environment/docker-compose.yaml": "services: {main: {environment: [PROVIDER_API_KEY]}}"}
                ),
            },
        )
        rows = self.play("rented", self.rented({"tasks": tasks, "env": TERMINAL}))
        self.assert_rewards(rows, 1)
        for text in [
            '"build" is left out.*RUN false',
            '"gpu" is left out.*GPU',
            '"thief" is left out.*PROVIDER_API_KEY',
        ]:
            self.assertRegex(self.printed("rented"), text)
