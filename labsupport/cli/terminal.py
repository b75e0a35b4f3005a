"""Let the commands print to a terminal whose encoding lacks some of their characters."""

from __future__ import annotations

import codecs
import io
import sys

ERROR_HANDLER = "labsupport-plain"
# The symbols that appear in tables get a single character, so that the columns stay aligned.
PLAIN = {
    "✓": "+",
    "✗": "x",
    "◐": "~",
    "○": "o",
    "·": "-",
    "–": "-",
    "—": "-",
    "×": "x",
    "‘": "'",
    "’": "'",
    "“": '"',
    "”": '"',
    "\xa0": " ",
    "→": "->",
    "←": "<-",
    "…": "...",
}


def tolerate_any_encoding() -> None:
    """Make the standard streams replace a character that they cannot encode by a plain one or an escape sequence."""
    codecs.register_error(ERROR_HANDLER, _replace)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=ERROR_HANDLER)


def _replace(error: UnicodeError) -> tuple[str, int]:
    if not isinstance(error, UnicodeEncodeError):
        raise error
    plain = error.object[error.start : error.end].translate(str.maketrans(PLAIN))
    return plain.encode("ascii", "backslashreplace").decode(), error.end
