"""Writes the pages that show the files of examples/, for a reader who has the site and no clone.

Paths are relative to the repository, and so are the links in the pages. pages.py rewrites them for the site.
"""

import html
import json
import posixpath
import re
from pathlib import Path
from urllib.parse import quote

from pygments.lexers import find_lexer_class_for_filename

ROOT = Path(__file__).resolve().parents[2]
# A larger file, such as the schema of jobs, is only a download.
MAX_BYTES = 64 * 1024
# A search for a key should not find each job that has the key. Code needs the room of the side bars.
SOURCE_SETTINGS = "---\nsearch: {exclude: true}\nhide: [navigation, toc]\n---\n\n"
NOTEBOOK_SETTINGS = "---\nhide: [toc]\n---\n\n"


def page_name(path: str) -> str:
    """Returns the name in the site of the page of a file or a folder."""
    return f"{path}/index.md" if (ROOT / path).is_dir() else f"{path}.md"


def page_of(path: str) -> str:
    """Returns the Markdown that shows a file or a folder."""
    source = ROOT / path
    if source.is_dir():
        return SOURCE_SETTINGS + folder_page(source)
    if source.suffix == ".ipynb":
        return NOTEBOOK_SETTINGS + notebook_page(source)
    return SOURCE_SETTINGS + file_page(source)


def folder_page(folder: Path) -> str:
    entries = sorted(entry for entry in folder.iterdir() if not entry.name.startswith((".", "__")))
    return f"# {title(folder)}\n\n" + "".join(f"- {link(entry, folder)}\n" for entry in entries)


def notebook_page(notebook: Path) -> str:
    cells = json.loads(notebook.read_text())["cells"]
    texts = [
        fenced("".join(cell["source"]), "python") if cell["cell_type"] == "code" else "".join(cell["source"])
        for cell in cells
    ]
    how = f"{download(notebook)}, and run it in Jupyter to see the output of its cells."
    return "\n\n".join([texts[0], how, *texts[1:]])


def file_page(file: Path) -> str:
    """Shows a file. Python is followed by the job that runs it, and a job by links to the files that it names."""
    parts = [f"# {title(file)}", shown(file)]
    job = job_of(file)
    if job and job != file:
        parts += [f"## Its job: {link(job, file.parent)}", shown(job)]
    if job and (others := [other for other in named_in(job) if other != file]):
        parts.append("The job also needs " + ", ".join(link(other, file.parent) for other in others) + ".")
    if (file.parent / "README.md").exists():
        parts.append("[The README of this folder](README.md) says more.")
    return "\n\n".join(parts)


def job_of(file: Path) -> Path | None:
    if file.suffix == ".yaml":
        return file
    jobs = [file.with_suffix(".yaml"), file.with_name("job.yaml")]
    return next((job for job in jobs if job.is_file() and file in named_in(job)), None)


def named_in(job: Path) -> list[Path]:
    """Returns the files of examples/ whose paths a job has outside its comments."""
    words = re.findall(r"[\w./-]+\.\w+", re.sub(r"(?m)(^|\s)#.*", "", job.read_text()))
    paths = dict.fromkeys(Path(posixpath.normpath(job.parent / word)) for word in words)
    return [path for path in paths if path.is_relative_to(ROOT / "examples") and path.is_file()]


def shown(file: Path) -> str:
    content = file.read_bytes()
    if len(content) > MAX_BYTES or b"\0" in content:
        return f"{download(file)}. It is too large for a page, or it is no text."
    lexer = find_lexer_class_for_filename(file.name)
    language = lexer.aliases[0] if lexer and lexer.aliases else "text"
    return f"{fenced(content.decode(errors='replace'), language)}\n\n{download(file)}"


def fenced(code: str, language: str) -> str:
    fence = "`" * max([3, *(len(run) + 1 for run in re.findall("`+", code))])
    return f"{fence}{language}\n{code.rstrip()}\n{fence}"


def title(path: Path) -> str:
    return f"`{path.relative_to(ROOT).as_posix()}`"


def link(path: Path, folder: Path) -> str:
    relative = posixpath.relpath(path, folder)
    return f"[`{relative}`]({quote(relative)})"


def download(file: Path) -> str:
    """Links to the file itself, from a page in its folder. A link in Markdown would lead to the page of the file."""
    return f'<a href="{quote(file.name)}" download>Download {html.escape(file.name)}</a>'
