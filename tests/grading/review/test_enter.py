"""Enter is always safe: it caps no better work, and a group's mark reaches only the answers with its mistake."""

import contextlib
import dataclasses
import html
import json
import random
import re
import urllib.parse

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.review import items
from tests.grading import downloads, model_lms
from tests.grading.downloads import FIRST, PARTLY, RIGHT, UNJUDGED, notebook
from tests.grading.review.serving import Review, fields
from tests.grading.test_decisions import CANVAS, attempt
from tests.grading.test_term import DAILY

pytestmark = pytest.mark.usefixtures("small_course")
EARNED = {"": 5, "WRONG_ANSWER": 3, "NO_VERDICT": 3}
SHARE_KEPT = {9: 1, 11: 0.9, 15: 0.5}  # This is the part of the points that `DAILY` leaves on each day.
DECISIONS = [
    *({"mark-00.1": mark, "comment-00.1": "Nearly"} for mark in ("0", "1", "1", "2")),
    {"mark-00.2": "1"},
    {"mark": "4"},
    {"points": "1"},
    {"points": "-1"},
    {"comment-00.1": "Look again"},
]


def rewritten(data, version):
    """Return a notebook whose answers all differ from those of other versions. A mark covers an unchanged one."""
    whole = json.loads(data)
    for cell in whole["cells"]:
        if "exercise" in cell["metadata"]["tags"]:
            cell["source"] = "".join(cell["source"]).replace(":\n", f":\n    version = {version}\n", 1)
    return json.dumps(whole).encode()


def press_enter(review, learner):
    with contextlib.suppress(LearnerError):
        review.decide(learner, {})
    return review.desk.papers["00"][learner]


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.long if seed else ()) for seed in range(8)])
def test_no_earlier_decision_caps_later_work(grade, seed):
    rng = random.Random(seed)
    names = [f"learner{letter}" for letter in "abcdefgh"]
    before = {}
    for version in range(3):
        sent = {name: (rng.choice(list(EARNED)), rng.choice(list(SHARE_KEPT))) for name in names}
        files = {
            attempt(name, day, f"v{version}"): rewritten(notebook(first_answer=answer), version)
            for name, (answer, day) in sent.items()
        }
        review = Review(grade(files, policy=DAILY).out)
        for name, (answer, day) in sent.items():
            paper = press_enter(review, name)
            if paper.is_final:
                # A deduction stays without a question if the work has not improved.
                assert paper.points - min(0, paper.adjustment) >= round(EARNED[answer] * SHARE_KEPT[day], 2), name
                # Only the instructor's own bonus may exceed the maximum.
                assert before.get(name, 0) <= paper.points <= max(5, before.get(name, 0)), name
                is_counted = any(f"_v{version}" in file.name for file in paper.files if file.work == paper.version)
                assert not (answer == "NO_VERDICT" and is_counted), name
            else:
                while paper.open:
                    review.decide(name, {"choice": "drop-0"} if paper.questions else {"confirmed": "on"})
                    paper = review.desk.papers["00"][name]
            typed = rng.choice(DECISIONS)
            for counted in (one for one in items.Item(review.desk, name, "00").answers if one.counts):
                typed = {field.replace(counted.mark.exercise.id, counted.scope): text for field, text in typed.items()}
            review.decide(name, typed)
        shown = review.papers()
        done = grade()
        assert shown == {(one.name, "00"): one.papers[0].as_json() for one in done.results.learners}
        before = done.points


@pytest.mark.parametrize("flags", [(), ("--reconfirm", "all")])
@pytest.mark.parametrize("runs_between", [0, 1])
def test_a_corrected_resubmission_earns_its_points_without_a_question(grade, runs_between, flags):
    review = Review(grade({attempt("bo", 8): PARTLY}, policy=DAILY).out)
    review.decide("bo", {"mark-00.1 v1": "1", "comment-00.1 v1": "Nearly"})
    for _ in range(runs_between):
        grade()
    still_wrong = notebook(first_answer="WRONG_ANSWER", version=1)
    for done in (grade({attempt("bo", 9): RIGHT, attempt("bo", 9, "b"): still_wrong}, *flags), grade()):
        assert (done.points, done.status) == ({"bo": 5}, 0)
        [earlier] = done.results.learners[0].papers[0].comments
        assert earlier.startswith("00.1: On ") and earlier.endswith(": Nearly")
    form = review.form("bo")
    assert (form["mark-00.1 v1"], form["comment-00.1 v1"], form["mark-00.1 v2"]) == ("1", "Nearly", "")
    assert review.post("mark", form).message == "Nothing was changed."
    review.decide("bo", {"comment-00.1 v2": "Well done"})
    [paper] = grade().results.learners[0].papers
    assert (paper.points, paper.comments) == (5, [earlier.replace("00.1: ", "00.1: Well done; ")])


