#!/usr/bin/python3
"""Writes FoldingData.swift, beside this file, from ICU. Needs Debian's python3-icu."""

import importlib
import re
import sys
import textwrap
from collections.abc import Iterable
from pathlib import Path

try:
    # PyICU has no type stubs.
    icu = importlib.import_module("icu")
except ImportError:
    sys.exit("generate-tables.py needs PyICU: apt-get install python3-icu")

TABLE_END = 0x32400  # FoldingTable.size: the end of the Han ideographs.
MAX_EXPANSION = 4
STYLED_LETTER = re.compile(
    r"(?:(?:NEGATIVE (?:CIRCLED|SQUARED)|SQUARED) LATIN (?:CAPITAL|SMALL) LETTER"
    r"|LATIN LETTER SMALL CAPITAL|REGIONAL INDICATOR SYMBOL LETTER) ([A-Z])"
)

NOTICE = """\
The data is derived from ICU and the Unicode Character Database, under this notice:

Copyright © 1991-2022 Unicode, Inc. All rights reserved. Distributed under the Terms of Use in \
https://www.unicode.org/copyright.html.

Permission is hereby granted, free of charge, to any person obtaining a copy of the Unicode data \
files and any associated documentation (the "Data Files") or Unicode software and any associated \
documentation (the "Software") to deal in the Data Files or Software without restriction, \
including without limitation the rights to use, copy, modify, merge, publish, distribute, and/or \
sell copies of the Data Files or Software, and to permit persons to whom the Data Files or \
Software are furnished to do so, provided that either (a) this copyright and permission notice \
appear with all copies of the Data Files or Software, or (b) this copyright and permission notice \
appear in associated Documentation.

THE DATA FILES AND SOFTWARE ARE PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR \
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY, FITNESS FOR A PARTICULAR \
PURPOSE AND NONINFRINGEMENT OF THIRD PARTY RIGHTS. IN NO EVENT SHALL THE COPYRIGHT HOLDER OR \
HOLDERS INCLUDED IN THIS NOTICE BE LIABLE FOR ANY CLAIM, OR ANY SPECIAL INDIRECT OR CONSEQUENTIAL \
DAMAGES, OR ANY DAMAGES WHATSOEVER RESULTING FROM LOSS OF USE, DATA OR PROFITS, WHETHER IN AN \
ACTION OF CONTRACT, NEGLIGENCE OR OTHER TORTIOUS ACTION, ARISING OUT OF OR IN CONNECTION WITH THE \
USE OR PERFORMANCE OF THE DATA FILES OR SOFTWARE.

Except as contained in this notice, the name of a copyright holder shall not be used in \
advertising or otherwise to promote the sale, use or other dealings in these Data Files or \
Software without prior written authorization of the copyright holder."""


def members(pattern: str) -> set[str]:
    """The characters of an ICU set pattern that the table covers."""
    return set(icu.UnicodeSet(f"[[{pattern}]&[\\u0000-\\U{TABLE_END - 1:08X}]-[:Cs:]]"))


# Variation selectors, accents, overlays and skin tones; not the voicing marks of kana.
MARKS = members(r"[[:M:]&[:sc=Zinh:]-[\u3099\u309A]][:Emoji_Modifier:]")
INVISIBLE = members("[:DI:][[:Cc:]-[:White_Space:]]") - MARKS
TEXT = members(r"[:L:][:M:][:Nd:][\u3007\U00020000-\U000323FF]") - MARKS - INVISIBLE
UNSPACED = TEXT & members(
    "[:scx=Hani:][:scx=Hira:][:scx=Kana:][:scx=Bopo:][:scx=Hang:][:scx=Yiii:][:lb=SA:]"
    r"[:sc=Tibt:][\U00020000-\U000323FF]"
)
LETTERS = TEXT - UNSPACED
SPACES = members(r"[:White_Space:][:Pd:][:Pc:]\u2800")
NUMBERS = members("[:Nd:][[:No:]&[:sc=Zyyy:]]")
# These follow a word without a space, so as letters they would hide the end of the word.
KEPT_SYMBOLS = members("™℠℃℉[:dt=Fraction:]")
HANGUL = members("[:sc=Hang:]")

