"""Prints the number of words in the manual. It fails if the manual is too long, or if the guides have too few examples."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BLOCK = re.compile(r"```\w*\n(.*?)```", re.DOTALL)
GENERATED_PAGES = {"keys.md", "metrics.md", "python.md", "templates.md"}
GENERATED_LIST = ".ci/generate -->\n"  # the list of warnings.md follows this mark
UPGRADING = ROOT / "docs/upgrading.md"  # holds the older releases of the changelog, so it grows with each release
MAX_WRITTEN_WORDS = 54_000
MIN_EXAMPLE_LINES = 50


def written_part(page: pathlib.Path) -> str:
    if page.name in GENERATED_PAGES:
        return ""
    if page.name == "warnings.md":
        return page.read_text().partition(GENERATED_LIST)[0]
    return page.read_text()


def main() -> None:
    pages = [page for page in ROOT.glob("docs/**/*.md") if page != UPGRADING]
    total = sum(len(page.read_text().split()) for page in pages)
    written = sum(len(written_part(page).split()) for page in pages)
    guides = "\n".join(page.read_text() for page in ROOT.glob("docs/guides/*.md"))
    examples = [line for block in BLOCK.findall(guides) for line in block.splitlines() if line.strip()]
    example_lines = 1000 * len(examples) // len(BLOCK.sub("", guides).split())
    print(f"{written} written words in docs (at most {MAX_WRITTEN_WORDS}), and {total - written} generated ones")
    print(f"{len(guides.split())} words in the guides")
    print(f"{example_lines} lines of examples for 1,000 words of their prose (at least {MIN_EXAMPLE_LINES})")
    sys.exit(written > MAX_WRITTEN_WORDS or example_lines < MIN_EXAMPLE_LINES)


if __name__ == "__main__":
    main()
