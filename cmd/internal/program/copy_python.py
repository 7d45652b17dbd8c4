"""Fills the folder of the first argument so that this Python runs in any image, and prints how to start it there.

The second argument is this Python's sandbox.HostPython, as JSON.

The copy starts through the host's own loader, so it needs no library of the image, and sets no variable that
the model's commands would inherit. What lies below /usr is copied, because a mount there would hide the image's files.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

# Wheels may expect these on every Linux.
USUAL_LIBRARIES = (
    "libstdc++.so.6",
    "libgcc_s.so.1",
    "libpthread.so.0",
    "libdl.so.2",
    "librt.so.1",
    "libutil.so.1",
    "libz.so.1",
    "libm.so.6",
)

os.umask(0o022)
folder = Path(sys.argv[1]).resolve()
installation = json.loads(sys.argv[2])
folder.chmod(0o755)
mounts = [str(folder)]


def copy_or_mount(source: Path, to: Path) -> None:
    to.parent.mkdir(parents=True, exist_ok=True)
    if source.is_relative_to("/usr"):
        shutil.copytree(
            source, to, ignore=shutil.ignore_patterns("site-packages", "dist-packages"), ignore_dangling_symlinks=True
        )
    else:
        to.symlink_to(source)
        mounts.append(str(source))


def copy_libraries(files: list[Path]) -> list[str]:
    """Returns the words that start a program with the copies. A static program needs none."""
    listing = subprocess.run(["ldd", *files], capture_output=True, text=True, check=False).stdout
    found = {Path(path).name: Path(path) for path in re.findall(r"(/\S+) \(0x", listing)}
    (folder / "libraries").mkdir()
    system = found["libc.so.6"].parent if "libc.so.6" in found else folder
    for name, path in ({name: system / name for name in USUAL_LIBRARIES} | found).items():
        if path.exists():
            shutil.copy(path, folder / "libraries" / name)
    loaders = [name for name in found if name.startswith("ld-")]
    return [str(folder / "libraries" / loaders[0]), "--library-path", str(folder / "libraries")] if loaders else []


executable = Path(installation["RealExecutable"])
library = Path(installation["Stdlib"])

# The folder gets a Python in base, and a virtual environment of that Python in env.
base, env = folder / "base", folder / "env"
packages = env / "lib" / library.name / "site-packages"
for directory in base / "bin", env / "bin", packages:
    directory.mkdir(parents=True)
shutil.copy(executable, base / "bin" / "python3")
copy_or_mount(library, base / installation["PlatLibDir"] / library.name)
(env / "bin" / "python3").symlink_to(base / "bin" / "python3")
(env / "pyvenv.cfg").write_text(f"home = {base / 'bin'}\ninclude-system-site-packages = false\n")
(env / "lib64").symlink_to("lib")

# addsitedir also runs the .pth files of each folder of packages.
for number, path in enumerate(installation["ImportedPackages"]):
    copy_or_mount(Path(path), folder / f"packages{number}")
    (packages / f"{number}.pth").write_text(f"import site; site.addsitedir({str(folder / f'packages{number}')!r})\n")

loader = copy_libraries([executable, *(library / "lib-dynload").glob("*.so")])
print(json.dumps({"Program": [*loader, str(env / "bin" / "python3"), "-B"], "Mounts": mounts}))
