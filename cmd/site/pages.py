"""MkDocs hooks that make a site of pages that are written for a clone.

They add pages from outside docs/, expand the patterns of the navigation, and rewrite relative links.
Each file or folder of examples/ to which a page links gets a page of its own, outside the navigation.
"""

import fnmatch
import logging
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit
from xml.etree.ElementTree import Element, SubElement

from example_pages import ROOT, page_name, page_of
from markdown import Extension, Markdown
from markdown.treeprocessors import Treeprocessor
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

OUTSIDE_DOCS = [
    "README.md",
    "CHANGELOG.md",
    "examples/**/README.md",
    "bench/**/README.md",
    "examples/**/*.svg",
]
NOTEBOOK = "examples/notebook.ipynb"
# The tables of these pages get the room of the left side bar.
WIDE_PAGES = ["reference/keys.md"]

log = logging.getLogger("mkdocs.hooks.pages")


def in_site(path: str) -> str:
    """Returns the name in the site of a path of the repository."""
    return "index.md" if path == "README.md" else path.removeprefix("docs/")


def target_of(page: str, link: str) -> str | None:
    """Returns the path in the repository to which a link of a page leads, or None if it leads to no other file."""
    url = urlsplit(link)
    if url.scheme or url.netloc or not url.path:
        return None
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(url.path)))


def is_example(path: str) -> bool:
    return path.partition("/")[0] == "examples" and (ROOT / path).exists()


class Links(Treeprocessor):  # type: ignore[misc]
    """Rewrites the relative links of a page. MkDocs then checks those that stay links."""

    page = ""  # its path in the repository

    def __init__(self) -> None:
        super().__init__()
        self.published: dict[str, str] = {}  # the name in the site, by the path in the repository

    def run(self, root: Element) -> None:
        for link in root.findall(".//a"):
            self.rewrite(link, "href")
        for picture in root.findall(".//img"):
            self.rewrite(picture, "src")
        # In a table, GitHub needs a backslash before each |, even in code. Python-Markdown would show it.
        for code in root.findall(".//td//code"):
            code.text = type(code.text)(code.text.replace("\\|", "|")) if code.text else None
        # A few long defaults would otherwise take the room of the descriptions.
        for head in root.findall(".//tr/th[4][.='meaning']"):
            head.set("style", "width: 50%")

    def rewrite(self, element: Element, attribute: str) -> None:
        written = element.get(attribute, "")
        target = target_of(self.page, written)
        if target is None:
            return
        if target in self.published:
            path = posixpath.relpath(self.published[target], posixpath.dirname(in_site(self.page)) or ".")
            url = urlsplit(written)
            if re.fullmatch(r"L\d+(-L\d+)?", url.fragment):
                url = url._replace(fragment="")  # only GitHub has anchors for lines
            element.set(attribute, url._replace(path=path).geturl())
            return
        if not (ROOT / target).exists():
            log.warning("%s links to %s, which is missing", self.page, written)
        elif element.tag == "img" or is_example(target):
            log.warning(
                "%s needs %s, which the site lacks: add it to OUTSIDE_DOCS in cmd/site/pages.py", self.page, written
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
    included = [file for file in files if file.abs_src_path and file.inclusion.is_included()]
    links.published = {
        source_of(file): file.src_uri for file in included if Path(file.abs_src_path).resolve().is_relative_to(ROOT)
    }
    for source, name in list(links.published.items()):
        if source.endswith("/README.md"):
            links.published[posixpath.dirname(source)] = name  # GitHub shows the README of a folder
    add_examples(files, config)
    files.append(File.generated(config, "site.css", abs_src_path=str(Path(__file__).with_name("site.css"))))
    in_nav = [file.src_uri for file in files.documentation_pages() if not file.inclusion.is_not_in_nav()]
    config.nav = expanded(config.nav, sorted(in_nav))


def source_of(file: File) -> str:
    """Returns the path in the repository from which the links of a file start."""
    if not file.abs_src_path:
        return str(file.src_uri)
    return Path(file.abs_src_path).resolve().relative_to(ROOT).as_posix()


def linked_from(page: File) -> Iterator[str]:
    prose = re.sub(r"(?ms)^(`{3,}).*?^\1", "", page.content_string)
    for link in re.findall(r"\]\(([^)\s]+)", prose):
        if target := target_of(source_of(page), link):
            yield target


def add_examples(files: Files, config: MkDocsConfig) -> None:
    """Adds the notebook and all examples to which a page links, each as a page and as a download."""
    wanted = [NOTEBOOK, *(path for page in files.documentation_pages() for path in linked_from(page))]
    while wanted:
        path = wanted.pop()
        if path in links.published or not is_example(path):
            continue
        place = InclusionLevel.INCLUDED if path == NOTEBOOK else InclusionLevel.NOT_IN_NAV
        page = File.generated(config, page_name(path), content=page_of(path), inclusion=place)
        files.append(page)
        links.published[path] = page.src_uri
        wanted += linked_from(page)
        if (ROOT / path).is_file():
            files.append(File.generated(config, path, abs_src_path=str(ROOT / path), inclusion=InclusionLevel.INCLUDED))


def on_page_markdown(markdown: str, page: Page, **_: object) -> None:
    links.page = source_of(page.file)
    if page.file.src_uri in WIDE_PAGES:
        page.meta["hide"] = ["navigation"]
