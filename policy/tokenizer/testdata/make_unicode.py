"""Makes unicode.json.gz: what Hugging Face's tokenizers library knows about each character.

    pip install tokenizers==0.23.3    # the release that transformers installs
    python make_unicode.py

It also prints the tables of unicode16.go and nfc.go. For those, Python must have the version of Unicode that Go has.
"""

import gzip
import json
import unicodedata
from pathlib import Path

from tokenizers import Regex, normalizers

ALL = "".join(chr(code) for code in range(0x110000) if not 0xD800 <= code < 0xE000)
CATEGORIES = sorted(set(map(unicodedata.category, ALL)))
GROUPS = ["L", "LC", "M", "N", "P", "S", "Z", "C"]
SCRIPTS = ["Arabic", "Common", "Cyrillic", "Garay", "Han", "Hangul", "Hiragana", "Inherited", "Katakana", "Latin"]
OTHERS = [r"\d", r"\s", r"\w", r"[\w]", "(?i:[\ua7ce\ua7d3\ua7d5\ua7cb\U00016ea0])"]


def matches(pattern):
    return set(ALL) - set(normalizers.Replace(Regex(pattern), "").normalize_str(ALL))


def ranges(characters):
    found = []
    for code in sorted(map(ord, characters)):
        if found and found[-1][1] == code - 1:
            found[-1][1] = code
        else:
            found.append([code, code])
    return found


def print_table(title, characters):
    print(f"{title}:", *(f"{{0x{first:X}, 0x{last:X}}}," for first, last in ranges(characters)))


def decomposed(text):
    return unicodedata.normalize("NFD", text)


def probes(character):
    """Returns texts in which a character is composed, reordered, and beside a mark that only focus composes by hand."""
    return [character, decomposed(character), f"a\u0345{character}", f"a{character}\u0301", f"{character}\u07fd"]


sets = {pattern: matches(pattern) for pattern in [rf"\p{{{name}}}" for name in CATEGORIES + GROUPS + SCRIPTS] + OTHERS}
composites = {one for one in ALL if decomposed(one) != one and not "\uac00" <= one <= "\ud7a3"}
marks = set(filter(unicodedata.combining, ALL))
recording = {
    "sets": {pattern: ranges(characters) for pattern, characters in sets.items()},
    "nfc": {text: normalizers.NFC().normalize_str(text) for one in sorted(composites | marks) for text in probes(one)},
}
Path(__file__).with_name("unicode.json.gz").write_bytes(gzip.compress(json.dumps(recording).encode(), mtime=0))

for name in CATEGORIES:
    if differing := {one for one in sets[rf"\p{{{name}}}"] if unicodedata.category(one) != name}:
        print_table(f"{name} only for Hugging Face", differing)

old_decomposed = normalizers.NFD().normalize_str
# U+0334 has the lowest class, and U+0345 the highest. So each known mark changes places with one of them.
newer = {one for one in marks if all(old_decomposed(text) == text for text in (f"a\u0345{one}", f"a{one}\u0334"))}
for one in composites:
    if old_decomposed(one) == one:
        newer |= {part for part in one + decomposed(one) if part > "\uffff"}
print_table("unknown to its NFC", newer)
