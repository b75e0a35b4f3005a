"""Run one answer in a fresh Jupyter kernel with testbook, and return the result of its check."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import re
import shutil
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any
from unittest import mock

import nbformat
from jupyter_client.kernelspec import KernelSpecManager
from jupyter_client.manager import AsyncKernelManager
from nbclient.exceptions import DeadKernelError
from testbook import testbook

from labsupport import environment, locations
from labsupport.checks import answer_files
from labsupport.environment.packages import EXTRA_OF_MODULE
from labsupport.files import INCIDENT_FOLDER
from labsupport.node.verdict import Outcome
from labsupport.notebook import record
from labsupport.notebook_tests.answers import Candidate
from labsupport.processes import orphans
from labsupport.services.network import ports
from labsupport.submissions.attempts import Part

START_TIMEOUT_S = 600
CHECK_TIMEOUT_S = 3000  # A check limits the answer's time itself, but it may first have to download a server.
PORTS = ("shell_port", "iopub_port", "stdin_port", "hb_port", "control_port")
MACHINE_ERRORS = ("SetupError", "ServiceError", "KeyboardInterrupt")  # These say nothing about the answer.
# The learner's code may have bound any name, including `check`.
CHECK = """_lab_card = __import__('labsupport').{call}
_lab_result = [_lab_card.verdict.outcome.value, _lab_card.text(), _lab_card.verdict.credit, _lab_card._folded_text()]"""


@dataclasses.dataclass(frozen=True)
class Result:
    """The outcome of an answer, the text that explains it, its partial credit, and its `Candidate.renamed`."""

    outcome: Outcome
    text: str
    credit: float = 0.0
    renamed: str = ""


def judge(candidate: Candidate, folder: Path, modules: Sequence[str]) -> Result:
    """Run an answer's cells as if its notebook were open in `folder`, and then its check.

    Args:
        modules: The folders of the modules that the lesson's cells generate, such as gRPC's stubs.

    Raises:
        SetupError: A client library that the answer imports cannot be installed.
    """
    [(result, missing)] = _run([candidate], folder, modules)
    # In a lesson, the cell that starts a server installs its client. That cell is rarely part of an answer.
    while extras := [name for name in missing if not environment.has(name)]:
        environment.add(*extras)
        [(result, missing)] = _run([candidate], folder, modules)
    if result.outcome is Outcome.UNKNOWN:  # The machine may have been too busy.
        [(result, _)] = _run([candidate], folder, modules)
    return result


def judge_questions(candidates: Mapping[str, Candidate], folder: Path, modules: Sequence[str]) -> dict[str, Result]:
    """Check the answers to a notebook's questions, given by ID, in one run. Return each sure result by its call."""
    answers = {name: one.work for name, one in candidates.items()}
    first, *others = candidates.values()
    share = Part("setup", f"labsupport.notebook.cells.share_run({answers!r})")
    found = _run([dataclasses.replace(first, cells=[*first.cells, share]), *others], folder, modules)
    if len(found) < len(candidates):
        return {}
    pairs = zip(candidates.values(), found, strict=True)
    return {
        one.call: result for one, (result, missing) in pairs if not missing and result.outcome is not Outcome.UNKNOWN
    }


def _run(candidates: Sequence[Candidate], folder: Path, modules: Sequence[str]) -> list[tuple[Result, set[str]]]:
    """Run the first answer's cells and every answer's check. Return each `_result`, or one if the kernel exits."""
    candidate = candidates[0]
    count = len(candidate.cells)
    sources = [*(part.source for part in candidate.cells), *(CHECK.format(call=one.call) for one in candidates)]
    found = []
    with _opened(list(map(nbformat.v4.new_code_cell, sources)), candidate, folder) as book:
        cells = book.cells
        try:
            book.inject(f"__import__('sys').path.extend({list(modules)!r})", pop=True)
            book.timeout = candidate.cell_timeout_s
            for index in range(count):
                book.execute_cell(index)
            book.timeout = CHECK_TIMEOUT_S
            for index in range(count, len(sources)):
                book.execute_cell(index)
                verdict = None if _errors(cells[index]) else book.value("_lab_result")
                found.append(_result(candidate, [*cells[:count], cells[index]], verdict))
        except DeadKernelError:
            return [(Result(Outcome.FAIL, "The kernel exited while it was running your answer."), set())]
    return found


