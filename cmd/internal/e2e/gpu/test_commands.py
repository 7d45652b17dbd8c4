"""vLLM's own parser accepts the commands that the recipes start on a GPU, and those that the manual shows."""

import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

from vllm.entrypoints.cli.serve import ServeSubcommand
from vllm.utils.argparse_utils import FlexibleArgumentParser

ROOT = pathlib.Path(__file__).parents[4]
RECIPES = ROOT / "examples/gpu"


def started(recipe):
    """Returns the arguments that run.sh gives vLLM. The stand-in ends at once, which ends the script too."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "vllm").write_text('#!/bin/sh\n[ "$VLLM_SERVER_DEV_MODE" = 1 ] && printf "%s\\n" "$@" >arguments\n')
        (folder / "vllm").chmod(0o755)
        done = subprocess.run(
            [RECIPES / recipe / "run.sh"],
            cwd=folder,
            env={"PATH": f"{folder}:{os.environ['PATH']}", "CHECK_GPUS": "0"},
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        if "the server ended before it was ready" not in done.stderr:
            raise AssertionError(done.stdout + done.stderr)
        return (folder / "arguments").read_text().splitlines()


def shown(page):
    return [
        shlex.split(command)
        for command in re.findall(r"(?m)^(?:\w+=\S+ )*vllm (serve .*)", page.read_text().replace("\\\n", ""))
    ]


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.parser = FlexibleArgumentParser()
        ServeSubcommand().subparser_init(cls.parser.add_subparsers(dest="subparser"))

    def parsed(self, arguments):
        args = self.parser.parse_args(arguments)
        ServeSubcommand().validate(args)
        return args

    def test_a_wrong_flag_is_refused(self):
        with self.assertRaises(SystemExit):
            self.parsed(["serve", "model", "--enable-sleeping"])

    def test_the_recipe_for_one_gpu_starts_what_its_readme_shows(self):
        args = self.parsed(started("loop"))
        self.assertEqual((args.enable_sleep_mode, args.gpu_memory_utilization, args.host), (True, 0.5, "127.0.0.1"))
        (command,) = shown(RECIPES / "loop/README.md")
        self.assertEqual(vars(self.parsed(command)), vars(args) | {"port": 8000})

    def test_the_recipe_for_trl(self):
        args = self.parsed(started("trl"))
        self.assertEqual((args.weight_transfer_config.backend, args.logprobs_mode), ("nccl", "processed_logprobs"))
        (command,) = shown(RECIPES / "trl/README.md")
        self.assertEqual(vars(self.parsed(command)), vars(args) | {"port": 8000})

    # verl builds its command itself, so only the README of its recipe has one.
    def test_the_commands_of_the_manual(self):
        for page in RECIPES / "verl/README.md", ROOT / "docs/guides/models.md":
            with self.subTest(str(page)):
                self.assertTrue([self.parsed(command) for command in shown(page)])
