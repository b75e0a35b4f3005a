"""A mark and its feedback stay in their files, or in a reminder, until a gradebook has shown that mark."""

from __future__ import annotations

import json
from unittest import mock

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.reports import exports, pages
from tests.grading import model_lms
from tests.grading.downloads import PARTLY, RIGHT
from tests.grading.review.serving import Review, fields
from tests.grading.test_round_trip import BONUS, DAN, EVERYBODY, canvas, other_section, recipients

pytestmark = pytest.mark.usefixtures("small_course")
REMINDER = "will check that these marks"
STRANGERS = "Student,ID,SIS Login ID,Lesson 00 (500)\nxia,71,xia,\nyan,72,yan,\n"


@pytest.fixture
def out(tmp_path):
    return tmp_path / "out"


@pytest.fixture
def lms():
    return canvas()


@pytest.fixture
def week(lms):
    return {lms.submit("ann"): PARTLY, lms.submit("bob"): PARTLY}


def interrupted(grade, module, name, *arguments, **options):
    with mock.patch.object(module, name, side_effect=KeyboardInterrupt), pytest.raises(KeyboardInterrupt):
        grade(*arguments, **options)


def test_the_first_weeks_steps_write_no_file_before_the_export(week, lms, grade, out):
    grade(policy='[assignments.00]\nexercises = ["00"]', listed=lms.download())
    assert not grade(week).canvas()
    review = Review(out)
    assert "written before" not in review.compare(lms.download())
    review.export(lms.download())
    assert lms.read(out / "canvas_00.csv") == {("ann", "00"): 3, ("bob", "00"): 3, ("cyd", "00"): 0}


def test_a_plain_class_list_keeps_a_file_while_its_rows_are_right(week, lms, grade):
    written = grade(week, listed=lms.download()).canvas()
    done = grade(listed="learner\nann\nbob\ncyd\n")
    assert done.canvas() == written and "if you have not done so yet: canvas_00.csv" in done.printed
    done = grade(lines=BONUS)
    assert "canvas_00.csv was deleted" in done.printed and "have arrived: bob; cyd" in done.printed


def test_a_reminder_stays_until_a_gradebook_shows_the_marks(week, lms, grade, out):
    grade(week, listed=lms.download())
    lms.upload(out)
    (out / "canvas_00.csv").unlink()
    assert REMINDER in grade().printed and REMINDER in grade().printed
    grade(listed=lms.download())
    assert not grade().results.reminders


def test_canvass_own_zero_does_not_count_as_an_import(week, lms, grade):
    written = grade(week, listed=lms.download()).canvas()
    lms.edit("cyd", 0)
    assert grade(listed=lms.download()).canvas() == written
    only_cyd = "".join(line for line in lms.download().splitlines(True) if not line.startswith(("ann", "bob")))
    assert "have arrived: ann; bob" in grade(listed=only_cyd).printed


def test_marks_that_never_reached_a_file_are_written_by_the_next_export(week, lms, grade):
    interrupted(grade, exports, "write", week, lines=BONUS, listed=lms.download())
    assert REMINDER in grade().printed
    assert grade(listed=lms.download()).canvas() == EVERYBODY


def test_marks_that_reached_their_file_before_an_interruption_are_not_written_again(week, lms, grade, out):
    old = lms.download()
    interrupted(grade, pages, "write", week, listed=old)
    lms.upload(out)
    lms.edit("bob", 1)
    assert grade(lines=BONUS, listed=old).canvas() == {"1": "4.00"}


def test_a_newcomers_zero_is_pointed_out_once_although_a_run_was_interrupted(week, lms, grade):
    grade(week, listed=lms.download())
    joined = canvas(["ann", "bob", "cyd", "dan"]).download()
    interrupted(grade, pages, "write", listed=joined)
    assert "unless you excuse them: dan." in grade(listed=joined).printed
    assert not grade(listed=joined).results.warnings


