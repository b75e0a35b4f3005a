"""Suggest what to do about a file that cannot be graded."""

from __future__ import annotations

from pathlib import PurePosixPath

from labsupport.submissions.file_names import UNSUPPORTED_ARCHIVES
from labsupport.submissions.notebooks import Defect
from labsupport.submissions.reasons import Kind, Reader, Reason, worded


def _ask(request: str) -> Reason:
    return Reason(Kind.ASK, request=request)


SUBMIT_NOTEBOOK = _ask("submit the .ipynb file")
SUBMIT_ASSIGNED = _ask("submit the notebook of the assigned lesson")
CLEAR_OUTPUTS = _ask("clear the outputs and submit the notebook again")
OPEN_IT = _ask("check that the notebook opens in JupyterLab, and submit it again")
BY_DEFECT = {
    Defect.MALFORMED: OPEN_IT,
    Defect.NOT_JSON: OPEN_IT,
    Defect.EMPTY: _ask("submit the file again"),
    Defect.INCOMPLETE: _ask("submit the file again"),
    Defect.TOO_LARGE: CLEAR_OUTPUTS,
    Defect.OUT_OF_MEMORY: CLEAR_OUTPUTS,
    Defect.MERGE_CONFLICT: _ask("resolve the conflict and submit the notebook again"),
    Defect.OLD_NBFORMAT: _ask("open the notebook in JupyterLab, save it and submit it again"),
    Defect.NEWER_RELEASE: "update the course and grade again",
    Defect.ALTERED: _ask("copy the answers into the course's notebook"),
    Defect.OTHER_COURSE: Reason(Kind.OTHER_COURSE),
    Defect.OTHER_LESSON: SUBMIT_ASSIGNED,
    Defect.UNGRADED: SUBMIT_ASSIGNED,
    Defect.PROJECT_FILE: _ask("save the file as UTF-8, or split it into modules if it is too large"),
    Defect.NO_NOTEBOOK: SUBMIT_NOTEBOOK,
    Defect.NO_PROJECT: _ask(
        "submit the .ipynb file, or a project file that defines the classes that the lesson states"
    ),
    Defect.TOO_MANY_NOTEBOOKS: _ask("submit only the notebooks that count"),
    Defect.NESTED: _ask("submit the notebook without the archives around it"),
    Defect.ENCRYPTED: _ask("submit the archive without a password"),
    Defect.LINK: "replace the link with the file, or make the file readable",
    Defect.GRADER: "the file may be correct, so try again, and report a bug in the course if this repeats",
}


def for_refusal(name: str, defect: Defect) -> str:
    """Return advice about the file `name`, which cannot be graded because of `defect`."""
    if name.lower().endswith(UNSUPPORTED_ARCHIVES):
        return _ask("submit the notebook itself or a zip file")
    if defect is Defect.NOT_JSON:
        suffix = PurePosixPath(name).suffix.lower()
        if suffix == ".py":
            return _ask(
                "submit the .ipynb file or, for a project, a file that defines the classes that the lesson states"
            )
        if ".ipynb" not in name.lower() or suffix in (".pdf", ".html"):
            return SUBMIT_NOTEBOOK
    return BY_DEFECT[defect]


def to_learner(message: str) -> str:
    """Return a message with its advice addressed to the learner instead of the instructor."""
    return worded(message, Reader.LEARNER)