CASEFOLD = icu.Normalizer2.getNFKCCasefoldInstance()
NFD = icu.Normalizer2.getNFDInstance()
SIMPLIFY = icu.Transliterator.createInstance("Hant-Hans")


def fold_once(char: str) -> str:
    """One step of folding; the result may fold further."""
    if char in MARKS or char in INVISIBLE or char in KEPT_SYMBOLS:
        return char
    if char in SPACES:
        return " "
    if char in "‘’ʼ":
        return "'"
    if styled := STYLED_LETTER.fullmatch(icu.Char.charName(char)):
        return styled[1].lower()
    folded: str = CASEFOLD.normalize(char)
    if folded == char and char in NUMBERS:
        value: float = icu.Char.getNumericValue(char)
        if 0 <= value < 100 and value.is_integer():
            return str(int(value))
    # A Hangul syllable stays in one piece, or an entry would match a part of it.
    if not HANGUL.intersection(folded):
        folded = NFD.normalize(folded)
    folded = "".join(SIMPLIFY.transliterate(c) if c in UNSPACED else c for c in folded)
    # Keep the letters of "(a)" and "1.", and drop accents.
    if letters := "".join(c for c in folded if c in TEXT):
        return letters if len(letters) <= MAX_EXPANSION else char
    return folded if len(folded) == 1 and folded not in MARKS else char


def fold(char: str) -> str:
    """Folds until nothing changes, so that all forms of a character meet in one."""
    forms = [char]
    while (folded := "".join(map(fold_once, forms[-1]))) not in forms:
        forms.append(folded)
    # ICU maps a few Han characters to each other; the lowest stands for the cycle.
    return min(forms[forms.index(folded) :])


def span(first: int, last: int) -> str:
    return f"{first:x}" if first == last else f"{first:x}-{last:x}"


def ranges(chars: set[str]) -> list[str]:
    runs: list[list[int]] = []
    for code in sorted(map(ord, chars)):
        if runs and runs[-1][1] == code - 1:
            runs[-1][1] = code
        else:
            runs.append([code, code])
    return [span(first, last) for first, last in runs]


def mappings() -> list[str]:
    runs: list[tuple[int, int, str]] = []
    for char in sorted(members("[:Assigned:]")):
        code, target = ord(char), fold(char)
        if target == char:
            continue
        if runs and len(target) == 1 and len(runs[-1][2]) == 1:
            first, last, start = runs[-1]
            if last == code - 1 and ord(target) - ord(start) == code - first:
                runs[-1] = (first, code, start)
                continue
        runs.append((code, code, target))
    return [span(a, b) + ":" + ",".join(f"{ord(c):x}" for c in to) for a, b, to in runs]


def literal(name: str, items: Iterable[str]) -> str:
    indent = " " * 8
    body = textwrap.fill(
        " ".join(items),
        100,
        initial_indent=indent,
        subsequent_indent=indent,
        break_on_hyphens=False,
    )
    return f'    static let {name} = """\n{body}\n{indent}"""\n'


def main() -> None:
    origin = (
        f"Generated by generate-tables.py from ICU {icu.ICU_VERSION} "
        f"(Unicode {icu.UNICODE_VERSION}). Do not edit."
    )
    header = "\n//\n".join(
        textwrap.fill(paragraph, 100, initial_indent="// ", subsequent_indent="// ")
        for paragraph in [origin, *NOTICE.split("\n\n")]
    )
    tables = [
        literal("marks", ranges(MARKS)),
        literal("invisible", ranges(INVISIBLE)),
        literal("letters", ranges(LETTERS)),
        literal("unspaced", ranges(UNSPACED)),
        literal("mappings", mappings()),
    ]
    Path(__file__).with_name("FoldingData.swift").write_text(
        f"{header}\n\n"
        "/// Code points in hexadecimal. A set has items `FIRST[-LAST]`. A mapping is\n"
        "/// `FIRST[-LAST]:TARGET`, where the target advances with the source, or `SOURCE:A,B,…`.\n"
        "enum FoldingData {\n" + "\n".join(tables) + "}\n",
        encoding="utf-8",
    )


if __name__ == "__main__":
    main()