@pytest.mark.parametrize("system", ["canvas", "moodle"])
def test_the_graders_own_table_is_refused_even_after_it_was_replaced(system, grade, out):
    lms = canvas() if system == "canvas" else model_lms.Moodle(["ann"])
    grade({lms.submit("ann"): PARTLY}, listed=lms.download())
    table = out / f"{system}_00.csv"
    own = table.read_text().replace(".00", "")  # A spreadsheet has saved it again.
    grade(lines=BONUS, listed=lms.download())
    pending = table.read_bytes()
    with pytest.raises(LearnerError, match="the grader wrote"):
        grade(listed=own)
    grade(listed=lms.download())
    with pytest.raises(LearnerError, match="the grader wrote"):
        Review(out).compare(own)
    assert table.read_bytes() == pending


def test_a_gradebook_of_strangers_is_refused_and_changes_nothing(week, lms, grade, out):
    written = grade(week, listed=lms.download()).canvas()
    with pytest.raises(LearnerError, match="none of your learners"):
        Review(out).compare(STRANGERS)
    with pytest.raises(LearnerError, match="none of your learners"):
        grade(listed=STRANGERS)
    with pytest.raises(LearnerError, match=r"class\.csv lists none"):
        grade()  # The refused file has replaced the term's class list.
    done = grade(listed=lms.download())
    assert done.canvas() == written and list(done.points) == ["ann", "bob", "cyd"]


def test_the_right_gradebook_replaces_a_wrong_one(week, lms, grade):
    grade(week, listed=STRANGERS)
    assert grade(lines=BONUS, listed=lms.download()).canvas() == EVERYBODY


def test_a_page_for_canvas_leaves_with_its_mark_and_returns_if_it_changes(week, lms, grade, out):
    grade(week, listed=lms.download())
    assert recipients(grade(listed=lms.download())) == ["ann", "bob"]
    lms.upload(out)
    assert grade(listed=lms.download()).results.deletions == (
        exports.HAS_ARRIVED.format(file="canvas_00.csv"),
        exports.WAS_SENT.format(file="feedback_00.zip", recovery=exports.RECOVERY),
    )
    assert recipients(grade(lines="bob,00,,,See me.")) == ["bob"]
    # Only the comment is new, so no gradebook can show that it was uploaded. It stays until Canvas has changed.
    for is_new in (True, False):
        [export] = Review(out).export(lms.download()).exports
        assert (export.name, export.is_new) == ("feedback_00.zip", is_new) and "--repeat" in export.description
    assert recipients(grade({lms.submit("ann"): RIGHT}, listed=lms.download())) == ["ann", "bob"]
    lms.upload(out)
    assert not Review(out).export(lms.download()).exports
    done = grade(None, "--repeat", listed=lms.download())
    assert recipients(done) == ["ann", "bob"] and "Upload it (2 in all)" in done.printed


def test_a_page_waits_while_the_lms_has_been_given_another_mark(week, lms, grade):
    grade(week, listed=lms.download())
    assert recipients(grade(lines="ann,00,-1")) == ["bob"]


def test_the_feedback_has_only_the_given_gradebooks_learners(week, lms, grade):
    grade(week, listed=lms.download())
    assert recipients(grade(DAN, listed=other_section(lms))) == ["dan"]
    assert recipients(grade(None, "--repeat", listed=lms.download())) == ["ann", "bob"]


def test_moodles_feedback_has_only_the_worksheets_learners_and_keeps_them(grade, out):
    lms = model_lms.Moodle(["ann", "bob"])
    grade({lms.submit("ann"): RIGHT, lms.submit("bob"): RIGHT}, listed=lms.download())
    lms.upload(out)
    assert recipients(grade(listed=lms.download())) == ["ann", "bob"]
    del lms.grades["bob"]
    assert recipients(grade(listed=lms.download())) == ["ann"]


def test_another_sections_worksheet_keeps_a_file_for_moodle(grade):
    lms = model_lms.Moodle(["ann", "bob"])
    grade({lms.submit("ann"): RIGHT, lms.submit("bob"): PARTLY}, listed=lms.download())
    lms.upload(grade().out)
    written = grade(lines="bob,00,1", listed=lms.download()).moodle()
    del lms.grades["bob"]
    assert grade(listed=lms.download()).moodle() == written == {"Participant 2": "4.00"}


@pytest.mark.parametrize("typed", [None, 1])
def test_a_groups_page_for_canvas_has_no_comment_on_its_submitter(typed, lms, grade):
    lms.edit("ann", typed)
    policy = '[assignments.00]\ngroups = [["ann", "bob"]]'
    done = grade({lms.submit("ann"): RIGHT}, policy=policy, lines="ann,00,,,Private.", listed=lms.download())
    [page] = done.feedback().values()
    assert recipients(done) == ["ann"] and b"Private." not in page and b"ann; bob" in page
    assert "came in another way" not in done.printed


