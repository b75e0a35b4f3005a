"""A lesson's library and its notebook import only from the lessons that it builds on, directly or indirectly."""

import re

import pytest

from labsupport.instructor.edition import outlines
from labsupport.lessons import catalogue
from tests.lessons.kernel import ROOT

# Lesson 18 runs on the supplied Raft or on the learner's own, so it uses the interface that lesson 17 specifies.
SHARED_CONTRACT = ("18", "17_raft_project.contract")
CONTRACT = (ROOT / "pyproject.toml").read_text("utf-8").partition("those that it builds on")[2].partition("\n[")[0]


def builds_on(number):
    direct = outlines.read(catalogue.lesson(number)).prerequisites
    return {number}.union(*map(builds_on, direct))


def test_import_linter_knows_every_lesson():
    listed = re.findall(r'"labsupport\.lessons\.l(\d\d)\w+",', CONTRACT)
    assert listed == [lesson.number for lesson in catalogue.lessons()]


def test_import_linter_allows_only_imports_from_prerequisites():
    allowed = re.findall(r"lessons\.l(\d\d)\S+ -> labsupport\.lessons\.l([\w.]+)", CONTRACT)
    assert len(allowed) == CONTRACT.count("->")
    assert [(number, module) for number, module in allowed if module[:2] not in builds_on(number)] == [SHARED_CONTRACT]


@pytest.mark.parametrize("lesson", catalogue.lessons(), ids=lambda lesson: lesson.number)
def test_a_notebook_imports_only_from_its_prerequisites(lesson):
    text = catalogue.solved_notebook(lesson).read_text("utf-8")
    imported = set(re.findall(r"labsupport\.lessons(?:\.| import )l(\d\d)_", text))
    assert imported - builds_on(lesson.number) == set()
