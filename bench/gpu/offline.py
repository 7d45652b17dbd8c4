"""Packs focus, this benchmark and the Python packages that another machine lacks, for use without a network.

That machine must have Linux on x86-64. This one needs uv. There, `python3 OUT/unpack.py FOLDER` unpacks the parts.
"""

import argparse
import hashlib
import importlib.metadata
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
CLONE = HERE.parents[1]
# The checks read these paths of the clone.
SOURCES = ("bench/gpu", "bench/memory", "bench/readme", "examples/gpu", "policy/tinylm/model", "README.md", "LICENSE")
PLATFORM = "x86_64-manylinux_2_28"
PIN = re.compile(r"^([A-Za-z0-9][\w.-]*)==([^\s+;]+)", re.MULTILINE)


def pins(text: str) -> dict[str, str]:
    """Returns the version of each package, without a local part such as +cu130, which a registry does not know."""
    return {re.sub(r"[-_.]+", "-", name).lower(): version for name, version in PIN.findall(text)}


def lines(versions: dict[str, str]) -> list[str]:
    return [f"{name}=={version}" for name, version in versions.items()]


def uv(*words: object, **variables: str) -> None:
    if subprocess.call(["uv", "--quiet", *map(str, words)], env=os.environ | variables, stdout=subprocess.DEVNULL):
        sys.exit("uv has failed, and nothing is packed")


def build_wheel(work: pathlib.Path) -> pathlib.Path:
    uv("build", "--wheel", "--out-dir", work, CLONE, GOOS="linux", GOARCH="amd64")
    return next(work.glob("*.whl"))


def missing(wanted: list[str], installed: dict[str, str], target: list[str], work: pathlib.Path) -> dict[str, str]:
    """Returns the packages that the target lacks, or has in a version that does not fit.

    Its torch is never replaced, because that build fits its driver and takes gigabytes.
    """
    kept = {name: version for name, version in installed.items() if name == "torch"}
    (work / "wanted.txt").write_text("\n".join(wanted + lines(kept)))
    resolved = work / "resolved.txt"
    resolved.write_text("\n".join(lines(installed)))  # uv prefers the versions that its output has already
    uv("pip", "compile", *target, work / "wanted.txt", "--output-file", resolved)
    needed = pins(resolved.read_text())
    return {name: version for name, version in needed.items() if installed.get(name) != version}


def write_commands(site: pathlib.Path) -> None:
    """Replaces the commands that uv has written, because those name the Python of this machine."""
    (site / "bin").mkdir(exist_ok=True)
    for package in importlib.metadata.distributions(path=[str(site)]):
        for entry in package.entry_points.select(group="console_scripts"):
            command = site / "bin" / entry.name
            command.write_text(
                "#!/usr/bin/env python3\nimport pkgutil, sys\n"
                f"if __name__ == '__main__':\n    sys.exit(pkgutil.resolve_name('{entry.module}:{entry.attr}')())\n"
            )
            command.chmod(0o755)


def write_archive(archive: pathlib.Path, site: pathlib.Path, leave_out: list[str]) -> None:
    def kept(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
        path = pathlib.PurePosixPath(member.name)
        return None if any(map(path.match, ["__pycache__", *leave_out])) else member

    with tarfile.open(archive, "w:xz", preset=3, dereference=True) as tar:
        tar.add(site, "site", filter=kept)
        for source in SOURCES:
            tar.add(CLONE / source, source, filter=kept)


def split(archive: pathlib.Path, size: int, out: pathlib.Path) -> dict[str, str]:
    """Returns the name and the SHA-256 of each part."""
    digests = {}
    with archive.open("rb") as whole:
        for number, part in zip(itertools.count(1), iter(lambda: whole.read(size), b"")):
            name = f"part-{number:03}"
            (out / name).write_bytes(part)
            digests[name] = hashlib.sha256(part).hexdigest()
    return digests


def pack(args: argparse.Namespace, installed: dict[str, str], work: pathlib.Path) -> None:
    wheel = (args.wheel or build_wheel(work)).resolve()
    target = ["--python-version", args.python_version, "--python-platform", PLATFORM, "--only-binary", ":all:"]
    added = missing([f"focus-rollouts[trl,peft] @ {wheel.as_uri()}", *args.requirements], installed, target, work)
    print("packing focus", *lines(added), sep=", ", flush=True)
    uv("pip", "install", *target, "--no-deps", "--target", work / "site", wheel, *lines(added))
    write_commands(work / "site")
    write_archive(work / "archive", work / "site", args.leave_out)

    args.out.mkdir(parents=True)
    parts = split(work / "archive", int(args.part_mib * 2**20), args.out)
    (args.out / "parts.json").write_text(json.dumps({"python": args.python_version, "parts": parts}, indent=1))
    shutil.copy(HERE / "unpack.py", args.out)
    print(f"Copy the {len(parts) + 2} files of {args.out} into one folder there, and run its unpack.py")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=pathlib.Path, help="a new folder for the parts")
    parser.add_argument("requirements", nargs="*", help="further packages, such as vllm")
    parser.add_argument("--python-version", required=True, help="that of the other machine, such as 3.12")
    parser.add_argument("--freeze", type=pathlib.Path, required=True, help="the output of `pip freeze` there")
    parser.add_argument("--part-mib", type=float, default=1024, help="the size of a part (default: %(default)s)")
    parser.add_argument("--leave-out", action="append", default=[], metavar="PATTERN", help="such as 'site/vllm/_moe*'")
    parser.add_argument("--wheel", type=pathlib.Path, help="a wheel of focus for Linux (default: builds this clone)")
    args = parser.parse_intermixed_args()
    problems = {
        "this script needs uv: run pip install uv": not shutil.which("uv"),
        f"{args.out} exists: remove it, or name another folder": args.out.exists(),
        "--python-version must be like 3.12": not re.fullmatch(r"3\.\d+(\.\d+)?", args.python_version),
        "--part-mib must be at least 0.01": not 0.01 <= args.part_mib < 2**20,
        f"there is no file {args.freeze}: write it with `pip freeze` on the other machine": not args.freeze.is_file(),
    }
    if found := [problem for problem, holds in problems.items() if holds]:
        parser.error("; ".join(found))
    with tempfile.TemporaryDirectory() as work:
        pack(args, pins(args.freeze.read_text()), pathlib.Path(work))


if __name__ == "__main__":
    main()
