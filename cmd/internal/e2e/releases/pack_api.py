"""Makes the file of `apidiff -m -w` small enough to commit.

    pack_api.py API OUT.zip.xz

The file is a zip archive with an entry for each package. An entry also has the types that it uses from other
packages, so the entries are compressed together. apidiff ignores the entries of internal packages.
"""

import io
import lzma
import pathlib
import sys
import zipfile

source, target = sys.argv[1:]
uncompressed = io.BytesIO()
with zipfile.ZipFile(source) as whole, zipfile.ZipFile(uncompressed, "w") as public:
    for name in sorted(whole.namelist()):
        if "/internal/" not in name:
            public.writestr(zipfile.ZipInfo(name), whole.read(name))
pathlib.Path(target).write_bytes(lzma.compress(uncompressed.getvalue()))
