"""The review shows the marks that `grade` computes from its decisions, and loses none of those."""

import dataclasses
import random
import re

import openpyxl
import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.execution.orders import Judgment
from labsupport.instructor.grading.intake.changes_table import ChangesTable
from labsupport.instructor.grading.policy.rules import Policy
from labsupport.instructor.grading.review import forms, items
from tests.grading import downloads
from tests.grading.downloads import FIRST, PARTLY, RIGHT, RIGHT_SECOND, SECOND, UNJUDGED, notebook
from tests.grading.review.serving import Review, fields
from tests.grading.test_decisions import BOB, CANVAS

FILES = {f"ada/{FIRST}": UNJUDGED, f"bo/{FIRST}": PARTLY, f"cy/{FIRST}": PARTLY}
pytestmark = pytest.mark.usefixtures("small_course")


def written(results):
    return [row.points for row in results.differences if row.paper and row.is_written]


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.long if seed > 1 else ()) for seed in range(12)])
def test_two_assistants_see_the_marks_that_grade_computes(grade, seed):
    rng = random.Random(seed)
    policy = 'time_zone = "UTC"\nlate_percent_per_day = 10\n[assignments.week]\ndue = "2024-03-01"\n'
    policy += 'exercises = ["00", "01"]\n' if seed % 2 else 'exercises = ["00"]\n[assignments.01]\n'
    files = FILES | {f"bo/{SECOND}": RIGHT_SECOND}
    out = grade(files, "--submitted", "2024-03-03", policy=policy, listed="learner\nada\nbo\ncy\ndi\n").out
    assistants = [Review(out), Review(out)]
    choices = {
        "mark-00.1": ["", "0", "1,5", "EX"],
        "mark-00.2": ["", "1"],
        "comment-00.1": ["", '=1, "a"\n- b'],
        "points": ["", "-1", "1"],
        "due": ["", "1 day"],
        "late": ["", "no"],
        "excused": ["", "on"],
        "mark": ["", "", "4"],
        "choice": ["keep-0", "drop-0"],
    }
    for step in range(24):
        review = rng.choice(assistants)
        learner = rng.choice(["ada", "bo", "cy", "di"])
        typed = {name: rng.choice(choices[name]) for name in rng.sample(sorted(choices), 2)}
        typed |= dict.fromkeys(["comment", "comment-00.2"], f"step {step}")
        form = review.form(learner, "week")
        # A field's name ends in its version, if the learner has submitted one.
        named = {field.partition(" ")[0]: field for field in form}
        saved = review.post("mark", form | {named.get(name, name): text for name, text in typed.items()})
        if rng.random() < 0.2:
            rng.choice(assistants).post("undo", {"undo": saved.undo})
        if rng.random() < 0.15:
            review.post("export")
        if step % 6 == 5:
            pages = [one.page("learners") for one in assistants]
            assert pages[0] == pages[1]
            assert "changes.csv" not in review.page("queue")
            for expected in grade().results.learners:
                shown = review.desk.learner(expected.name)
                assert [one.as_json() for one in shown.papers] == [one.as_json() for one in expected.papers]
                assert shown.percent == expected.percent
            grade({f"{learner}/{FIRST}": notebook(first_answer="WRONG_ANSWER", version=step)})


def test_a_stale_form_is_refused_and_other_learners_forms_are_not(grade):
    out = grade(FILES).out
    first, second = Review(out), Review(out)
    ada, bo, cy = (first.form(name) | {"mark-00.1 v1": "2"} for name in ("ada", "bo", "cy"))
    group = fields(first.page("exercise", assignment="00", exercise="00.1")) | {"mark": "2"}
    undo = second.decide("bo", {"mark-00.1 v1": "0.5"}).undo
    second.decide("bo", {"mark-00.1 v1": "1"})
    for action, form in (("mark", bo), ("exercise", group), ("undo", {"undo": undo})):
        with pytest.raises(forms.Stale):
            first.post(action, form)
    grade({f"cy/{FIRST}": notebook(first_answer="WRONG_ANSWER", version=1)})
    with pytest.raises(forms.Stale):
        first.post("mark", cy)
    first.post("mark", ada)
    assert grade().points == {"ada": 5, "bo": 4, "cy": 3}


