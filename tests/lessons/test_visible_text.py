"""What the reader of a lesson needs is visible without opening a box, and its housekeeping is not."""

from __future__ import annotations

import itertools
import re

import pytest

from labsupport.instructor.edition import glossary
from tests.lessons.test_sittings import LESSONS, sittings
from tests.test_tidy import ROOT, key_terms, singular, teaches

BOX = re.compile(r"<details>.*?</details>", re.DOTALL)
every_lesson = pytest.mark.parametrize(
    "lesson",
    ["08_stores", "09_leader_election", "12_work_queues", "13_task_frameworks", "15_transactions", "16_overload"],
)


def cells(lesson):
    return list(itertools.chain.from_iterable(sittings(lesson)))


def visible_prose(lesson):
    prose = [cell for cell in cells(lesson) if cell["cell_type"] == "markdown" and cell["id"] != glossary.CELL_ID]
    return BOX.sub("", "\n\n".join(cell["source"] for cell in prose))


@every_lesson
def test_every_key_term_is_introduced_outside_a_box(lesson):
    introduced = {singular(term) for term in re.findall(r"\*\*([^*]+)\*\*", visible_prose(lesson))}
    assert key_terms(ROOT / "solutions" / f"{lesson}.ipynb") - introduced == set()


@every_lesson
def test_the_text_names_a_collapsed_helper_before_visible_code_calls_it(lesson):
    collapsed, shown, unnamed = set(), set(), set()
    prose = ""
    for cell in cells(lesson):
        defined = set(re.findall(r"\bdef (\w+)", cell["source"]))
        if cell["cell_type"] == "markdown":
            prose += BOX.sub("", cell["source"])
        elif "folded" in cell["metadata"].get("tags", ()):
            collapsed |= defined
        else:
            shown |= defined
            called = set(re.findall(r"(?<![\w.])(\w+)\(", cell["source"]))
            unnamed |= {name for name in called & collapsed - shown if f"`{name}" not in prose}
    assert unnamed == set()


@pytest.mark.parametrize("lesson", LESSONS)
def test_no_visible_cell_reads_globals(lesson):
    visible = [cell for cell in cells(lesson) if "folded" not in cell["metadata"].get("tags", ())]
    assert [cell["id"] for cell in visible if "globals()" in cell["source"]] == []


def test_the_consumer_timeout_is_introduced_with_its_restriction_to_quorum_queues():
    [paragraph] = [text for text in visible_prose("12_work_queues").split("\n\n") if "**consumer timeout**" in text]
    assert "only quorum queues" in paragraph


def test_the_delivery_limit_is_defined_before_it_is_mentioned():
    text = "\n".join(cell["source"] for cell in cells("12_work_queues"))
    assert text.index("delivery limit") == text.index("**delivery limit**") + len("**")


NUMBERED = [lesson for lesson in LESSONS if lesson != "primer"]


@pytest.mark.parametrize("lesson", NUMBERED)
def test_a_title_cell_has_only_the_opening_the_question_the_objectives_the_time_and_the_prerequisites(lesson):
    openings = ("# ", "**The question:**", "After this ", "- ", "*Time:*", "*Builds on:*", "*Before you start:*")
    paragraphs = cells(lesson)[0]["source"].split("\n\n")
    assert [text for text in paragraphs if not text.startswith(openings)] in ([], [paragraphs[1]])


@pytest.mark.parametrize("lesson", list(filter(teaches, NUMBERED)))
def test_a_lesson_has_no_fewer_review_questions_than_objectives(lesson):
    objectives = re.findall(r"^- ", cells(lesson)[0]["source"], re.MULTILINE)
    review = visible_prose(lesson).partition("## Review questions")[2].partition("\n## ")[0]
    assert len(re.findall(r"^\d+\. ", review, re.MULTILINE)) >= len(objectives) > 0


@pytest.mark.parametrize("lesson", LESSONS)
def test_no_cell_speaks_of_an_earlier_edition_or_advises_rerunning_earlier_sittings(lesson):
    remains = re.compile(r"earlier edition|formerly=|first pass|Run All Above")
    assert [cell["id"] for cell in cells(lesson) if remains.search(cell["source"])] == []


@pytest.mark.parametrize("lesson", LESSONS)
def test_a_collapsed_cell_begins_with_a_comment(lesson):
    collapsed = [cell for cell in cells(lesson) if "folded" in cell["metadata"].get("tags", ())]
    assert [cell["id"] for cell in collapsed if not cell["source"].startswith(("# ", "%%"))] == []