def test_credit_outlasts_a_correction_that_is_too_late_to_count(grade):
    grade({attempt("bo"): PARTLY}, policy=DAILY, lines="bo,00.1,,,Nearly,,,,1")
    [paper] = grade({attempt("bo", 15): RIGHT}).results.learners[0].papers
    assert (paper.points, paper.comments, paper.open) == (4, ["00.1: Nearly"], [])


def test_credit_for_an_unreadable_file_does_not_cap_the_notebook(grade):
    grade({f"bo/{FIRST}": b""}, lines="bo,00.1,,,,,,,1")
    assert grade({f"bo/{FIRST}": RIGHT}).points == {"bo": 5}


def test_credit_for_a_discarded_version_does_not_cap_the_other(grade):
    review = Review(grade({attempt("bo"): PARTLY}, policy=DAILY).out)
    review.decide("bo", {"mark-00.1 v1": "1"})
    grade({attempt("bo", 15): RIGHT})
    assert grade(None, "--remove", attempt("bo")).points == {"bo": 2.5}


@pytest.mark.parametrize(
    ("old", "line", "kept"),
    [
        (RIGHT, "bo,00.1,,,Copied,,,,0", 3),
        (PARTLY, "bo,00.1,-1,,Copied", 4),
        (PARTLY, "bo,00,-1,,Copied", 4),
        (PARTLY, "bo,00,1,,Copied", 6),
    ],
    ids=["lowered mark", "exercise", "assignment", "added points"],
)
def test_only_a_choice_carries_a_deduction_or_added_points_to_better_work(grade, old, line, kept):
    grade({f"bo/{FIRST}": old}, lines=line)
    review = Review(grade({f"bo/{FIRST}": notebook(first_answer="REWRITTEN")}).out)
    assert press_enter(review, "bo").open
    assert "Copied" in review.page("mark", learner="bo", assignment="00")
    undo = review.decide("bo", {"choice": "drop-0"}).undo
    assert review.desk.papers["00"]["bo"].points == 5
    review.post("undo", {"undo": undo})
    review.decide("bo", {"choice": "keep-0"})
    [paper] = grade().results.learners[0].papers
    assert (paper.points, paper.open, "Copied" in paper.comments[0]) == (kept, [], True)


def selected(page):
    return [html.unescape(name) for name in re.findall(r'"answer-\w+" checked[^>]*>\s*<b>([^<]*)', page)]


def opened(review, address):
    name, _, query = address.partition("?")
    return review.page(name, **dict(urllib.parse.parse_qsl(query)))


@pytest.fixture
def diagnosing(monkeypatch):
    """Diagnose the answers that contain WRONG_ANSWER_A."""
    plain = downloads._judgment

    def judgment(exercise, code):
        found = plain(exercise, code)
        mistake = "drops_fields" if "WRONG_ANSWER_A" in str(code.parts) else ""
        return dataclasses.replace(found, verdict=dataclasses.replace(found.verdict, misconception=mistake))

    monkeypatch.setattr(downloads, "_judgment", judgment)


def test_enter_visits_each_mistake_once_and_goes_on_with_the_next_exercise(grade, diagnosing):
    answers = {
        "ada": "WRONG_ANSWER_A1",
        "bo": "WRONG_ANSWER_A2",
        "cy": "WRONG_ANSWER_B",
        "di": "WRONG_ANSWER_C",
        "ed": "WRONG_ANSWER_B",
        "flo": "WRONG_ANSWER_A_RARE_BUG",
        "gus": "NO_VERDICT",
        "hal": "",
    }
    files = {f"{name}/{FIRST}": notebook(first_answer=answer) for name, answer in answers.items()}
    files = {name: data.replace(b"counted += 1", b"counted += WRONG_ANSWER") for name, data in files.items()}
    review = Review(grade(files).out)
    address = html.unescape(re.search(r'href="([^"]*)" data-focus', review.page("exercises"))[1])
    visited = []
    while address != "exercises":
        page = opened(review, address)
        visited.append(selected(page))
        address = review.post("exercise", fields(page) | {"mark": "1"}).next
    assert visited == [["ada", "bo"], ["cy", "ed"], ["di"], list(answers)]
    assert [item.owner.name for item in items.queue(review.desk)] == ["flo", "gus"]
    assert not selected(review.page("exercise", assignment="00", exercise="00.1", group="PASS"))


