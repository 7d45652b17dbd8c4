"""MkDocs hooks that make a site of pages that are written for a clone.

They add pages from outside docs/, expand the patterns of the navigation, and rewrite relative links.
"""

import fnmatch
import logging
import posixpath
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit
from xml.etree.ElementTree import Element, SubElement

from markdown import Extension, Markdown
from markdown.treeprocessors import Treeprocessor
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
OUTSIDE_DOCS = [
    "README.md",
    "CHANGELOG.md",
    "examples/*/README.md",
    "examples/*/*/README.md",
    "bench/**/README.md",
    "examples/**/*.svg",
]

log = logging.getLogger("mkdocs.hooks.pages")


def in_site(path: str) -> str:
    """Returns the name in the site of a path of the repository."""
    return "index.md" if path == "README.md" else path.removeprefix("docs/")


class Links(Treeprocessor):  # type: ignore[misc]
    """Rewrites the relative links of a page. MkDocs then checks those that stay links."""

    page = ""  # its path in the repository
    published: frozenset[str] = frozenset()  # the paths in the repository that the site has

    def run(self, root: Element) -> None:
        for link in root.findall(".//a"):
            self.rewrite(link, "href")
        for picture in root.findall(".//img"):
            self.rewrite(picture, "src")
        # In a table, GitHub needs a backslash before each |, even in code. Python-Markdown would show it.
        for code in root.findall(".//td//code"):
            code.text = type(code.text)(code.text.replace("\\|", "|")) if code.text else None

    def rewrite(self, element: Element, attribute: str) -> None:
        written = element.get(attribute, "")
        url = urlsplit(written)
        if url.scheme or url.netloc or not url.path:
            return
        target = posixpath.normpath(posixpath.join(posixpath.dirname(self.page), unquote(url.path)))
        if f"{target}/README.md" in self.published:
            target += "/README.md"  # GitHub shows the README of a folder
        if target in self.published:
            path = posixpath.relpath(in_site(target), posixpath.dirname(in_site(self.page)) or ".")
            element.set(attribute, url._replace(path=path).geturl())
            return
        if not (ROOT / target).exists():
            log.warning("%s links to %s, which is missing", self.page, written)
        elif element.tag == "img":
            log.warning(
                "%s shows %s, which the site lacks: add it to OUTSIDE_DOCS in cmd/site/pages.py", self.page, written
            )
        to_plain_text(element, target)


def to_plain_text(link: Element, target: str) -> None:
    """Turns a link to source code into text that names the path, because the repository has no URL."""
    link.tag = "span"
    link.attrib.clear()
    if target in "".join(link.itertext()):
        return
    note = SubElement(link, "span")
    note.text = " ("
    path = SubElement(note, "code")
    path.text = target
    path.tail = ")"


links = Links()


class LinksExtension(Extension):  # type: ignore[misc]
    def extendMarkdown(self, md: Markdown) -> None:
        md.treeprocessors.register(links, "links_of_a_clone", 1)  # just before MkDocs reads the links, at 0


def expanded(entries: list[Any], pages: list[str]) -> list[Any]:
    """Replaces each pattern by the pages that match it, and removes those from `pages`."""
    nav: list[Any] = []
    for entry in entries:
        if isinstance(entry, str):
            matching = fnmatch.filter(pages, entry)
            pages[:] = [page for page in pages if page not in matching]
            nav += matching
            continue
        [(title, below)] = entry.items()
        if isinstance(below, str):
            nav += [{title: page} for page in expanded([below], pages)]
        else:
            nav.append({title: expanded(below, pages)})
    return nav


def on_config(config: MkDocsConfig) -> None:
    config.markdown_extensions.append(LinksExtension())


def on_files(files: Files, config: MkDocsConfig) -> None:
    for pattern in OUTSIDE_DOCS:
        for path in ROOT.glob(pattern):
            files.append(File.generated(config, in_site(path.relative_to(ROOT).as_posix()), abs_src_path=str(path)))
    sources = [
        Path(file.abs_src_path).resolve() for file in files if file.abs_src_path and file.inclusion.is_included()
    ]
    links.published = frozenset(path.relative_to(ROOT).as_posix() for path in sources if path.is_relative_to(ROOT))
    files.append(File.generated(config, "site.css", abs_src_path=str(Path(__file__).with_name("site.css"))))
    config.nav = expanded(config.nav, sorted(file.src_uri for file in files.documentation_pages()))


def on_page_markdown(markdown: str, page: Page, **_: object) -> None:
    links.page = Path(page.file.abs_src_path).resolve().relative_to(ROOT).as_posix()
