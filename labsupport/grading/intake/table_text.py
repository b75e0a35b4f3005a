"""Turn the bytes of an instructor's table into text. Excel saves "CSV" in the computer's code page.

Such a table is read in a code page that spells the most words as the term does, and chardet chooses among those. A few
rows are too little for chardet alone, and a name must read the same in every table of the term.
"""

from __future__ import annotations

import codecs
import contextlib
import dataclasses
import functools
import re
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.environment import packages, requirements
from labsupport.errors import LearnerError, SetupError
from labsupport.grading.intake.names import printable

SAVE_AS_UTF8 = 'save it as "CSV UTF-8" or as an .xlsx workbook'
UNICODE = ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le", "utf-32-be")
# The last four are the code pages 932, 936, 949 and 950, under chardet's names.
CODE_PAGES = ("cp874", *(f"cp{number}" for number in range(1250, 1259)), "cp932", "gb18030", "cp949", "big5hkscs")
CHARDET = "chardet>=7.9"  # pyproject.toml admits Colab's older version, because learners never need it.
CLASS_LISTS = "record/classes"
WORD = re.compile(r"[A-Za-z\x80-\U0010ffff]{2,}")
CELL = re.compile(r'[^,;|"\t\r\n]+')
MAX_EXAMPLE_LENGTH = 40


class Decoded(NamedTuple):
    """A table's text, and Python's name for the encoding of its file."""

    text: str
    encoding: str


@dataclasses.dataclass(frozen=True)
class Spellings:
    """The words of a term: its learners' `names`, and those in its recorded class lists and last results."""

    results: Path | None = None
    names: str = ""

    @functools.cached_property
    def _listed(self) -> set[str]:
        return _words(self.names or self._recorded(f"{CLASS_LISTS}/*"))

    @functools.cached_property
    def _others(self) -> set[str]:
        return _words(self._recorded(f"{CLASS_LISTS}/*") + "\n" + self._recorded("grades.json"))

    def _recorded(self, pattern: str) -> str:
        paths = self.results.glob(pattern) if self.results else ()
        return "\n".join(path.read_text("utf-8", "replace") for path in paths)

    def agreement(self, text: str) -> tuple[int, int]:
        """Count the known words of a text. The class's names come first, because decisions and marks refer to them."""
        words = _words(text)
        return len(words & self._listed), len(words & self._others)


NO_SPELLINGS = Spellings()


def _words(text: str) -> set[str]:
    return {word.lower() for word in set(WORD.findall(text)) if not word.isascii() and "\ufffd" not in word}


def _candidates(path: Path, data: bytes, known: Spellings) -> Sequence[str]:
    """Return the encodings that agree best with the known words. UTF-8 wins if another program has added a line."""
    if b"\0" in data or data.startswith((codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return UNICODE
    agreeing = {name: known.agreement(data.decode(name, "replace")) for name in ("utf-8", *CODE_PAGES)}
    if known.agreement(data.decode("mac_roman")) > max(agreeing.values()):
        raise LearnerError(f"{path} seems to be in Mac Roman, which is not supported.", do=SAVE_AS_UTF8)
    return [name for name, count in agreeing.items() if count == max(agreeing.values())]


def decoded(path: Path, data: bytes, known: Spellings = NO_SPELLINGS) -> Decoded:
    """Decode the contents of a table's file.

    Raises:
        LearnerError: They are not text in Unicode or in one of Windows' code pages.
    """
    # The review writes UTF-8, which must stay readable whatever a comment holds. chardet refuses control characters.
    if b"\0" not in data:
        with contextlib.suppress(UnicodeDecodeError):
            return Decoded(data.decode("utf-8-sig"), "utf-8")
    if not requirements.is_met(CHARDET):
        do = f"{SAVE_AS_UTF8}, or run: {packages.install_command([CHARDET])}"
        raise SetupError(f"{path} is not in UTF-8.", cause="your version of chardet cannot tell its encoding", do=do)
    import chardet  # The import is slow, and most runs do not need it.

    candidates = _candidates(path, data, known)
    found = chardet.detect(
        data, max_bytes=len(data), include_encodings=candidates, no_match_encoding=None, compat_names=False
    )
    with contextlib.suppress(UnicodeDecodeError):
        if (encoding := found["encoding"]) and "\0" not in (text := data.decode(encoding)):
            return Decoded(text, encoding)
    raise LearnerError(
        f"{path} is neither an .xlsx workbook nor text in one encoding.",
        cause="it is another kind of file, contains a null byte, or has lines that another program has added",
        do=SAVE_AS_UTF8,
    )


def note(path: Path, table: Decoded) -> list[str]:
    """Return a warning if a table is in a code page, because its bytes cannot prove which one."""
    if table.encoding in UNICODE:
        return []

    def doubt(cell: str) -> tuple[bool, int]:
        """Rate how likely a cell is to show a wrong choice. Code pages share many letters with the most common one."""
        is_western = cell.encode(table.encoding, "replace").decode("cp1252", "replace") == cell
        return not is_western, sum(not letter.isascii() for letter in set(cell))

    example = max(CELL.findall(table.text), key=doubt)
    shown = printable(example.strip()[:MAX_EXAMPLE_LENGTH])
    return [f'{path.name} was read in the encoding {table.encoding}. If "{shown}" is misspelled, {SAVE_AS_UTF8}.']


def for_excel(text: str) -> bytes:
    """Return a table in UTF-8. Excel recognizes that encoding only by a byte order mark, which ASCII does not need."""
    return text.encode("utf-8" if text.isascii() else "utf-8-sig")
