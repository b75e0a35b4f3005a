"""A learner who follows the first pass from the README runs the source document's programs in a day, without Java."""

from __future__ import annotations

import contextlib
import re

import psutil
import pytest

from labsupport.lessons import catalogue
from labsupport.publish import outlines
from tests import climbing, given
from tests.lessons.kernel import ROOT, opened, scratch, started  # noqa: F401
from tests.lessons.shown import CLAIMS, complaints, contradictions
from tests.lessons.test_sittings import sittings
from tests.lessons.test_visible_text import BOX

EXERCISE_OF = {catalogue.lesson(one[:2]).notebook: catalogue.find(one) for one in catalogue.FIRST_PASS}
every_step = pytest.mark.parametrize("lesson", EXERCISE_OF)


def anchors(cell: dict) -> list[str]:
    headings = re.findall(r"^#+ (.+)$", cell["source"], re.MULTILINE) if cell["cell_type"] == "markdown" else []
    return [heading.replace("`", "").replace(" ", "-") for heading in headings]


def section(lesson: str, anchor: str) -> list[str]:
    """Return the IDs of the first pass's code cells under a heading."""
    ids = []
    current = ""
    for cell in sittings(lesson)[0]:
        current = [current, *anchors(cell)][-1]
        if cell["cell_type"] == "code" and current == anchor:
            ids.append(cell["id"])
    return ids


def programs() -> list[tuple[str, str]]:
    """Return the lesson and the heading of each of the source document's programs."""
    page = (ROOT / "lessons" / "SOURCE_DOCUMENT.md").read_text("utf-8")
    return re.findall(r"\]\((\w+)\.ipynb#(.+)\)", page.partition("## Its six programs")[2].partition("\n## ")[0])


def visible_words(cells: list[dict]) -> int:
    return sum(len(BOX.sub("", cell["source"]).split()) for cell in cells if cell["cell_type"] == "markdown")


def test_the_links_from_the_readme_lead_through_the_same_lessons_as_the_course_map():
    link = re.search(r"first pass.*?\]\(lessons/(\w+)\.ipynb\)", (ROOT / "README.md").read_text("utf-8"))
    for lesson in EXERCISE_OF:
        assert link and link[1] == lesson
        link = re.search(r"\*\*Next subject:\*\* \[.+?\]\((\w+)\.ipynb\)", sittings(lesson)[0][-1]["source"])


@every_step
def test_a_step_has_practice_and_ends_with_a_clean_up_and_a_link_above_the_next_setup(lesson):
    first, second, *_ = sittings(lesson)
    assert any("**Try it.**" in cell["source"] for cell in first)
    assert EXERCISE_OF[lesson].call in [cell["source"] for cell in first]
    assert [cell["id"] for cell in first[-3:]] == ["first-pass-end", "first-pass-cleanup", "first-pass-links"]
    deeper = re.search(r"\*\*Deeper:\*\* \[.+?\]\(#([^)]+)\)", first[-1]["source"])
    assert deeper[1] in anchors(first[-1]) + anchors(second[0])


def test_each_of_the_six_programs_is_in_the_first_pass_and_has_an_expected_output():
    assert len(programs()) == 6
    for lesson, anchor in programs():
        assert lesson in EXERCISE_OF
        assert CLAIMS[lesson].keys() & section(lesson, anchor), anchor


def test_the_first_pass_takes_at_most_eight_hours_with_a_broker_message_in_the_first_three():
    minutes = {name[:2]: round(60 * outlines.read(catalogue.lesson(name[:2])).first_pass.high) for name in EXERCISE_OF}
    assert sum(minutes.values()) <= 8 * 60

    cells = sittings("04_nats")[0]
    program = section("04_nats", dict(programs())["04_nats"])
    first = next(index for index, cell in enumerate(cells) if cell["id"] in program and ".publish(" in cell["source"])
    share = visible_words(cells[:first]) / visible_words(cells)
    assert minutes["00"] + minutes["02"] + share * minutes["04"] <= 3 * 60


def program_names(folder) -> set[str]:
    names = set()
    for process in started(folder):
        with contextlib.suppress(psutil.Error):
            names.add(process.name())
    return names


@pytest.mark.long
@every_step
def test_a_step_runs_in_a_fresh_kernel_without_java_and_its_first_stage_passes(lesson, scratch):  # noqa: F811
    exercise = EXERCISE_OF[lesson]
    wanted = {cell["id"] for cell in sittings(lesson)[0] if cell["cell_type"] == "code"}
    names = set()
    with opened(given.path(f"lessons/{lesson}.ipynb"), given.lessons()) as book:
        book.nb.cells = [cell for cell in book.nb.cells if cell.id in wanted]
        for index, cell in enumerate(book.nb.cells):
            if exercise.id in cell.metadata.get("tags", ()):
                cell.source = climbing.steps(exercise)[1]
            book.execute_cell(index)
            names |= program_names(scratch)
        cells = list(book.nb.cells)
        book.inject("import labsupport\nassert labsupport.running_services() == []")
        book.inject(f"assert labsupport.progress().standing['first_pass']['{exercise.id}']")
    assert names and "java" not in names
    assert complaints(cells) == []
    assert contradictions(cells, lesson, solved=False) == []
