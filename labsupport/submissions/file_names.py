"""Recognize and print the names of submitted files."""

from __future__ import annotations

import unicodedata

UNSUPPORTED_ARCHIVES = (".7z", ".rar")
# These zero-width characters are kept in names, because Persian and Indic spelling needs them.
JOINERS = "\u200c\u200d"


def printable(text: str) -> str:
    """Return `text` as one line of valid UTF-8 without control characters.

    This is needed for file names, which can contain any bytes.

    The text is also normalized, because macOS stores "é" as two characters and an LMS stores it as one.
    """
    if text.isascii() and text.isprintable():
        return text
    return "".join(
        letter if letter.isprintable() or letter in JOINERS else "?" for letter in unicodedata.normalize("NFC", text)
    )
