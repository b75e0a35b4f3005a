"""The exercise and the service from the contributors' guide of release 998f4f2 run unchanged."""

import dataclasses
import importlib
import pathlib
import urllib.request

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from tests.judging import stored_answer

GUIDE = pathlib.Path(__file__).parent / "998f4f2" / "guide"
# The lesson's setup cell defined these names for the guide's answer.
SETUP = """
from labsupport import Node, message
@message
class Add:
    delta: int
@message
class AddOk:
    pass
@message
class Read:
    key: str = ""
@message
class ReadOk:
    value: int
"""


@pytest.fixture(autouse=True)
def importable(monkeypatch):
    monkeypatch.syspath_prepend(GUIDE)


def test_the_check_accepts_the_guides_answer_and_diagnoses_a_wrong_one():
    exercise = dataclasses.replace(catalogue.find("07.4"), checked_by="counter:Counting")
    right = SETUP + (GUIDE / "answer.py").read_text("utf-8")
    verdict = run_check(exercise, Answer(exercise.takes, "source", right.encode()), seed=1)
    assert verdict, verdict.summary
    wrong = pathlib.Path(__file__).parents[1] / "wrong_answers" / "07.4" / "merges_by_sum.py"
    assert run_check(exercise, stored_answer(exercise, wrong), seed=1).misconception == "merges_by_sum"


def test_the_service_serves_its_pages_after_one_node_is_killed():
    with importlib.import_module("web").WebServers(nodes=2) as web:
        (web.pages / "greeting.txt").write_text("hello")
        web.nodes[0].kill()
        with urllib.request.urlopen(f"{web.url}/greeting.txt") as response:
            assert response.read() == b"hello"