def _result(candidate: Candidate, cells: Sequence[nbformat.NotebookNode], verdict: Any) -> tuple[Result, set[str]]:
    """Return an answer's result, and the extras whose modules it failed to import."""
    places = [*(f"Cell {part.name}" for part in candidate.cells), "The check"]
    errors = [(place, error) for place, cell in zip(places, cells, strict=True) for error in _errors(cell)]
    lines = [f"{place} {_described(error)}" for place, error in errors]
    absent = re.findall(r"No module named '(\w+)", "\n".join(lines))
    missing = {EXTRA_OF_MODULE[name] for name in absent if name in EXTRA_OF_MODULE}
    outcome = Outcome(verdict[0]) if verdict else Outcome.FAIL
    if not verdict and any(error.ename in MACHINE_ERRORS for _, error in errors):
        outcome = Outcome.UNKNOWN
    text, credit, folded = verdict[1:] if verdict else ("", 0.0, "")
    if folded:  # pytest records no tries, so a learner who uses only pytest or CI would never see the remedy.
        lines.append(folded)
    return Result(outcome, "\n".join([text, *lines]).strip(), credit), missing


def _described(error: nbformat.NotebookNode) -> str:
    is_late = error.ename == "KeyboardInterrupt"
    return "did not finish in time, and was interrupted." if is_late else f"raised {error.ename}: {error.evalue}"


def _errors(cell: nbformat.NotebookNode) -> list[nbformat.NotebookNode]:
    return [output for output in cell.outputs if output.output_type == "error"]


@contextlib.contextmanager
def _opened(cells: list[nbformat.NotebookNode], candidate: Candidate, folder: Path) -> Iterator[Any]:
    """Yield testbook's client for a kernel of the running Python, which leaves the learner's progress as it is."""
    scratch = orphans.private_directory("testbook")
    progress = scratch / "progress.jsonl"
    variables = {record.ENVIRONMENT: str(progress)}
    if not locations.INSTALLED:
        variables["PYTHONPATH"] = os.pathsep.join(filter(None, [str(locations.COURSE), os.getenv("PYTHONPATH")]))
    reserved = ports.draw(len(PORTS))
    # With no kernel directories, "python3" cannot mean a kernel that the user has installed for another course.
    manager = AsyncKernelManager(
        kernel_name="python3",
        kernel_spec_manager=KernelSpecManager(kernel_dirs=[]),
        cache_ports=False,
        **dict(zip(PORTS, reserved, strict=True)),
    )
    try:
        progress.write_text("\n".join(map(json.dumps, candidate.history)), "utf-8")
        book = testbook(
            nbformat.v4.new_notebook(cells=cells),
            km=manager,
            allow_errors=True,
            timeout=START_TIMEOUT_S,
            startup_timeout=START_TIMEOUT_S,
            interrupt_on_timeout=True,
            shutdown_kernel="immediate",
            resources={"metadata": {"path": str(_with_written_files(candidate, folder, scratch))}},
            extra_arguments=[
                "--log-level=ERROR",
                "--InteractiveShell.colors=nocolor",
                "--HistoryManager.enabled=False",
            ],
        )
        with mock.patch.dict(os.environ, variables), book as client:
            yield client
    finally:
        ports.give_back(reserved)
        orphans.discard(scratch)


def _with_written_files(candidate: Candidate, folder: Path, scratch: Path) -> Path:
    """Return `folder`, or a copy with the files of the notebook's ``%%writefile`` cells if the answer needs any."""
    code = "\n".join(part.source for part in candidate.cells)
    if not answer_files.needed(code, {}, own=candidate.files):
        return folder
    copy = scratch / folder.name
    shutil.copytree(
        folder, copy, symlinks=True, ignore=shutil.ignore_patterns(".*", "*.ipynb", "images", INCIDENT_FOLDER)
    )
    for name, text in candidate.files.items():
        path = (copy / name).resolve()
        if path.is_relative_to(copy.resolve()):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, "utf-8")
    return copy
