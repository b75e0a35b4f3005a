"""Turn the bytes of an instructor's table into text. Only Unicode is read, because bytes cannot prove a code page."""

from __future__ import annotations

import json
from pathlib import Path

from labsupport.errors import LearnerError

SAVE_AS_UTF8 = 'save it as "CSV UTF-8" or as an .xlsx workbook'
FOR_EXCEL = "utf-8-sig"  # Excel reads and saves a table in UTF-8 only if it starts with a byte order mark.


def decoded(path: Path, data: bytes) -> str:
    """Return the text of a table in UTF-8, UTF-16 or UTF-32, or raise `LearnerError`."""
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise LearnerError(
            f"{path} is not in UTF-8 (line {line}).",
            cause='it was saved as plain "CSV" in the computer\'s code page, or it is another kind of file',
            do=SAVE_AS_UTF8,
        ) from None
    if "\0" in text:
        raise LearnerError(f"{path} contains a null byte.", cause="it is damaged, or is not a table", do=SAVE_AS_UTF8)
    return text
