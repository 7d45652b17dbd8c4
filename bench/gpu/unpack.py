"""Verifies, joins and unpacks the parts that offline.py has put beside this file. It needs only Python."""

import argparse
import hashlib
import json
import pathlib
import shlex
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent


def problems(python: str, parts: dict[str, str]) -> list[str]:
    found = []
    if python.split(".")[:2] != [str(number) for number in sys.version_info[:2]]:
        found.append(f"the packages are for Python {python}: run this file with that version")
    for name, digest in parts.items():
        if not (HERE / name).is_file():
            found.append(f"{name} is missing: copy it into {HERE}")
        elif hashlib.sha256((HERE / name).read_bytes()).hexdigest() != digest:
            found.append(f"{name} is damaged, or belongs to other parts: copy it again")
    return found


def unpack(parts: list[str], folder: pathlib.Path) -> None:
    folder.mkdir(parents=True)
    with tempfile.TemporaryFile(dir=folder) as whole:
        whole.writelines((HERE / name).read_bytes() for name in parts)
        whole.seek(0)
        with tarfile.open(fileobj=whole, mode="r|xz") as tar:
            tar.extractall(folder, filter="data")
    site, python = shlex.quote(str(folder / "site")), shlex.quote(str(pathlib.Path(sys.executable).parent))
    (folder / "env.sh").write_text(
        f'export PYTHONPATH={site}"${{PYTHONPATH:+:$PYTHONPATH}}" PATH={site}/bin:{python}:"$PATH"\n'
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path, help="a new folder; nothing is installed outside of it")
    folder = parser.parse_args().folder.resolve()
    if folder.exists():
        parser.error(f"{folder} exists: remove it, or name another folder")
    if not (HERE / "parts.json").is_file():
        parser.error(f"{HERE} has no parts.json: copy all files that offline.py has written")
    listed = json.loads((HERE / "parts.json").read_text())
    if found := problems(listed["python"], listed["parts"]):
        sys.exit("\n".join(found))
    unpack(list(listed["parts"]), folder)
    print(f"Next: cd {shlex.quote(str(folder))} && . ./env.sh && python3 bench/gpu")


if __name__ == "__main__":
    main()