@pytest.mark.parametrize("typed", [{"mark-00.1 v1": "3"}, {"points": "nan"}, {"due": "soon"}, {"author-0": "nobody"}])
def test_a_form_with_a_mistake_stores_nothing(grade, typed):
    out = grade(FILES).out
    before = (out / "changes.csv").read_bytes()
    with pytest.raises(LearnerError, match=min(typed.values())) as error:
        Review(out).decide("bo", {"mark-00.2 v1": "1"} | typed)
    assert "changes.csv" not in str(error.value)
    assert (out / "changes.csv").read_bytes() == before


def test_a_group_has_one_diagnosis_and_its_mark_spares_individual_ones(grade, monkeypatch):
    plain = downloads._judgment

    def diagnosed(exercise, code):
        mistake = "drops_fields" if "WRONG_ANSWER_A" in str(code.parts) else ""
        return Judgment(dataclasses.replace(plain(exercise, code).verdict, misconception=mistake))

    monkeypatch.setattr(downloads, "_judgment", diagnosed)
    files = FILES | {f"{name}/{FIRST}": notebook(first_answer="WRONG_ANSWER_A") for name in ("ada", "bo", "di")}
    review = Review(grade(files, lines="DI,0.1,,,,,,,0.5\n").out)
    form = fields(review.page("exercise", assignment="00", exercise="00.1"))
    assert form["group"] == "drops_fields"
    review.post("exercise", form | {"mark": "1"})
    assert grade().points == {"ada": 4, "bo": 4, "cy": 3, "di": 3.5}


def test_a_reason_from_the_grader_is_shown_with_its_evidence(grade, monkeypatch):
    plain = downloads._judgment

    def doubted(exercise, code):
        verdict = dataclasses.replace(plain(exercise, code).verdict, evidence=("n1 sent <ping>",))
        return Judgment(verdict, review="a <new> reason")

    monkeypatch.setattr(downloads, "_judgment", doubted)
    review = Review(grade({f"bo/{FIRST}": PARTLY}).out)
    page = review.page("mark", learner="bo", assignment="00")
    assert "a &lt;new&gt; reason" in page and "n1 sent &lt;ping&gt;" in page
    assert review.decide("bo", {"mark-00.1 v1": "0"}).next == "queue"
    assert grade().points == {"bo": 3}


def test_a_mark_can_be_given_again_for_a_resubmission(grade):
    review = Review(grade(FILES).out)
    review.decide("bo", {"mark-00.1 v1": "1"})
    assert grade({f"bo/{FIRST}": notebook(first_answer="WRONG_ANSWER_AGAIN")}).points["bo"] == 4
    undo = review.decide("bo", {"mark-00.1 v2": "1.5"}).undo
    assert review.desk.papers["00"]["bo"].points == 4.5
    review.post("undo", {"undo": undo})
    assert grade().points["bo"] == 4


@pytest.mark.parametrize("typed", [{"choice": "keep-0"}, {"choice": "drop-0"}, {"points": "2"}])
def test_undo_returns_a_decision_to_the_work_that_it_was_for(grade, typed):
    review = Review(grade({f"bo/{FIRST}": PARTLY}).out)
    review.decide("bo", {"points": "1", "due": "2 days"})
    grade({f"bo/{FIRST}": RIGHT})
    undo = review.decide("bo", typed).undo
    points = grade().points["bo"]
    redo = review.post("undo", {"undo": undo}).undo
    assert review.form("bo")["due"] == "2 days"
    assert "bo" not in grade().points
    review.post("undo", {"undo": redo})
    assert grade().points["bo"] == points


@pytest.mark.parametrize("typed", [{"late": "no"}, {"submitted": "2024-02-28 12:00"}])
def test_unexported_lateness_does_not_pass_to_a_resubmission(grade, typed):
    policy = 'time_zone = "UTC"\nlate_percent = 50\n[assignments.00]\ndue = "2024-03-01"\n'
    Review(grade({f"bo/{FIRST}": PARTLY}, "--submitted", "2024-03-03", policy=policy).out).decide("bo", typed)
    assert grade({f"bo/{FIRST}": RIGHT}, "--submitted", "2024-03-09").points == {"bo": 3}


def test_a_groups_form_is_stale_once_another_version_counts(grade):
    policy = 'time_zone = "UTC"\nlate_percent = 100\n[assignments.00]\ndue = "2024-03-01"\n'
    grade({f"bo/{FIRST}": PARTLY}, "--submitted", "2024-03-01", policy=policy)
    later = notebook(first_answer="WRONG_ANSWER_B", version=1)  # Of two equal versions, the first by name counts.
    review = Review(grade({"bo/00_again.ipynb": later}, "--submitted", "2024-03-02").out)
    page = review.page("exercise", assignment="00", exercise="00.1")
    review.decide("bo", {"due": "2 days"})
    assert "WRONG_ANSWER_B" not in page
    assert "WRONG_ANSWER_B" in review.page("exercise", assignment="00", exercise="00.1")
    with pytest.raises(forms.Stale):
        review.post("exercise", fields(page) | {"mark": "1"})


