"""Offer the learners' edition as a download from the site."""

from __future__ import annotations

import os
from collections.abc import Collection
from pathlib import Path
from urllib.parse import quote

from labsupport.checks.exercise import Lesson
from labsupport.instructor.edition import edition

FOLDER = "distributed-systems-course"
ARCHIVE = f"{FOLDER}.zip"


def write(scratch: Path, lessons: Collection[Lesson]) -> tuple[Path, str]:
    """Write the edition with these lessons to a scratch folder. Return its zip file, and the folder inside that."""
    files = edition.write(scratch / FOLDER, lessons, is_first=False)  # A visitor may have any earlier download.
    return scratch / ARCHIVE, edition.unpacked_name(scratch / FOLDER, files)


def instructions(root: str, unpacked: str) -> str:
    """Return the Markdown that tells a visitor how to get the course. `root` is the relative URL of the site's root."""
    text = (
        f"**[Download the course]({root}{ARCHIVE})**, and run these commands in the folder that has the file:\n\n"
        f"```\npython3 -m zipfile -e {ARCHIVE} .\ncd {unpacked}\npython3 -m labsupport lab\n```\n\n"
        f"If you already have the course, run `python3 -m labsupport update PATH/TO/{ARCHIVE}` in its folder instead.\n"
    )
    server = os.environ.get("GITHUB_SERVER_URL", "https://github.com")
    if repository := os.environ.get("GITHUB_REPOSITORY"):
        text += f"\nYou can also clone [the course's repository]({quote(f'{server}/{repository}', safe=':/')}).\n"
    return text
