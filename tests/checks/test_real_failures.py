"""The result of a failure on real servers shows what explains it, in a notebook and on a feedback page."""

import html
import json
import pathlib
import re

import pytest

from labsupport.checks.answer import Answer
from labsupport.instructor.grading import grade
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.support import judging

judge = judging.judge


def stored_failures():
    for section in pathlib.Path(__file__).with_name("real_failures.txt").read_text("utf-8").split("\n== ")[1:]:
        heading, *lines = section.splitlines(keepends=True)
        exercise, name = heading.split()
        patterns = [line[3:-1] for line in lines if line.startswith("?? ")]
        marks = [pytest.mark.long] if exercise == "13.3" else []
        yield pytest.param(exercise, patterns, "".join(lines[len(patterns) :]), id=f"{exercise}-{name}", marks=marks)


@pytest.mark.parametrize(("exercise_id", "patterns", "source"), list(stored_failures()))
def test_the_result_shows_what_explains_the_failure_and_no_librarys_traceback(judge, exercise_id, patterns, source):
    exercise = catalogue.find(exercise_id)
    verdict = once_known(
        lambda: judge.verdict(exercise, Answer(exercise.takes, "source", source.encode(), "mine.py"), seed=1)
    )
    text = VerdictCard(verdict).text()
    assert verdict.outcome is Outcome.FAIL and [one for one in patterns if not re.search(one, text)] == [], text
    assert "Traceback" not in text and "org.apache.spark.scheduler" not in text, text
    if exercise_id == "13.1":  # Celery would repeat both in its own log.
        events = "\n".join(verdict.evidence)
        assert events.count("MARK read") == events.count("raises NameError") and "raised unexpected" not in text, text


FAILING_UPDATE = """import redis
def update(store_url, change, ttl_ms):
    print("<b>before</b>")
    redis.Redis.from_url(store_url).get("document")
    return {}["token"]
"""


def test_a_feedback_page_shows_a_print_a_request_and_an_exception_in_order(tmp_path):
    if weak := sandbox.weaknesses():
        pytest.skip(f"this machine cannot isolate an answer: {weak[0]}")
    path = catalogue.solved_notebook(catalogue.lesson("08"))
    notebook = json.loads(path.read_text("utf-8"))
    [cell] = [cell for cell in notebook["cells"] if cell["id"] == "x-08-1"]
    cell["source"] = FAILING_UPDATE
    (tmp_path / "in" / "ann").mkdir(parents=True)
    (tmp_path / "in" / "ann" / path.name).write_text(json.dumps(notebook), "utf-8")
    options = grade.Options(seed=1, jobs=1, only=("08.1",))
    [ann] = grade.grade([str(tmp_path / "in")], tmp_path / "out", options, lambda done, of: None).learners
    assert ann.papers[0].marks[0].verdict.printed == ""
    [page] = [path.read_text("utf-8") for path in (tmp_path / "out").rglob("ann*.html")]
    in_order = r"line 3 prints: <b>before</b>\n.*-> Redis: GET document\n.*line 5 raises KeyError: 'token'"
    assert re.search(in_order, html.unescape(page), re.S), page
    assert "<b>before" not in page and "What your code printed" not in page
