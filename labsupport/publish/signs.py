"""Recognize from its content a file or a folder that is not meant for learners.

Names count for little, because instructors choose them. Earlier releases wrote no marker into their files, so each sign
is a part of the output itself, and must keep matching what those releases wrote.
"""

from __future__ import annotations

import codecs
import contextlib
import enum
import io
import re
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path, PurePosixPath
from typing import IO

from labsupport import locations
from labsupport.lessons import catalogue
from labsupport.publish import conventions


class Kind(enum.Enum):
    """Why learners do not get something. Each value continues a sentence about it."""

    MARKED = "may contain answers"
    SUBMISSION = "may contain a learner's answers"
    RESULTS = "holds marks, feedback or a class list"
    EXAM = "is an exam paper or its key"
    LECTURE = "is a lecture with its keys"
    COURSE = "is a copy of the course, such as an edition, an autograder or a website"
    UNREADABLE = "cannot be read"


JOURNAL = rb'\A(?:\["(?:format|seed)", \d+\]\r?\n|\{"seed": \d+\}\r?\n\{"key": \[)'
# These are the headers of the grader's tables, and of Canvas's and Moodle's, as `_header` returns them.
TABLE = re.compile(
    rb"learner,(?:id,.*\bpoints,of,late|lesson,points,late|mark,comment|assignment,file,submitted)"
    rb"|time,learner,assignment,before,after|Identifier,Full name,"
    rb"|(?:Student|LastName,FirstName),ID,SIS (?:User|Login) ID,"
)
SHEET = re.compile(r"xl/(?:sharedStrings|worksheets/\w+)\.xml|content\.xml")  # These hold a workbook's text.
SHEET_TEXT = re.compile(rb"<(?:t|text:p)(?: [^>]*)?>([^<]*)")
GRADES = rb'\A\{[^\[]{0,200}"seed": \d+,(?s:.*?)"learners": \[|\A\{\s*"score": (?s:.*?)"output_format": "text"'
CLASS_PAGE = rb"<title>(?:Class results|Results of the class)</title>"
FEEDBACK = rb"<h1>[^<\n]*: -?[\d.]+ of [\d.]+ points</h1>"
FEEDBACK_MODULE = rb"\A# This file holds the feedback on your submission\."
WRITTEN = {
    Kind.RESULTS: (JOURNAL, GRADES, CLASS_PAGE, FEEDBACK, FEEDBACK_MODULE),
    Kind.EXAM: (rb'</style></head><body class="(?:key|paper)"><main><h1>',),
    Kind.LECTURE: (rb'"lecture_digest": ?"', rb"\.reveal \.celltag_answer p "),
}
# A learner's notebook keeps the IDs of the released cells. A call of `check` is no sign, because a worksheet has one.
EXERCISE_CELL = re.compile(rb'"x-(?:\d\d|T)(?:-\d+)?"')
CHECK_CELL = re.compile(rb'"check-(?:\d\d|T)-\d+"')
DEFINITION = re.compile(rb"^(?:class|def) +(\w+)", re.MULTILINE)
# A lesson's checks may be named like its project, and define the same classes.
CHECKS = re.compile(rf"(?:^|/)(?:{catalogue.CHECKS_FOLDER}|labsupport/lessons)/l\d\d_")
# Moodle, Blackboard and Brightspace put these into the name of each submission.
LMS_NAME = re.compile(
    r"_assignsubmission_|_attempt_\d{4}(?:-\d\d){5}|(?:^|/)\d+-\d+ - [^/]+- [^/]*20\d\d,? \d\d?[_.]?\d\d"
)
# Canvas's names can also be those of data files, so they count only beside a submission that has such a name.
CANVAS_NAME = re.compile(r"[^/]+_(?:\d+|anon_[A-Za-z0-9]+)_(?:\d+_.+|link\.html|text\.html)|anon_[A-Za-z0-9]+_\d+_.+")
REGION = re.compile(f"BEGIN (?:{'|'.join(conventions.REMEDIES)})")
PACKED = b"labsupport pack"  # ``pack`` ends a zip file with this comment.

# A command has written any folder that has one of these files.
IN_A_COPY = ("labsupport/__main__.py", "run_autograder", ".labsupport-site", locations.RECORD_FILE)
RECORDING = f"recordings/*-{'[0-9a-f]' * 16}.json"  # The website's cache has these.
# These are the entries that a command writes, in case it was given one of the course's own folders.
ENTRIES = {
    Kind.RESULTS: re.compile(
        r"record|learners|gradescope|format-\d+|term\.toml|journal\.jsonl|index\.html|grades\.json|changes\.xlsx"
        r"|(grades|changes|history|submissions|canvas|canvas_.+|moodle_.+)\.csv|feedback_.+\.zip"
    ),
    Kind.COURSE: re.compile(r"recordings|packages-\w{16}|pyodide-.+\.tgz"),
    Kind.MARKED: re.compile("solutions|lessons|backups"),
}
MAX_DEPTH = 4  # Archives are opened inside archives up to this depth.
MAX_BYTES = 50_000_000
# Only pages, notebooks, modules and archives can have a sign other than `REGION` after their first `HEAD_BYTES`.
HEAD_BYTES = 65_536
DOCUMENT = re.compile(rb"(?:\xef\xbb\xbf)?\s*[{<]")
ARCHIVE = re.compile(rb"PK|\x1f\x8b|BZh|\xfd7zXZ|(?s:.{257})ustar")