def test_a_failed_save_does_not_confirm_a_resubmission(grade, monkeypatch):
    def fail(*_):
        raise LearnerError("The record cannot be read.")

    review = Review(grade({f"bo/{FIRST}": PARTLY}).out)
    review.decide("bo", {"points": "1"})
    grade({f"bo/{FIRST}": RIGHT})
    monkeypatch.setattr(review.desk, "_apply", fail)
    with pytest.raises(LearnerError, match="cannot be read"):
        review.decide("bo", {"choice": "keep-0"})
    assert "bo" not in grade().points


def test_the_export_names_the_learners_to_excuse_in_the_lms(grade):
    listed = f"{CANVAS}bob,2,b,"
    review = Review(grade({BOB: PARTLY}, listed=listed).out)
    review.decide("bob", {"excused": "on"})
    assert re.search(r"[Ee]xcuse[^.]*bob", review.compare(listed))


def test_an_extension_does_not_confirm_a_resubmission(grade):
    review = Review(grade(FILES).out)
    review.decide("ada", {"confirmed": "on"})
    grade({f"ada/{FIRST}": notebook(first_answer="NO_VERDICT", version=1)})
    assert "another decision" in review.decide("ada", {"due": "1 day"}).message
    review.decide("ada", {"confirmed": "on"})
    assert grade().points["ada"] == 3


def test_a_mark_raises_the_version_that_an_extension_has_made_the_best(grade):
    policy = 'time_zone = "UTC"\nlate_percent = 100\n[assignments.00]\ndue = "2024-03-01"\n'
    grade({f"bo/{FIRST}": downloads.UNTOUCHED}, "--submitted", "2024-03-01", policy=policy)
    review = Review(grade({f"bo/{FIRST}": PARTLY}, "--submitted", "2024-03-02").out)
    review.decide("bo", {"due": "2 days"})
    review.decide("bo", {"mark-00.1 v2": "1"})
    assert grade().points == {"bo": 4}


def test_an_undone_mark_needs_a_choice_each_time_that_the_lms_has_it(grade):
    review = Review(grade({BOB: PARTLY}).out)
    for _ in range(2):
        undo = review.decide("bob", {"mark-00.1 v1": "2"}).undo
        assert written(review.export(f"{CANVAS}bob,2,b,")) == [5]
        review.post("undo", {"undo": undo})
        assert not items.queue(review.desk)
        assert written(review.export(f"{CANVAS}bob,2,b,5")) == []
        assert written(review.export(f"{CANVAS}bob,2,b,5", {"bob": "replace"})) == [3]


def test_undo_brings_back_a_discarded_file(grade):
    grade({f"bo/{FIRST}": PARTLY})
    review = Review(grade({f"bo/{FIRST}": RIGHT}).out)
    before = review.papers()
    undo = review.post("discard", {"id": review.desk.papers["00"]["bo"].files[0].id}).undo
    assert grade().points == {"bo": 3}
    review.post("undo", {"undo": undo})
    assert review.papers() == before and grade().points == {"bo": 5}
    with pytest.raises(forms.Stale):
        review.post("undo", {"undo": undo})


def test_an_author_and_a_discarded_file_can_be_undone(grade):
    review = Review(grade({f"ada/{FIRST}": RIGHT, f"=laptop/{FIRST}": PARTLY}, listed="learner\nada\nbo\n").out)
    review.decide("=laptop", {"author-0": "bo", "always": "on"})
    assert not items.queue(review.desk)
    review.post("remove", fields(review.page("decisions")))
    review.post("discard", review.form("=laptop"))
    assert grade().points == {"ada": 5, "bo": 0}
    review.post("restore", fields(review.page("decisions")))
    review.decide("=laptop", {"author-0": "bo", "mark-00.1 v1": "1"})
    assert grade().points == {"ada": 5, "bo": 4}


