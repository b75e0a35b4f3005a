"""Recognize from its content a file or a folder that is not meant for learners.

Names count for little, because instructors choose them. Earlier releases wrote no marker into their files, so each sign
is a part of the output itself, and must keep matching what those releases wrote.
"""

from __future__ import annotations

import contextlib
import enum
import io
import re
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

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


JOURNAL = rb'\A(?:\["(?:format|seed)", \d+\]\r?\n|\{"seed": \d+\}\r?\n\{"key": \[)'
# These are the headers of the grader's tables, and of Canvas's and Moodle's.
TABLE = (
    rb'\A(?:\xef\xbb\xbf)?(?:"?time"?[,;])?"?(?:learner"?[,;]"?(?:id|lesson|assignment)'
    rb'|Student"?[,;]"?ID"?[,;]"?SIS User ID|Identifier"?[,;]"?Full name)"?[,;]'
)
GRADES = rb'\A\{[^\[]{0,200}"seed": \d+,(?s:.*?)"learners": \[|\A\{\s*"score": (?s:.*?)"output_format": "text"'
CLASS_PAGE = rb"<title>(?:Class results|Results of the class)</title>"
FEEDBACK = rb"<h1>[^<\n]*: -?[\d.]+ of [\d.]+ points</h1>|This file holds the feedback on your submission\."
WRITTEN = {
    Kind.RESULTS: (JOURNAL, TABLE, GRADES, CLASS_PAGE, FEEDBACK),
    Kind.EXAM: (rb'</style></head><body class="(?:key|paper)"><main><h1>',),
    Kind.LECTURE: (rb'"lecture_digest": ?"', rb"\.reveal \.celltag_answer p "),
}
# A learner's notebook keeps the ID and the tag of an exercise cell, or at least the call of a check.
EXERCISE_CELL = re.compile(rb'"x-(?:\d\d|T)(?:-\d+)?"')
CHECK_CALL = re.compile(rb'(?:\bcheck\((?:\\"|\')|%%check )(?:\d\d|T)\.\d')
DEFINITION = re.compile(rb"^(?:class|def) +(\w+)", re.MULTILINE)
# A lesson's checks may be named like its project, and define the same classes.
CHECKS = re.compile(rf"(?:^|/)(?:{catalogue.CHECKS_FOLDER}|labsupport/lessons)/l\d\d_")
MOODLE_DOWNLOAD = "_assignsubmission_"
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
MAX_MEMBER_BYTES = 50_000_000


def of_folder(folder: Path) -> Iterator[Kind]:
    """Yield a kind for each command that has written to a folder, or takes solved notebooks from it."""
    journal = folder / "journal.jsonl"
    if (folder / "record/ledger.json").is_file() or (journal.is_file() and re.match(JOURNAL, journal.read_bytes())):
        yield Kind.RESULTS
    if any((folder / name).is_file() for name in IN_A_COPY) or any(folder.glob(RECORDING)):
        yield Kind.COURSE
    if any(path.is_file() and is_marked(path.read_bytes()) for path in folder.glob("solutions/*.ipynb")):
        yield Kind.MARKED  # The files of the hidden tests lie beside these notebooks.


def of_file(name: str, data: bytes, depth: int = 0) -> Kind | None:
    """Return the kind of a file, or None if learners may have it. An archive has the kind of what it holds."""
    path = PurePosixPath(name)
    inside = set()
    for member, content in _members(data) if depth < MAX_DEPTH else ():
        if f"/{member}".endswith(tuple(f"/{sign}" for sign in IN_A_COPY)):
            return Kind.COURSE
        inside.add(of_file(member, content, depth + 1))
    if kind := next((kind for kind in reversed(Kind) if kind in inside), None):
        return kind
    for kind, patterns in WRITTEN.items():
        if any(re.search(pattern, data) for pattern in patterns):
            return kind
    is_notebook = path.suffix == ".ipynb" or (data.lstrip()[:1] == b"{" and b'"nbformat"' in data)
    is_answered = is_notebook and (EXERCISE_CELL.search(data) or CHECK_CALL.search(data))
    if is_answered or data.endswith(PACKED) or MOODLE_DOWNLOAD in name or _is_answer(path, data):
        return Kind.SUBMISSION
    return Kind.MARKED if (is_notebook or path.suffix == ".md") and is_marked(data) else None


def is_marked(data: bytes) -> bool:
    """Return whether a notebook or a page marks a part as secret, or has an exercise cell."""
    text = data.decode(errors="replace")
    return "BEGIN SOLUTION" in text or bool(EXERCISE_CELL.search(data)) or conventions.text_has_markers(text)


def _is_answer(path: PurePosixPath, data: bytes) -> bool:
    """Return whether a file is named after a lesson, or defines what a project asks for."""
    lessons = (*catalogue.lessons(), *catalogue.UNGRADED)
    names = [f"{catalogue.TOUR_NAME}_submission", *(lesson.notebook for lesson in lessons)]
    if path.suffix in (".ipynb", ".zip"):
        return any(name in path.stem for name in names)
    if ".py" not in path.suffixes or CHECKS.search(str(path)):
        return False
    defined = {name.decode() for name in DEFINITION.findall(data)} if b"labsupport" in data else set()
    return any(
        path.name == lesson.project_file or any(one.takes and defined >= set(one.takes) for one in lesson.exercises)
        for lesson in lessons
        if lesson.project_file
    )


def _members(data: bytes) -> Iterator[tuple[str, bytes]]:
    """Yield the name and the content of each file in a zip or tar file, as far as they can be read."""
    # Each decompressor has its own exception types.
    with contextlib.suppress(Exception):
        if data.startswith(b"PK"):
            with zipfile.ZipFile(io.BytesIO(data)) as archive:
                for entry in archive.infolist():
                    content = b""
                    with contextlib.suppress(Exception), archive.open(entry) as member:
                        content = member.read(MAX_MEMBER_BYTES)
                    yield entry.filename, content
        else:
            with tarfile.open(fileobj=io.BytesIO(data)) as tar:
                for info in tar:
                    if info.isfile() and (stream := tar.extractfile(info)):
                        yield info.name, stream.read(MAX_MEMBER_BYTES)
