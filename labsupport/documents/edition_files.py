"""Name the files of a learners' edition, and read the manifest that lists them.

The edition's records lie in labsupport/publish/. They must stay there, because the ``update`` of an earlier release
looks for them in a new zip file.
"""

from __future__ import annotations

import json
import pathlib
import re

from labsupport.documents import pages, shipped, versions
from labsupport.lessons import catalogue

TOP_FILES = (
    "README.md",
    "LICENSE",
    "requirements.txt",
    "pyproject.toml",
    "pytest_labsupport.py",
    "docker-compose.yml",
    "Dockerfile",
)
OWN_CHECKS = f"lessons/{catalogue.CHECKS_FOLDER}/"  # This folder has the checks of an instructor's own lessons.
GLOSSARY = "CONCEPTS.md"
TEACHING_PAGE = "docs/teaching.md"
# `release` rewrites these pages in an adapted clone. Up to release 1.4.0, the planning tables had a page of their own.
GENERATED_PAGES = (f"lessons/{GLOSSARY}", TEACHING_PAGE, "docs/planning.md")
FOR_LEARNERS = (*TOP_FILES, *shipped.FOLDERS)  # An edition takes its files from these entries.
# The notebooks link to these pages in lessons/.
LESSON_PAGES = (GLOSSARY, "SOURCE_DOCUMENT.md", "TOOLS.md")
# With these in lessons/, pytest checks the answers.
LESSON_TESTS = ("conftest.py", "test_exercises.py", "tour/test_with_testbook.py")
WORKFLOW = ".github/workflows/classroom.yml"
REQUIRED_LINE = re.compile(rb"^ *LAB_REQUIRED:.*$", re.MULTILINE)  # The instructor edits this line of the workflow.
MANIFEST = "labsupport/publish/manifest.json"  # In an edition, this file maps the name of every other to its digest.
ZIP_EPOCH = (1980, 1, 1, 0, 0, 0)  # This is the earliest date that a zip file can store.
# In Markdown files, links to files outside the edition become plain text.
TEST_COMMAND = re.compile(r"^python3 -m labsupport test\b.*\n", re.MULTILINE)  # An edition has no tests/.
WITHHELD_LINK = re.compile(r"\[([^\]]+)\]\((?:\.\./)?(?:solutions/|tests/)[^)]*\)")
PACKAGE_LINK = re.compile(r"\[([^\]]+)\]\(\.\./(labsupport/[^)]*)\)")  # A working folder lacks the package's files.


def for_learners(name: str, data: bytes) -> bytes:
    """Return a file's contents for the learners' edition, without instructor-only Markdown passages and links."""
    if not name.endswith(".md"):
        return data
    text = WITHHELD_LINK.sub(r"\1", pages.public(name, data).decode())
    if name == "README.md":
        text = TEST_COMMAND.sub("", text)
    return PACKAGE_LINK.sub(r"\1 (`\2`)", text).encode()


def parse_manifest(data: bytes | None) -> dict[str, str]:
    """Return the digest of each file that a manifest lists, or nothing if it is missing or damaged."""
    try:
        return dict(json.loads(data or b"{}"))
    except (ValueError, TypeError):
        return {}


def read_manifest(folder: pathlib.Path) -> dict[str, str]:
    """Return the digest of each file of the edition in `folder`, or nothing if it has no manifest."""
    path = folder / MANIFEST
    return parse_manifest(path.read_bytes() if path.is_file() else None)


def digest_in_manifest(name: str, data: bytes) -> str:
    """Return the digest by which a manifest recognizes an unedited file. Requiring lessons is not an edit."""
    return versions.digest(REQUIRED_LINE.sub(b"", data) if name == WORKFLOW else data)
