"""Only a notebook that predates a requirement is exempt from it, and only from that requirement."""

from __future__ import annotations

import pytest

from labsupport.environment import ROOT
from labsupport.node.verdict import Outcome, Verdict
from labsupport.submissions import notebooks
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.later_requirements import apply_exemption, with_exemption
from tests.releases.stored import files_of

EXCUSED = Assembled("03.3", excused="first_failure_sticks")


def parsed(folder, name):
    place = ROOT / folder if folder in ("lessons", "solutions") else files_of(folder)
    return notebooks.parse((place / name).read_bytes())


@pytest.mark.parametrize(
    ("folder", "excused"),
    [("6e69fdb", "first_failure_sticks"), ("998f4f2", ""), ("lessons", ""), ("solutions", "")],
)
def test_only_the_first_release_of_lesson_03_is_exempt(folder, excused):
    document = parsed(folder, "03_thrift.ipynb")
    assert with_exemption(Assembled("03.3"), document.cells, document.stamp).excused == excused
    assert with_exemption(Assembled("03.1"), document.cells, document.stamp).excused == ""


@pytest.mark.parametrize(("folder", "excused"), [("998f4f2", "never_retries"), ("aa70063", ""), ("lessons", "")])
def test_only_the_first_release_of_lesson_05_is_exempt(folder, excused):
    document = parsed(folder, "05_kafka.ipynb")
    assert with_exemption(Assembled("05.1"), document.cells, document.stamp).excused == excused


@pytest.mark.parametrize(
    ("answer", "misconception", "states", "passes"),
    [
        (EXCUSED, "first_failure_sticks", ["passed", "failed"], True),
        (EXCUSED, "first_failure_sticks", ["failed", "not reached"], False),
        (EXCUSED, "waits_for_ever", ["passed", "failed"], False),
        (Assembled("03.3"), "first_failure_sticks", ["passed", "failed"], False),
        (Assembled("03.3"), "", ["passed", "failed"], False),
    ],
)
def test_an_exempt_answer_must_pass_every_other_case(answer, misconception, states, passes):
    cases = tuple(zip(["first", "last"], states, strict=True))
    verdict = Verdict("03.3", Outcome.FAIL, "it failed", misconception, situations=cases)
    assert bool(apply_exemption(verdict, answer)) is passes
