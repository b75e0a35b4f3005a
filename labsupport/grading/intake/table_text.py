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
import unicodedata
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
# This matches a capitalized word. The punctuation that Windows' code pages have beyond ASCII ends it.
NAME = re.compile(r"[A-Z][^\x00-@[-`{-\x7f’“”–—…\xa0]+")
CELL = re.compile(r'[^,;|"\t\r\n]+')
MAX_EXAMPLE_LENGTH = 40


class Decoded(NamedTuple):
    """A table's text, and Python's name for the encoding of its file."""

    text: str
    encoding: str


@dataclasses.dataclass(frozen=True)
class Spellings:
    """The words of a term: those in its recorded class lists and last results, and its learners' names."""

    results: Path | None = None
    names: str = ""

    @functools.cached_property
    def words(self) -> set[str]:
        """The words that depend on an encoding."""
        paths = [*self.results.glob(f"{CLASS_LISTS}/*"), *self.results.glob("grades.json")] if self.results else []
        texts = [path.read_text("utf-8", "replace") for path in paths]
        return _words("\n".join([self.names, *texts]))


NO_SPELLINGS = Spellings()


def _words(text: str) -> set[str]:
    return {word.lower() for word in set(WORD.findall(text)) if not word.isascii() and "\ufffd" not in word}


def _candidates(data: bytes, known: Spellings) -> Sequence[str]:
    """Return the encodings that agree best with the known words. UTF-8 wins if another program has added a line."""
    if b"\0" in data or data.startswith((codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return UNICODE
    agreeing = {name: len(_words(data.decode(name, "replace")) & known.words) for name in ("utf-8", *CODE_PAGES)}
    return [name for name, count in agreeing.items() if count == max(agreeing.values())]


def _fit(text: str, known: Spellings) -> tuple[int, int]:
    """Rate a reading by its known words, and then by how few names go on with anything but small Latin letters."""
    garbled = 0
    for name in set(NAME.findall(text)):
        garbled += not all(unicodedata.name(letter, "").startswith("LATIN SMALL") for letter in name[1:])
    return len(_words(text) & known.words), -garbled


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

    candidates = _candidates(data, known)
    found = chardet.detect(
        data, max_bytes=len(data), include_encodings=candidates, no_match_encoding=None, compat_names=False
    )
    with contextlib.suppress(UnicodeDecodeError):
        if (encoding := found["encoding"]) and "\0" not in (text := data.decode(encoding)):
            # Mac Roman is no candidate, because chardet would also choose it for tables from Windows.
            if encoding not in UNICODE and _fit(data.decode("mac_roman"), known) > _fit(text, known):
                raise LearnerError(f"{path} seems to be in Mac Roman, which is not supported.", do=SAVE_AS_UTF8)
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
