"""release.py OUT TAGS [OS/ARCH...] builds the files of a release. .ci/release runs it in a fresh checkout, with pinned tools."""

import gzip
import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
import zipfile
from pathlib import Path

TARGETS = ["linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64"]
VERSION_FILES = [
    "internal/host/release/version.go",
    "python/focus_rollouts/__init__.py",
    "python/pyproject.toml",
]
# These settings say where Go finds modules and keeps its caches. They do not change the program, because go.sum pins each module.
KEPT_GO_SETTINGS = [
    "GOAUTH",
    "GOCACHE",
    "GOINSECURE",
    "GOMODCACHE",
    "GONOPROXY",
    "GONOSUMDB",
    "GOPATH",
    "GOPROXY",
    "GOSUMDB",
    "GOTMPDIR",
]


def output(*command: str) -> str:
    return subprocess.check_output(command, text=True).strip()


def checked_version(tags: list[str]) -> str:
    """Returns the version of this commit, on which its files and tags must agree."""
    version: str = tomllib.loads(Path("pyproject.toml").read_text())["project"]["version"]
    for file in VERSION_FILES:
        if f' = "{version}"\n' not in Path(file).read_text():
            sys.exit(f"pyproject.toml has the version {version}, but {file} has another: give both the same version")
    for tag in tags:
        if re.match(r"v?\d", tag) and tag != f"v{version}":
            sys.exit(
                f"the commit has the tag {tag}, but its version needs the tag v{version}: change the tag or the version"
            )
    return version


def build_environment() -> dict[str, str]:
    """Returns an environment in which no setting of the user, such as GOFLAGS or GOAMD64, changes a byte."""
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith(("GO", "CGO", "HATCH", "PYTHON"))
    }
    environment.update(json.loads(output("go", "env", "-json", *KEPT_GO_SETTINGS)))
    environment.update(
        PATH=output("go", "env", "GOROOT") + "/bin" + os.pathsep + os.environ["PATH"],
        GOENV="off",
        GOWORK="off",
        GOTOOLCHAIN="local",
        GOFLAGS="-buildvcs=true",  # `focus version` names the commit
        SOURCE_DATE_EPOCH=output("git", "show", "--no-patch", "--format=%ct"),
    )
    return environment


def build_wheel(target: str, folder: Path, environment: dict[str, str]) -> Path:
    system, architecture = target.split("/")
    before = set(folder.iterdir())
    built = subprocess.run(
        [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", folder],
        env={**environment, "GOOS": system, "GOARCH": architecture},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if built.returncode != 0:
        sys.exit(f"{built.stdout}\nthe wheel for {target} was not built")
    (wheel,) = set(folder.iterdir()) - before
    return wheel


def write_archive(wheel: Path, archive: Path, time: int) -> None:
    """Packs the wheel's program and licences for users without Python. No owner, umask or clock of this machine goes in."""
    top = archive.name.removesuffix(".tar.gz")
    with (
        zipfile.ZipFile(wheel) as source,
        gzip.GzipFile(archive, "wb", compresslevel=6, mtime=0) as packed,
        tarfile.open(fileobj=packed, mode="w", format=tarfile.USTAR_FORMAT) as tar,
    ):
        modes = {name: 0o644 for name in source.namelist() if ".dist-info/licenses/" in name}
        modes["focus_program/focus"] = 0o755
        for name, mode in sorted(modes.items()):
            content = source.read(name)
            member = tarfile.TarInfo(f"{top}/{Path(name).name}")
            member.size = len(content)
            member.mode = mode
            member.mtime = time
            tar.addfile(member, io.BytesIO(content))


def main(out: Path, tags: list[str], targets: list[str]) -> None:
    for target in targets:
        if target not in TARGETS:
            sys.exit(f"there is no target {target}: choose from {', '.join(TARGETS)}")
    if out.exists() and (not out.is_dir() or any(out.iterdir())):
        sys.exit(f"{out} is in use: name an empty or a new folder")
    version = checked_version(tags)
    environment = build_environment()
    print(
        f"focus {version}, commit {output('git', 'rev-parse', 'HEAD')}, {output('go', 'env', 'GOVERSION')}", flush=True
    )

    # The files move to OUT at the end, so that a failed build leaves no partial release.
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        for target in dict.fromkeys(targets):
            wheel = build_wheel(target, folder, environment)
            archive = folder / f"focus-{version}-{target.replace('/', '-')}.tar.gz"
            write_archive(wheel, archive, int(environment["SOURCE_DATE_EPOCH"]))
        sums = "".join(
            f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in sorted(folder.iterdir())
        )
        out.mkdir(parents=True, exist_ok=True)
        for file in sorted(folder.iterdir()):
            shutil.move(file, out)
    (out / "SHA256SUMS").write_text(sums)
    print(sums, end="")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2].split(), sys.argv[3:] or TARGETS)
