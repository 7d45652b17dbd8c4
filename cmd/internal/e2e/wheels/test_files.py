"""Reads the release in $FOCUS_RELEASE with the tools of others: pip, wheel, twine, Go, and readers of ELF and Mach-O."""

import filecmp
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from elftools.elf.elffile import ELFFile
from macholib import MachO, mach_o

RELEASE = Path(os.environ["FOCUS_RELEASE"])
MACHINES = {"linux-amd64": "x86_64", "linux-arm64": "aarch64", "darwin-amd64": "x86_64", "darwin-arm64": "arm64"}
TARGETS = os.environ["FOCUS_TARGETS"].replace("/", "-").split()


def output(*command):
    return subprocess.check_output(command, text=True)


def one(folder, pattern):
    (path,) = folder.glob(pattern)
    return path


def wheel_of(target):
    family = "manylinux" if target.startswith("linux") else "macosx"
    return one(RELEASE, f"*-{family}*_{MACHINES[target]}.whl")


def chosen_by_pip(platform):
    """Returns the names of the wheels that pip takes for a platform."""
    with tempfile.TemporaryDirectory() as folder:
        flags = ["--no-index", "--no-deps", "--find-links", RELEASE, "--platform", platform, "--dest", folder]
        subprocess.run(
            [sys.executable, "-m", "pip", "--isolated", "download", *flags, "focus-rollouts"],
            capture_output=True,
            check=False,
        )
        return os.listdir(folder)


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        temporary = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.archives = {}
        cls.wheels = {}
        for target in TARGETS:
            output("tar", "-xf", one(RELEASE, f"*-{target}.tar.gz"), "-C", temporary)
            cls.archives[target] = one(temporary, f"focus-*-{target}")
            # Checks the hashes of RECORD.
            output(sys.executable, "-m", "wheel", "unpack", "--dest", temporary / target, wheel_of(target))
            cls.wheels[target] = one(temporary / target, "*")

    def test_checksums_cover_every_file(self):
        checked = subprocess.check_output(["sha256sum", "--check", "--strict", "SHA256SUMS"], cwd=RELEASE, text=True)
        self.assertCountEqual([*re.findall(r"(.+): OK", checked), "SHA256SUMS"], os.listdir(RELEASE))

    def test_twine_accepts_the_wheels(self):
        self.assertEqual(
            output(sys.executable, "-m", "twine", "check", "--strict", *RELEASE.glob("*.whl")).count("PASSED"),
            len(TARGETS),
        )

    def test_wheel_and_archive_have_the_same_files(self):
        for target, archive in self.archives.items():
            with self.subTest(target):
                self.assertCountEqual(os.listdir(archive), ["focus", "LICENSE", "THIRD_PARTY_NOTICES.txt"])
                for file in archive.iterdir():
                    self.assertTrue(filecmp.cmp(file, one(self.wheels[target], f"**/{file.name}"), shallow=False), file)

    def test_go_names_the_platform_and_the_commit(self):
        commit = output("git", "rev-parse", "HEAD").strip()
        for target, archive in self.archives.items():
            with self.subTest(target):
                settings = dict(re.findall(r"\tbuild\t(.+?)=(.*)", output("go", "version", "-m", archive / "focus")))
                self.assertEqual(f"{settings['GOOS']}-{settings['GOARCH']}", target)
                self.assertEqual((settings["vcs.revision"], settings["vcs.modified"]), (commit, "false"))

    def test_notices_name_what_the_linker_names(self):
        for target, archive in self.archives.items():
            with self.subTest(target):
                build = output("go", "version", "-m", archive / "focus")
                linked = {f"{path} {version}" for path, version in re.findall(r"\tdep\t(\S+)\t(\S+)", build)}
                notices = (archive / "THIRD_PARTY_NOTICES.txt").read_text()
                self.assertEqual(
                    set(re.findall(r"^=+\n(\S+ \S+): ", notices, re.MULTILINE)), linked | {"Go " + build.split()[1]}
                )
                for holder in ("2022 OpenAI", "JSON Schema Specification Authors", "Apache Arrow Go\nCopyright"):
                    self.assertTrue(holder in notices, holder)

    def test_the_copy_of_the_licence_of_go_is_current(self):
        root = Path(output("go", "env", "GOROOT").strip())
        self.assertEqual(
            Path("cmd/wheel/licenses/go.txt").read_text(),
            (root / "LICENSE").read_text() + "\n" + (root / "PATENTS").read_text(),
        )

    def test_linux_needs_no_c_library(self):
        for target in {"linux-amd64", "linux-arm64"} & set(TARGETS):
            with self.subTest(target), (self.archives[target] / "focus").open("rb") as file:
                program = ELFFile(file)
                self.assertFalse(
                    {"PT_INTERP", "PT_DYNAMIC"} & {segment["p_type"] for segment in program.iter_segments()}
                )
                self.assertFalse({".symtab", ".debug_info"} & {section.name for section in program.iter_sections()})
                for libc in ("manylinux2014", "musllinux_1_1"):
                    self.assertEqual(chosen_by_pip(f"{libc}_{MACHINES[target]}"), [wheel_of(target).name])

    def test_macos_is_the_least_that_the_program_accepts(self):
        for target in {"darwin-amd64", "darwin-arm64"} & set(TARGETS):
            with self.subTest(target):
                commands = [
                    command for _, command, _ in MachO.MachO(self.archives[target] / "focus").headers[0].commands
                ]
                segments = [
                    command.segname.rstrip(b"\0")
                    for command in commands
                    if isinstance(command, mach_o.segment_command_64)
                ]
                self.assertIn(b"__TEXT", segments)
                self.assertNotIn(b"__DWARF", segments)
                (least,) = [
                    command.minos >> 16 for command in commands if isinstance(command, mach_o.build_version_command)
                ]
                self.assertEqual(chosen_by_pip(f"macosx_{least}_0_{MACHINES[target]}"), [wheel_of(target).name])
                self.assertEqual(chosen_by_pip(f"macosx_{least - 1}_0_{MACHINES[target]}"), [])
