"""Packs made-up wheels with the real uv, which may ask no registry, and unpacks them for a Python without packages."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
VERSION = "{}.{}".format(*sys.version_info)


def wheel(folder, name, version, *needs, command=""):
    module = name.replace("-", "_")
    info = f"{module}-{version}.dist-info"
    path = folder / f"{module}-{version}-py3-none-any.whl"
    metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\nProvides-Extra: trl\nProvides-Extra: peft\n"
    with zipfile.ZipFile(path, "w") as file:
        file.writestr(f"{module}/__init__.py", f"def main(): print('{name} {version}')")
        file.writestr(f"{module}/kernels.bin", "large")
        file.writestr(f"{info}/METADATA", metadata + "".join(f"Requires-Dist: {need}\n" for need in needs))
        file.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        file.writestr(f"{info}/entry_points.txt", f"[console_scripts]\n{command or name} = {module}:main\n")
        file.writestr(f"{info}/RECORD", "")
    return path


class Offline(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "torch", "transformers", "typing-extensions":
            wheel(self.dir, name, "1.0")
            wheel(self.dir, name, "2.0")
        wheel(self.dir, "trl", "1.0", "torch", "transformers>=2", "typing-extensions")
        wheel(self.dir, "vllm", "1.0", "torch==1.0")
        wheel(self.dir, "vllm", "2.0", "torch==2.0")
        self.focus = wheel(self.dir, "focus-rollouts", "1.0", 'trl; extra == "trl"', command="focus")
        freeze = "torch==1.0+cu130\ntransformers==1.0\nTyping_Extensions==1.0\n-e /own\nown @ file:///own.whl\n"
        (self.dir / "freeze.txt").write_text(freeze)
        settings = f'no-index = true\noffline = true\nno-cache = true\nfind-links = ["{self.dir}"]\n'
        (self.dir / "uv.toml").write_text(settings)

    def call(self, *command):
        variables = {"PATH": os.environ["PATH"], "UV_CONFIG_FILE": str(self.dir / "uv.toml")}
        return subprocess.run(command, cwd=self.dir, env=variables, capture_output=True, text=True, check=False)

    def pack(self, *more, version=VERSION):
        flags = "--python-version", version, "--freeze", "freeze.txt", "--wheel", self.focus, "--part-mib", "0.25"
        return self.call(sys.executable, HERE / "offline.py", "parts", *flags, *more)

    def unpack(self):
        return self.call(sys.executable, "-S", "parts/unpack.py", "new place")

    def test_the_target_gets_what_it_lacks_and_keeps_its_torch(self):
        self.assertEqual(self.pack("vllm", "--leave-out", "site/vllm/*.bin").stderr, "")
        sizes = [part.stat().st_size for part in sorted(self.dir.glob("parts/part-*"))]
        self.assertEqual(set(sizes[:-1]), {2**18})
        self.assertEqual(self.unpack().stderr, "")
        site = self.dir / "new place/site"
        self.assertEqual(
            sorted(info.stem for info in site.glob("*.dist-info")),
            ["focus_rollouts-1.0", "transformers-2.0", "trl-1.0", "vllm-1.0"],
        )
        self.assertEqual([(site / name / "kernels.bin").exists() for name in ("trl", "vllm")], [True, False])
        used = self.call("sh", "-c", "cd 'new place' && . ./env.sh && focus && vllm && python3 bench/gpu --help")
        self.assertRegex(used.stdout, "^focus-rollouts 1.0\nvllm 1.0\nusage: python bench/gpu", used.stderr)

    def test_a_package_that_needs_another_torch_is_refused(self):
        self.assertRegex(self.pack("vllm==2.0").stderr, r"(?s)torch==2.0.*nothing is packed")
        self.assertFalse((self.dir / "parts").exists())

    def test_all_problems_are_named_before_anything_is_unpacked(self):
        self.assertEqual(self.pack(version="3.13" if VERSION == "3.12" else "3.12").stderr, "")
        (self.dir / "parts/part-001").unlink()
        (self.dir / "parts/part-002").write_text("cut off")
        self.assertRegex(self.unpack().stderr, "for Python 3.1.*\npart-001 is missing.*\npart-002 is damaged")
        self.assertFalse((self.dir / "new place").exists())


if __name__ == "__main__":
    unittest.main()