def test_an_old_gradebook_gives_way_to_the_later_one(week, lms, grade, out):
    old = lms.download()
    grade(policy='[assignments.00]\nexercises = ["00"]', listed=old)
    grade(week)
    lms.edit("ann", 4.5)
    lms.edit("cyd", "EX")
    Review(out).export(lms.download())
    done = grade(listed=old)
    assert (done.canvas(), done.status) == ({"2": "3.00"}, 1) and "nothing was exported" in grade(listed=old).printed
    assert not done.results.differences and done.column()["cyd"] == "EX"
    review = Review(out)
    with pytest.raises(LearnerError, match="an old one"):
        review.post("export", fields(review.compare(old)) | {"is-fresh": ""})
    assert "is-fresh" not in review.compare(lms.download())
    assert grade(None, "--repeat", listed=old).canvas() == {"1": "3.00", "2": "3.00", "3": "0.00"}


def test_a_sections_gradebook_does_not_make_the_whole_classs_an_old_one(week, lms, grade):
    whole = lms.download()
    grade(week, listed=whole)
    grade(listed=whole.split("bob")[0])
    assert grade(lines="bob,00,1", listed=whole).canvas() == {"2": "4.00"}


def test_the_review_says_that_a_group_reads_its_submitters_comments(lms, grade, out):
    grade({"teamred_1_11_a.ipynb": RIGHT, "teamblue_2_12_a.ipynb": PARTLY}, listed=lms.download())
    assert "all its members see" in Review(out).page("mark", learner="ann", assignment="00")


def test_a_zero_from_an_earlier_release_stays_while_a_groups_members_are_unknown(grade, out):
    grade({"ann/a.ipynb": RIGHT}, policy='[assignments.00]\nexercises = ["00"]', listed="learner\nann\nbob\n")
    policy = 'class_list = "../class.csv"\n[assignments.00]\nexercises = ["00"]\ngroups = true'
    path = out / "record/ledger.json"
    ledger = json.loads(path.read_bytes())
    assert grade(policy=policy).points == {"ann": 5}
    del ledger["rows"]["bob"]["00"]["unasked"]  # The earlier formats lack this field.
    path.write_text(json.dumps(ledger))
    assert grade().points == grade().points == {"ann": 5, "bob": 0}


def test_a_deletion_claims_no_import_because_of_canvass_own_zero(week, lms, grade):
    grade(week, listed=lms.download())
    lms.edit("cyd", 0)
    assert grade(lines="ann,00,-1\nbob,00,-1", listed=lms.download()).results.deletions == (
        exports.OUT_OF_DATE.format(file="canvas_00.csv"),
        exports.MUST_WAIT.format(file="feedback_00.zip"),
    )


def test_a_changed_page_is_announced_if_each_member_has_uploaded_a_file(lms, grade, out):
    policy = '[assignments.00]\ngroups = [["ann", "bob"]]'
    grade({lms.submit("ann"): RIGHT, lms.submit("bob"): PARTLY}, policy=policy, listed=lms.download())
    lms.upload(out)
    grade(listed=lms.download())
    done = grade(lines="ann,00,,,Well done.\nbob,00,,,Well done.", listed=lms.download())
    assert "feedback_00.zip: Upload it (2 in all)" in done.printed


def test_a_groups_page_follows_an_excused_member_whom_an_earlier_ledger_has_not_recorded(lms, grade, out):
    policy = '[assignments.00]\ngroups = [["ann", "bob"]]'
    lines = "ann,00,,,Well done.\nbob,00,EX"
    grade({lms.submit("ann"): RIGHT}, policy=policy, lines=lines, listed=lms.download())
    path = out / "record/ledger.json"
    ledger = json.loads(path.read_bytes())
    ledger["rows"]["bob"]["00"] |= {"packed": "", "packed_with": ""}
    path.write_text(json.dumps(ledger))
    lms.upload(out)
    assert not grade(listed=lms.download()).results.exports
    [page] = grade(lines=f"{lines},,Well done.", listed=lms.download()).feedback().values()
    assert b"Well done." in page