def test_a_groups_mark_replaces_no_typed_mark(grade):
    files = {"ada_1_8_a.ipynb": PARTLY, "bob_2_9_a.ipynb": PARTLY, "cy_3_7_a.ipynb": UNJUDGED}
    review = Review(grade(files, listed=f"{CANVAS}ada,1,a,\nbob,2,b,\ncy,3,c,").out)
    review.post("exercise", fields(review.page("exercise", assignment="00", exercise="00.1")) | {"mark": "1"})
    done = grade(listed=f"{CANVAS}ada,1,a,3\nbob,2,b,4.5\ncy,3,c,")
    assert (done.points, done.canvas()) == ({"ada": 4, "bob": 4}, {"1": "4.00"})


@pytest.mark.parametrize("again", [None, "WRONG_ANSWER_AGAIN", ""], ids=["same work", "no better", "corrected"])
@pytest.mark.parametrize("maximum", [5, 100])
def test_enter_never_overwrites_a_mark_that_was_typed_in_the_lms(grade, maximum, again):
    lms = model_lms.Canvas({"bo": ("b", "")}, {"00": maximum})
    policy = f"[assignments.00]\npoints = {maximum}\n"
    lines = "bo,00.1,,,Nearly,,,,1"
    out = grade({lms.submit("bo"): PARTLY}, listed=lms.download(), policy=policy, lines=lines).out
    lms.upload(out)
    assert lms.mark("bo") == 0.8 * maximum
    lms.edit("bo", typed := 0.9 * maximum)
    grade(None if again is None else {lms.submit("bo"): notebook(first_answer=again)}, listed=lms.download())
    review = Review(out)
    for comment in ("", "", "Seen"):
        with contextlib.suppress(LearnerError):
            review.decide("bo", {"comment": comment})
        [row] = review.export(lms.download()).differences
        lms.upload(out)
        assert lms.mark("bo") == typed and row.is_unchosen
    review.export(lms.download(), {"bo": "keep"})
    assert press_enter(review, "bo").exported_points == typed and not items.queue(review.desk)


def test_a_groups_mark_does_not_add_to_a_mark_that_was_kept_from_the_lms(grade):
    files = {"ada_1_8_a.ipynb": PARTLY, "bob_2_9_a.ipynb": PARTLY}
    listed = f"{CANVAS}ada,1,a,\nbob,2,b,4.5"
    review = Review(grade(files, listed=listed).out)
    review.export(listed, {"bob": "keep"})
    review.post("exercise", fields(review.page("exercise", assignment="00", exercise="00.1")) | {"mark": "1"})
    assert grade().points == {"ada": 4, "bob": 4.5}


def test_enter_selects_no_answer_whose_assignment_has_added_points(grade):
    review = Review(grade({f"ada/{FIRST}": PARTLY, f"bo/{FIRST}": PARTLY}, lines="bo,00,1.5").out)
    page = review.page("exercise", assignment="00", exercise="00.1")
    assert selected(page) == ["ada"] and "by 1.5 points" in page


def test_the_cause_that_the_ledger_has_stored_is_shown_on_the_export_page(grade):
    out = grade({"bo_2_9_a.ipynb": PARTLY}, lines="bo,00.1,,,,,,,1", listed=f"{CANVAS}bo,2,b,").out
    [change] = grade(lines="").results.changes
    assert change.why.startswith("a decision")
    page = Review(out).compare(f"{CANVAS}bo,2,b,4")
    assert change.why.removeprefix("a ") in page and "changes.csv" not in page


def test_a_group_states_its_diagnosis_once(grade, diagnosing):
    files = {f"{name}/{FIRST}": notebook(first_answer="WRONG_ANSWER_A") for name in ("ada", "bo", "cy")}
    review = Review(grade(files).out)
    explanation = review.desk._course.lessons["00"].exercises[0].misconceptions["drops_fields"]
    words = html.escape(max(explanation.split("`"), key=len))
    assert review.page("exercise", assignment="00", exercise="00.1").count(words) == 1
    assert words not in review.page("answer", learner="cy", assignment="00", exercise="00.1")
    assert words in review.page("mark", learner="cy", assignment="00")
