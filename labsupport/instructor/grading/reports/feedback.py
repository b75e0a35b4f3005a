"""Pack the learners' result pages into the zip file that Canvas or Moodle distributes as feedback.

Canvas ignores the extension of a feedback file and shows it under the name of the file that the learner submitted. The
page is therefore wrapped in the format of that file: a notebook for a notebook, an archive for an archive, and
comments for a Python file.
"""

from __future__ import annotations

import dataclasses
import io
import json
import tarfile
import zipfile
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.files import write_atomically
from labsupport.instructor.grading.intake.lms_names import System
from labsupport.instructor.grading.intake.submissions import HandIn
from labsupport.instructor.grading.reports import pages
from labsupport.instructor.grading.results import Learner, Results
from labsupport.submissions.file_names import printable

PAGE = "feedback.html"
TAR_MODES = {".tar": "w", ".tar.gz": "w:gz", ".tgz": "w:gz", ".tar.bz2": "w:bz2", ".tar.xz": "w:xz"}


def write(results: Results, lesson: Lesson, path: Path) -> int:
    """Write a zip file with one feedback file per final mark in a lesson, and return the number of feedback files.

    If there is no feedback, no zip file is written.
    """
    files = {}
    for learner, paper in results.papers(lesson):
        submitted = next((file for file in paper.files if file.reply), None)
        if submitted and paper.is_final:
            extension, data = _wrapped(dataclasses.replace(learner, papers=(paper,)), results.seed, submitted)
            files[f"{submitted.reply}feedback{extension}"] = data
    if files:
        buffer = io.BytesIO()
        with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
            for name, data in files.items():
                archive.writestr(name, data)
        write_atomically(path, buffer.getvalue())
    return len(files)


def _wrapped(learner: Learner, seed: int, submitted: HandIn) -> tuple[str, bytes]:
    """Return the extension and the contents of one learner's feedback file."""
    name = submitted.name.lower() if submitted.system is System.CANVAS else ""
    tar_extension = next((extension for extension in TAR_MODES if name.endswith(extension)), "")
    if ".ipynb" in name and not tar_extension and not name.endswith((".zip", ".html")):
        return ".ipynb", _notebook(learner, seed)
    if name.endswith((".py", ".txt")):
        return Path(name).suffix, _comments(learner)
    page = pages.learner_page(learner, seed).encode()
    buffer = io.BytesIO()
    if name.endswith(".zip"):
        with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr(PAGE, page)
        return ".zip", buffer.getvalue()
    if tar_extension:
        member = tarfile.TarInfo(PAGE)
        member.size = len(page)
        with tarfile.open(fileobj=buffer, mode=TAR_MODES[tar_extension]) as tar:  # type: ignore[call-overload]
            tar.addfile(member, io.BytesIO(page))
        return tar_extension, buffer.getvalue()
    return ".html", page


def _comments(learner: Learner) -> bytes:
    """Return a learner's feedback as a Python file that has only comments."""
    lines = ["This file holds the feedback on your submission. Do not save it over your own code.", ""]
    for line in pages.learner_text(learner).splitlines():
        text = line.lstrip(" ")
        lines.append(line.removesuffix(text) + printable(text) if text else "")
    return "".join(f"# {line}".rstrip() + "\n" for line in lines).encode()


def _notebook(learner: Learner, seed: int) -> bytes:
    """Return a notebook that shows a learner's feedback as a cell's output.

    The output also has a plain-text form, for viewers that hide HTML.
    """
    data = {"text/html": pages.learner_fragment(learner, seed), "text/plain": pages.learner_text(learner)}
    introduction = "# Feedback\n\nThis file holds the feedback on your submission. It does not replace your notebook."
    cells = [
        {"cell_type": "markdown", "id": "introduction", "metadata": {}, "source": introduction},
        {
            "cell_type": "code",
            "id": "feedback",
            "metadata": {},
            "execution_count": None,
            "source": "# Do not run this cell: that would clear the feedback below.",
            "outputs": [{"output_type": "display_data", "metadata": {}, "data": data}],
        },
    ]
    notebook = {"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 5}
    return json.dumps(notebook, indent=1, ensure_ascii=False).encode()
