"""Every lesson runs in a real kernel as learners get it, and again where they solve it, and leaves nothing behind."""

from __future__ import annotations

import os
import pathlib
from collections.abc import Iterator

import nbformat
import pytest

from labsupport.lessons import catalogue
from labsupport.services.commands import up
from labsupport.services.network import ports
from labsupport.view.cards import PRODUCTION
from tests.lessons.costly_sittings import COSTLY_SITTING, cell_ids
from tests.lessons.kernel import opened, scratch  # noqa: F401
from tests.lessons.shown import RUN_ANSWERS, complaints, contradictions, verdicts
from tests.support import given

ROOT = pathlib.Path(__file__).resolve().parents[2]

# The systems for which a lesson uses an external server if there is one.
USES_EXTERNAL = {
    "04": {"nats"},
    "05": {"kafka"},
    "08": {"cassandra", "dynamodb", "etcd"},
    "09": {"zookeeper"},
}


@pytest.fixture
def unusable_external_servers(lesson, monkeypatch):
    """Set the other systems' variables to a closed port, so that the lesson fails unless it starts its own servers."""
    [port] = ports.draw(1)
    for system, kind in up.systems().items():
        if system not in USES_EXTERNAL.get(lesson[:2], ()):
            url = f"{kind.scheme or system}://127.0.0.1:{port}"
            monkeypatch.setenv(kind.pin.variable, ",".join([url] * 3))
    yield
    ports.give_back([port])


def runs() -> Iterator:
    for lesson in sorted(path.stem for path in (ROOT / "solutions").glob("[0-9]*.ipynb")):
        if costly := COSTLY_SITTING.get(lesson[:2]):
            yield pytest.param(lesson, costly, id=f"{lesson}-in_part")
        yield pytest.param(lesson, None, id=lesson, marks=[pytest.mark.long] if costly else [])


@pytest.mark.usefixtures("scratch", "unusable_external_servers")
@pytest.mark.parametrize(("lesson", "omitted"), list(runs()))
def test_a_lesson_runs_as_it_is_given_out_and_then_its_solutions_pass(lesson, omitted):
    with opened(given.path(f"lessons/{lesson}.ipynb"), given.lessons()) as book:
        if omitted:
            book.nb.cells = [cell for cell in book.nb.cells if cell.id not in cell_ids(lesson, omitted)]
        numbers = [number for number, cell in enumerate(book.nb.cells) if cell.cell_type == "code"]
        # The solutions need the servers, so the clean-up and Going further wait for them.
        ends = (number for number in numbers if book.nb.cells[number].id in ("cleanup", "going-further-setup"))
        end = next(ends, len(book.nb.cells))
        try:
            book.execute_cell([number for number in numbers if number < end])
        finally:
            _keep(book.nb, f"{lesson}-in_part" if omitted else lesson)
        _says_what_is_true(book.nb.cells[:end], lesson, "not started")
        book.execute_cell([*solved(book.nb.cells[:end], lesson), *(number for number in numbers if number >= end)])
        _keep(book.nb, f"{lesson}-solved")
        _says_what_is_true(book.nb.cells, lesson, "pass")


def _keep(notebook: nbformat.NotebookNode, lesson: str) -> None:
    """Save an executed notebook for proofreading, if LAB_KEEP_RUNS names a folder."""
    if folder := os.environ.get("LAB_KEEP_RUNS"):
        pathlib.Path(folder).mkdir(parents=True, exist_ok=True)
        nbformat.write(notebook, pathlib.Path(folder, f"{lesson}.ipynb"))


def solved(cells: list, lesson: str) -> Iterator[int]:
    """Put the solutions in; the numbers of the cells to run then, in each part from where it needs one to its end."""
    solutions = {cell.id: cell.source for cell in nbformat.read(ROOT / "solutions" / f"{lesson}.ipynb", 4).cells}
    again = False
    for number, cell in enumerate(cells):
        if cell.cell_type == "markdown":
            again &= not cell.source.startswith(("#", "**Sitting"))
            continue
        # In a project, the check cells are in later sections than the exercise cell.
        runs_answer = "check" in cell.metadata.get("tags", ()) or cell.id in RUN_ANSWERS.get(lesson, ())
        if again := again or cell.source != solutions[cell.id] or runs_answer or "has_passed(" in cell.source:
            cell.source = solutions[cell.id]
            yield number


def _says_what_is_true(cells: list, lesson: str, outcome: str) -> None:
    """Nothing is red, what the text says is shown, and this is the outcome of every check."""
    cells = [cell for cell in cells if cell.cell_type == "code"]
    assert complaints(cells) == []
    assert contradictions(cells, lesson, solved=outcome == "pass") == []
    found = verdicts(cells)
    assert found == dict.fromkeys(found, outcome) != {}
    # A minimal reference may fail a production case. test_production_versions.py judges its production version.
    minimal = {one.call for one in catalogue.lesson(lesson[:2]).exercises if catalogue.production_version_of(one)}
    cells = [cell for cell in cells if cell.source not in minimal]
    shown = [output.get("data", {}).get("text/plain", "") for cell in cells for output in cell.outputs]
    assert [text for text in shown if PRODUCTION in text and f"{PRODUCTION}: all met" not in text] == []