def of_folder(folder: Path) -> Iterator[Kind]:
    """Yield a kind for each command that has written to a folder, or takes solved notebooks from it."""
    if (folder / "record/ledger.json").is_file() or re.match(JOURNAL, _content(folder / "journal.jsonl")):
        yield Kind.RESULTS
    if any((folder / name).is_file() for name in IN_A_COPY) or any(folder.glob(RECORDING)):
        yield Kind.COURSE
    if any(is_marked(_content(path)) for path in folder.glob("solutions/*.ipynb")):
        yield Kind.MARKED  # The files of the hidden tests lie beside these notebooks.


def of_file(name: str, stream: IO[bytes], depth: int = 0) -> Kind | None:
    """Return the kind of a file, or None if learners may have it. An archive has the kind of what it holds."""
    path = PurePosixPath(name)
    data = _examined(name, stream)
    is_archive = ARCHIVE.match(data)
    inside = set()
    for member, content in _members(stream) if is_archive and depth < MAX_DEPTH else ():
        if f"/{member}".endswith(tuple(f"/{sign}" for sign in IN_A_COPY)):
            return Kind.COURSE
        inside.add(of_file(member, io.BytesIO(content), depth + 1))
    # A marked file inside must not hide that the archive is a submission, which takes its folder along.
    if kind := next((kind for kind in reversed(Kind) if kind in inside - {Kind.MARKED}), None):
        return kind
    if TABLE.match(_header(name, data[:HEAD_BYTES])):
        return Kind.RESULTS
    for kind, patterns in WRITTEN.items():
        if any((re.match if one.startswith(rb"\A") else re.search)(one, data) for one in patterns):
            return kind
    is_notebook = path.suffix == ".ipynb" or (data.lstrip()[:1] == b"{" and b'"nbformat"' in data)
    is_answered = is_notebook and (EXERCISE_CELL.search(data) or CHECK_CELL.search(data))
    if is_answered or data.endswith(PACKED) or LMS_NAME.search(name) or _defines_project(path, data):
        return Kind.SUBMISSION
    if Kind.MARKED in inside or ((is_notebook or path.suffix == ".md") and is_marked(data)) or _has_region(stream):
        return Kind.MARKED
    # A name is weak evidence, so it counts neither against the folder nor against the archive that holds the file.
    return Kind.MARKED if depth == 0 and name.startswith("lessons/") and _is_named_like_an_answer(path) else None


def is_marked(data: bytes) -> bool:
    """Return whether a notebook or a page marks a part as secret, or has an exercise cell."""
    text = data.decode(errors="replace")
    return "BEGIN SOLUTION" in text or bool(EXERCISE_CELL.search(data)) or conventions.text_has_markers(text)


def _has_region(stream: IO[bytes]) -> bool:
    """Return whether a file is text, and begins a solution, hidden tests or a mark scheme anywhere."""
    stream.seek(0)
    block = stream.read(HEAD_BYTES)
    if b"\0" in block and not block.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return False
    previous = b""
    while block:
        if REGION.search((previous + block).replace(b"\0", b"").decode("latin-1")):
            return True
        previous, block = block[-100:], stream.read(HEAD_BYTES)  # A marker may span two blocks.
    return False


def _is_named_like_an_answer(path: PurePosixPath) -> bool:
    """Return whether a file is named after a lesson or a project."""
    lessons = (*catalogue.lessons(), *catalogue.UNGRADED)
    names = [f"{catalogue.TOUR_NAME}_submission", *(lesson.notebook for lesson in lessons)]
    if path.suffix in (".ipynb", ".zip"):
        return any(name in path.stem for name in names)
    return not CHECKS.search(str(path)) and any(path.name == lesson.project_file for lesson in lessons)


def _defines_project(path: PurePosixPath, data: bytes) -> bool:
    """Return whether a module defines what a project asks for."""
    if ".py" not in path.suffixes or CHECKS.search(str(path)) or b"labsupport" not in data:
        return False
    defined = {name.decode() for name in DEFINITION.findall(data)}
    exercises = (one for lesson in catalogue.lessons() if lesson.project_file for one in lesson.exercises)
    return any(one.takes and defined >= set(one.takes) for one in exercises)


def _header(name: str, head: bytes) -> bytes:
    """Return a table's first cells with commas between them, however a spreadsheet has saved it."""
    if SHEET.fullmatch(name):
        return b",".join(SHEET_TEXT.findall(head))
    return head.removeprefix(b"\xef\xbb\xbf").translate(bytes.maketrans(b";\t", b",,"), delete=b'"')


def _examined(name: str, stream: IO[bytes]) -> bytes:
    """Read as much of a file as can hold a sign."""
    head = stream.read(HEAD_BYTES)
    is_source = not {".ipynb", ".md", ".py"}.isdisjoint(PurePosixPath(name).suffixes)
    has_more = len(head) == HEAD_BYTES and (is_source or DOCUMENT.match(head) or ARCHIVE.match(head))
    return head + stream.read(MAX_BYTES) if has_more else head


def _content(path: Path) -> bytes:
    """Return the examined part of a file, or nothing if it cannot be read."""
    with contextlib.suppress(OSError), path.open("rb") as stream:
        return _examined(path.name, stream)
    return b""


def _members(stream: IO[bytes]) -> Iterator[tuple[str, bytes]]:
    """Yield the name and the examined part of each file in a zip or tar file, as far as they can be read."""
    stream.seek(0)
    is_zip = stream.read(2) == b"PK"
    stream.seek(0)
    # Each decompressor has its own exception types.
    with contextlib.suppress(Exception):
        if is_zip:
            with zipfile.ZipFile(stream) as archive:
                for entry in archive.infolist():
                    content = b""
                    with contextlib.suppress(Exception), archive.open(entry) as member:
                        content = _examined(entry.filename, member)
                    yield entry.filename, content
        else:
            with tarfile.open(fileobj=stream) as tar:
                for info in tar:
                    if info.isfile() and (file := tar.extractfile(info)):
                        yield info.name, _examined(info.name, file)
