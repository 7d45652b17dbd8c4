"""Fails if the guides have too few examples."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BLOCK = re.compile(r"```\w*\n(.*?)```", re.DOTALL)
MIN_EXAMPLE_LINES = 50


def main() -> None:
    guides = "\n".join(page.read_text() for page in ROOT.glob("docs/guides/*.md"))
    examples = [line for block in BLOCK.findall(guides) for line in block.splitlines() if line.strip()]
    example_lines = 1000 * len(examples) // len(BLOCK.sub("", guides).split())
    print(f"{example_lines} lines of examples for 1,000 words of the guides' prose (at least {MIN_EXAMPLE_LINES})")
    sys.exit(example_lines < MIN_EXAMPLE_LINES)


if __name__ == "__main__":
    main()
