"""Collects the response templates that TRL, transformers and vLLM publish, and the chat templates of TRL.

Usage: published.py DOWNLOADS FOLDER. It writes FOLDER/templates.json and FOLDER/*.jinja.
"""

import ast
import hashlib
import importlib.util
import json
import os
import re
import shutil
import sys
import tarfile
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

import transformers
from packaging.version import Version

Json = dict[str, Any]

# vLLM's templates are in its tests, which only the source distribution has.
VLLM = "vllm-0.36.0"
VLLM_SHA256 = "bed160ade6d9683b1001be352e5c8f23a32173185044aca96a8d0f23223f369a"


def folder_of(package: str) -> Path:
    found = importlib.util.find_spec(package)
    assert found and found.origin, f"{package} is not installed"
    return Path(found.origin).parent


def templates_in(project: str, source: bytes) -> dict[str, Json]:
    """Runs only the assignments and loops of a module, because an import would load torch and a web server."""
    names: Json = {"transformers": transformers, "Version": Version}
    for statement in ast.parse(source).body:
        if isinstance(statement, ast.Assign | ast.For):
            try:
                exec(compile(ast.Module([statement], []), project, "exec"), names)  # noqa: S102
            except NameError:
                continue
    names |= {key[0]: value for key, value in names.get("_RESPONSE_TEMPLATE_FALLBACKS", {}).items()}
    templates = {f"{project} {name}": v for name, v in names.items() if isinstance(v, dict) and "fields" in v}
    assert templates, f"{project} has no response template"
    return templates


def download_vllm(archive: Path) -> None:
    """Reads the index itself, because pip would also build the package."""
    index = os.environ.get("PIP_INDEX_URL", "https://pypi.org/simple").rstrip("/") + "/vllm/"
    with urllib.request.urlopen(index, timeout=600) as page:
        link = re.search(rf'href="([^"#]*{re.escape(archive.name)})', page.read().decode())
    assert link, f"{index} does not list {archive.name}"
    with urllib.request.urlopen(urllib.parse.urljoin(index, link[1]), timeout=600) as answer:
        archive.write_bytes(answer.read())


def is_whole(archive: Path) -> bool:
    return archive.exists() and hashlib.sha256(archive.read_bytes()).hexdigest() == VLLM_SHA256


def templates_of_vllm(downloads: Path) -> dict[str, Json]:
    archive = downloads / f"{VLLM}.tar.gz"
    if not is_whole(archive):
        download_vllm(archive)
    assert is_whole(archive), f"{archive} has another checksum"
    with tarfile.open(archive) as files:
        tests = files.extractfile(f"{VLLM}/tests/parser/test_chat_parsing.py")
        fixtures = files.extractfile(f"{VLLM}/rust/src/parser/src/unified/hf/fixtures/differential.json")
        assert tests and fixtures
        of_rust = {f"vllm {name}": template for name, template in json.load(fixtures)["templates"].items()}
        return of_rust | templates_in("vllm", tests.read())


def main(downloads: Path, folder: Path) -> None:
    trl = folder_of("trl")
    shutil.copytree(trl / "chat_templates", folder, dirs_exist_ok=True)
    templates = templates_in("trl", (trl / "chat_template_utils.py").read_bytes())
    templates |= templates_in("transformers", (folder_of("transformers") / "cli/serving/utils.py").read_bytes())
    templates |= templates_of_vllm(downloads)
    (folder / "templates.json").write_text(json.dumps(templates))


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