def test_an_exam_takes_a_mark_and_a_later_week_an_extension(grade):
    policy = 'time_zone = "UTC"\nlate_percent = 50\n[assignments.00]\n[assignments.01]\ndue = "2024-03-01"\n'
    out = grade(FILES, policy=policy + '[assignments.exam]\nmarks = "exam.csv"\npoints = 40\n').out
    review = Review(out)
    review.decide("bo", {"due": "2 days"}, "01")
    (out / "exam.csv").write_text("learner,mark\nada,30\ncy,10\n")
    review.decide("bo", {"mark": "20"}, "exam")
    assert grade({f"bo/{SECOND}": RIGHT_SECOND}, "--submitted", "2024-03-02").points["bo"] == 3 + 10 + 20


def test_an_answer_without_a_verdict_is_left_to_grade(grade):
    out = grade(FILES, "--only", "00.1").out
    review = Review(out)
    (out / "term.toml").write_text("[assignments.00]\n")
    with pytest.raises(LearnerError, match="not been judged"):
        review.page("queue")
    grade()
    assert "ada" in review.page("queue")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16", "xlsx"])
def test_an_edit_keeps_the_rest_of_the_instructors_table(tmp_path, encoding):
    text = (
        "My title\nStudent;Exercise;#mine;points;comment\n# a remark\nJörg;0,1;a note;1;\nbo;1;;2;good; very\ncy;1;;1\n"
    )
    path = tmp_path / f"changes.{encoding}"
    if encoding == "xlsx":
        workbook = openpyxl.Workbook()
        for line in text.splitlines():
            workbook.active.append(line.split(";", 4))
        workbook.save(path)
    else:
        path.write_text(f"sep=;\n{text}", encoding)
    edits = {("Jörg", "00.1"): {"mark": "1"}, ("=李", "00"): {"comment": 'a;=1, "b"\nc'}}
    path.write_bytes(ChangesTable(path, Policy()).edited(edits | {("cy", "01"): {}}))
    assert ChangesTable(path, Policy()).lines == edits | {("bo", "01"): {"points": "2", "comment": "good; very"}}
    stored = (
        str(list(openpyxl.load_workbook(path).active.values)) if encoding == "xlsx" else path.read_text("utf-8-sig")
    )
    assert all(kept in stored for kept in ("My title", "# a remark", "a note"))
    assert "\n=" not in stored and ";=" not in stored


def test_a_choice_covers_only_the_lms_mark_that_the_review_showed(grade):
    listed = f"{CANVAS}bob,2,b,"
    review = Review(grade({BOB: RIGHT}, listed=f"{listed}1").out)
    stale = fields(review.compare(f"{listed}1"))
    [row] = review.desk.compared().differences
    review.compare(f"{listed}2")
    with pytest.raises(forms.Stale):
        review.post("export", stale | {f"choice-{row.key}": "replace"})
    assert written(review.export(f"{listed}2", {"bob": "replace"})) == [5]
    assert written(review.export(f"{listed}3.5")) == []


def test_a_kept_mark_lasts_for_a_learner_who_was_renamed_since_the_last_run(grade):
    out = grade({BOB: RIGHT}, listed=f"{CANVAS}bob,2,b,").out
    assert written(Review(out).export(f"{CANVAS}Bob Marsh,2,b,1", {"Bob Marsh": "keep"})) == []
    assert grade().points == {"Bob Marsh": 1}


@pytest.mark.parametrize("listed", ["", "learner\nada\nbo\ncy\ndi\n"])
def test_naming_authors_gives_the_marks_that_a_fresh_review_computes(grade, listed):
    rng = random.Random(len(listed))
    files = FILES | {f"laptop/{FIRST}": RIGHT, f"laptop/{SECOND}": RIGHT_SECOND, f"tablet/{SECOND}": RIGHT_SECOND}
    policy = "[assignments.00]\n[assignments.01]\n"
    review = Review(grade(files, policy=policy, listed=listed, lines="laptop,01,-1").out)
    for _ in range(4):
        submitter, assignment = rng.choice([("laptop", "00"), ("laptop", "01"), ("tablet", "01")])
        typed = {"author-0": rng.choice(["ada", "bo", "cy"]), "always": rng.choice(["", "on"])}
        undo = review.decide(submitter, typed, assignment).undo
        assert review.papers() == Review(review.desk.out).papers()
        if rng.random() < 0.5:
            review.post("export")
        review.post("undo", {"undo": undo})
        assert review.papers() == Review(review.desk.out).papers()


def test_points_above_the_maximum_get_a_remark(grade):
    review = Review(grade(FILES).out)
    assert "above the maximum" not in review.decide("bo", {"points": "2"}).message
    assert "6.5 of 5. This mark is above the maximum" in review.decide("bo", {"points": "3.5"}).message
    assert "above the maximum" in review.page("mark", learner="bo", assignment="00")
