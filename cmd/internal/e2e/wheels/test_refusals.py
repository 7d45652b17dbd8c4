"""What must stop a release. Nothing here compiles."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

REPOSITORY = Path(__file__).parents[4]


def run(folder, *command):
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


class Notices(unittest.TestCase):
    def notices(self, files):
        """Runs notices.py on a program that links the package `inner` of a module with these files."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        sources = {
            "go.mod": "module program\ngo 1.26\nrequire example.com/lib v1.0.0\nreplace example.com/lib => ./lib\n",
            "main.go": 'package main\nimport _ "example.com/lib/inner"\nfunc main() {}\n',
            "lib/go.mod": "module example.com/lib\ngo 1.26\n",
            "lib/inner/inner.go": "package inner\n",
        }
        for name, text in (sources | {f"lib/{name}": text for name, text in files.items()}).items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)
        return run(
            folder, sys.executable, REPOSITORY / "cmd/wheel/notices.py", ".", "notices.txt"
        ), folder / "notices.txt"

    def test_takes_the_files_of_linked_packages(self):
        result, file = self.notices(
            {"COPYING": "<module>", "NOTICE.txt": "<notice>", "inner/LICENSE": "<copied>", "unused/LICENSE": "<unused>"}
        )
        self.assertEqual(result.returncode, 0, result.stderr)
        for text in ("<module>", "<notice>", "<copied>"):
            self.assertIn(text, file.read_text())
        self.assertNotIn("<unused>", file.read_text())

    def test_refuses(self):
        embeds = 'package inner\nimport _ "embed"\n//go:embed words.txt\nvar words string\n'
        cases = [
            ("no licence", {}, "example.com/lib v1.0.0 is linked into the program, but has no licence file"),
            ("only a notice and code", {"NOTICE": "", "license.go": "package lib\n"}, "has no licence file"),
            (
                "unknown data",
                {"LICENSE": "", "inner/data.go": embeds, "inner/words.txt": ""},
                "example.com/lib/inner embeds files",
            ),
        ]
        for name, files, message in cases:
            with self.subTest(name):
                result, file = self.notices(files)
                self.assertEqual(result.returncode, 1)
                self.assertIn(message, result.stderr)
                self.assertFalse(file.exists())


class Release(unittest.TestCase):
    def setUp(self):
        self.clone = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.git("clone", "--quiet", "--shared", "--no-tags", REPOSITORY, ".")

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=", *arguments], cwd=self.clone, check=True)

    def assert_refused(self, arguments, message):
        result = run(self.clone, ".ci/release", *arguments)
        self.assertEqual(result.returncode, 1)
        self.assertIn(message, result.stderr)
        self.assertFalse((self.clone / "out").exists())

    def test_tag_of_another_version(self):
        self.git("tag", "v0.0.7")
        self.assert_refused(["out"], "the commit has the tag v0.0.7")

    def test_program_of_another_version(self):
        (self.clone / "internal/host/release/version.go").write_text('package release\n\nconst Number = "0.0.7"\n')
        self.git("commit", "--quiet", "--all", "--message", "Change the version")
        self.assert_refused(["out"], "version.go has another")

    def test_unknown_target(self):
        self.assert_refused(["out", "linux/amd64", "windows/amd64"], "there is no target windows/amd64")

    def test_folder_in_use(self):
        self.assert_refused(["docs"], "docs is in use")
