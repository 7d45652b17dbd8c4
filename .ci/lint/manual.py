"""Prints the number of words in the manual. It fails only if the guides have too few examples."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BLOCK = re.compile(r"```\w*\n(.*?)```", re.DOTALL)
MIN_EXAMPLE_LINES = 50


def text_of(*patterns: str) -> str:
    return "\n".join(page.read_text() for pattern in patterns for page in ROOT.glob(pattern))


def prose_words(text: str) -> int:
    return len(BLOCK.sub("", text).split())


def main() -> None:
    guides = text_of("docs/guides/*.md")
    words = len(text_of("README.md", "CHANGELOG.md", "docs/**/*.md").split())
    prose = prose_words(guides) + prose_words(text_of("README.md", "docs/tutorial.md"))
    examples = [line for block in BLOCK.findall(guides) for line in block.splitlines() if line.strip()]
    example_lines = 1000 * len(examples) // prose_words(guides)
    print(f"{words} words in the manual")
    print(f"{prose} words of prose in the README, the tutorial and the guides")
    print(f"{example_lines} lines of examples for 1,000 words of the guides (at least {MIN_EXAMPLE_LINES})")
    sys.exit(example_lines < MIN_EXAMPLE_LINES)


if __name__ == "__main__":
    main()
