"""A learner can begin any sitting of a lesson with a fresh kernel, and clean up after it."""

from __future__ import annotations

import ast
import functools
import itertools
import json
import re

import pytest

from labsupport import statements
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.shown import complaints, contradictions, verdicts
from tests.support import given

FURTHER = "going-further"
MARKER_ID = re.compile(rf"sitting-\d+|{FURTHER}")
# A folded cell may use this test to keep an object from its earlier run.
GUARDED_NAME = re.compile(r'^if "(\w+)" not in globals\(\):', re.MULTILINE)


@functools.cache
def sittings(lesson: str) -> list[list[dict]]:
    """Return the cells of a solved lesson, grouped by sitting."""
    groups: list[list[dict]] = [[]]
    for cell in json.loads((ROOT / "solutions" / f"{lesson}.ipynb").read_text("utf-8"))["cells"]:
        if MARKER_ID.fullmatch(cell["id"]):
            groups.append([])
        groups[-1].append({**cell, "source": "".join(cell["source"])})
    return groups


def required_sittings(lesson: str) -> list[list[dict]]:
    return [cells for cells in sittings(lesson) if cells[0]["id"] != FURTHER]


LESSONS = sorted(path.stem for path in (ROOT / "solutions").glob("*.ipynb"))
DIVIDED = [lesson for lesson in LESSONS if len(sittings(lesson)) > 1]
SITTINGS = [(lesson, number) for lesson in DIVIDED for number in range(1, len(sittings(lesson)) + 1)]
LATER_SITTINGS = [(lesson, number) for lesson, number in SITTINGS if 1 < number <= len(required_sittings(lesson))]


def code_of(lesson: str, number: int) -> dict[str, str]:
    return {cell["id"]: cell["source"] for cell in sittings(lesson)[number - 1] if cell["cell_type"] == "code"}


def undefined_names(sources: list[str]) -> set[str]:
    """Return the names that cells read before they define them, or that their functions read and no cell defines."""
    defined = set(statements.BUILTIN)
    missing: set[str] = set()
    needed_later: set[str] = set()
    for source in sources:
        defined.update(GUARDED_NAME.findall(source))
        # The analyzer also infers names that the code does not read, such as the message class of a handler.
        nodes = ast.walk(ast.parse(statements.as_python(source)))
        mentioned = {node.id for node in nodes if isinstance(node, ast.Name)}
        for statement in statements.statements(source):
            is_block = source.splitlines()[statement.first - 1].startswith(("if ", "with "))
            missing |= statement.uses_now - defined - (statement.binds if is_block else set())
            needed_later |= statement.uses_later & mentioned
            defined |= statement.binds
    return missing | (needed_later - defined)


def test_a_name_from_an_earlier_sitting_is_noticed():
    sources = ["print(early)", "early = 1\ndef f():\n    return late + absent", "late = 2\ntotal += 1"]
    assert undefined_names(sources) == {"early", "absent", "total"}


@pytest.mark.parametrize(("lesson", "number"), SITTINGS)
def test_a_sitting_defines_every_name_that_it_uses(lesson, number):
    sources = list(code_of(lesson, number).values())
    if any('hint("' in cell["source"] for cell in sittings(lesson)[number - 1]):
        sources.append("hint")
    assert undefined_names(sources) == set()


@pytest.mark.parametrize(("lesson", "number"), LATER_SITTINGS)
def test_a_sitting_begins_with_its_estimated_time_and_a_setup_cell(lesson, number):
    marker, setup, *_ = sittings(lesson)[number - 1]
    opening = rf"\*\*Sitting {number} of {len(required_sittings(lesson))}\*\* \(an estimated \d+ to \d+ minutes\)\."
    assert re.match(opening, marker["source"])
    assert (marker["id"], setup["id"]) == (f"sitting-{number}", f"sitting-{number}-setup")
    assert "sitting" in setup["metadata"]["tags"]


@pytest.mark.parametrize("lesson", [lesson for lesson in LESSONS if lesson != "primer"])
def test_the_clean_up_needs_no_other_cell(lesson):
    assert undefined_names([code_of(lesson, len(required_sittings(lesson)))["cleanup"]]) == set()


@pytest.mark.parametrize("lesson", [lesson for lesson in LESSONS if sittings(lesson) != required_sittings(lesson)])
def test_going_further_follows_the_end_of_the_lesson_and_holds_nothing_that_is_required(lesson):
    *_, required, (marker, setup, *topics, cleanup) = sittings(lesson)
    assert [cell["id"] for cell in required[-2:]] == ["cleanup", "next"]
    opening = r"## Going further\n\nThis sitting is optional \(an estimated \d+ to \d+ minutes\)"
    assert re.match(opening, marker["source"])
    assert (setup["id"], cleanup["id"]) == (f"{FURTHER}-setup", f"{FURTHER}-cleanup")
    assert "sitting" in setup["metadata"]["tags"]
    assert "clean_up()" in cleanup["source"] and undefined_names([cleanup["source"]]) == set()
    assert [cell["id"] for cell in topics if re.match(r"x-|check-|live$|a-\d\d-incident", cell["id"])] == []


def has_practice(cells: list[dict]) -> bool:
    """Return whether the cells have a checked exercise, or a "Try it" with a code cell beside it."""
    return any(
        "check" in cell["metadata"].get("tags", [])
        or (cell["cell_type"] == "code" and "**Try it.**" in neighbor["source"])
        for pair in itertools.pairwise(cells)
        for cell, neighbor in (pair, reversed(pair))
    )


@pytest.mark.parametrize("lesson", LESSONS)
def test_the_learner_writes_code_in_every_required_sitting(lesson):
    assert [number for number, cells in enumerate(required_sittings(lesson), start=1) if not has_practice(cells)] == []


@pytest.mark.long
@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize(("lesson", "number"), SITTINGS)
@pytest.mark.parametrize("solved", [False, True], ids=["starters", "solved"])
def test_a_sitting_runs_alone_in_a_fresh_kernel(lesson, number, solved):
    wanted = set(code_of(lesson, number))
    if f"{FURTHER}-cleanup" not in wanted:
        wanted.add("cleanup")
    path = ROOT / "solutions" / f"{lesson}.ipynb" if solved else given.path(f"lessons/{lesson}.ipynb")
    with opened(path, given.lessons()) as book:
        indexes = [index for index, cell in enumerate(book.nb.cells) if cell.id in wanted]
        book.execute_cell(indexes)
        cells = [book.nb.cells[index] for index in indexes]
        book.inject("import labsupport\nassert labsupport.running_services() == []")
    assert complaints(cells) == []
    assert contradictions(cells, lesson, solved=solved) == []
    assert set(verdicts(cells).values()) <= {"pass" if solved else "not started"}
