"""An export has the marks that differ from the given gradebook, and lowers or replaces one only by a choice."""

from __future__ import annotations

import base64
import html
import json
import re

import pytest

from labsupport.instructor.grading.review.forms import Stale
from labsupport.instructor.grading.term.deliveries import EDITED
from labsupport.instructor.grading.term.exporting import SAME_FILE
from tests.grading import downloads, model_lms
from tests.grading.downloads import FIRST, PARTLY, RIGHT, RIGHT_SECOND, UNJUDGED
from tests.grading.review.serving import Review, fields, request, served
from tests.grading.test_decisions import attempt
from tests.grading.test_term import DAILY

pytestmark = pytest.mark.usefixtures("small_course")
NAMES = ("ann", "bob", "cyd")
BONUS = "ann,00,1"
EVERYBODY = {"1": "4.00", "2": "3.00", "3": "0.00"}
ONLY_ANN = {"1": "4.00"}
DAN = {f"dan_4_900_{FIRST}": RIGHT}


def canvas(names=NAMES):
    return model_lms.Canvas({name: (name, "") for name in names}, {"00": 5})


def other_section(lms):
    return lms.download().split("ann")[0] + "dan,4,dan,,\n"


def marks(lms):
    return [lms.mark(name) for name in NAMES]


def recipients(done):
    return sorted(name.split("_")[0] for name in done.feedback())


@pytest.fixture
def out(tmp_path):
    return tmp_path / "out"


@pytest.fixture
def lms(grade):
    """Export a first week, and return a Canvas that has not received it yet."""
    lms = canvas()
    grade({lms.submit("ann"): PARTLY, lms.submit("bob"): PARTLY}, listed=lms.download())
    return lms


# ------------------------------------------------------------------------------------------------ the rows


def test_one_round_brings_every_mark_and_the_next_is_empty(lms, grade, out):
    lms.upload(out)
    done = grade(listed=lms.download())
    assert marks(lms) == [3, 3, 0] and "Canvas already has every decided mark." in done.printed
    assert (done.status, list(out.glob("canvas*"))) == (0, [])


def test_a_run_without_a_gradebook_writes_no_table_and_counts_the_changes(lms, grade, out):
    done = grade(lines=BONUS)
    assert "1 mark has not been exported" in done.printed and "canvas_00.csv was deleted" in done.printed
    assert not list(out.glob("canvas*"))


@pytest.mark.parametrize(("choice", "bob"), [("", 2), ("keep", 2), ("replace", 3)])
def test_a_lower_mark_and_a_typed_one_change_only_by_a_choice_on_their_rows(choice, bob, lms, grade, out):
    lms.upload(out)
    lms.edit("bob", 2)
    grade(lines="ann,00,-1")
    review = Review(out)
    page = review.compare(lms.download())
    assert "Lower it to 2" in page and "Keep 2 as the final mark" in page and "Replace it with 3" in page
    review.export(lms.download(), {"bob": choice})
    lms.upload(out)
    assert marks(lms) == [3, bob, 0]
    left = review.export(lms.download(), {"ann": "replace"}).unchosen
    lms.upload(out)
    assert marks(lms) == [2, bob, 0] and [row.person for row in left] == ([] if choice else ["bob"])
    assert grade().points["bob"] == (2 if choice == "keep" else 3)


def test_a_row_gives_only_the_causes_since_its_last_export(lms, grade, out):
    lms.upload(out)
    lms.edit("bob", 2)
    rows = grade(lines="ann,00,-1", listed=lms.download()).results.unchosen
    assert [row.why for row in rows] == ["your decision", EDITED]


def test_a_cause_that_recurs_is_the_latest_one(grade, out):
    grade({attempt("bob", 12): PARTLY}, policy=DAILY)
    grade(lines="bob,00,,,,,1 day")
    grade({attempt("bob", 12, "better"): RIGHT})
    grade(lines="bob,00,,,,,1 hour")
    assert [one.why for one in Review(out).export().fallen] == ["the late penalty is now 20%"]


def test_an_unchosen_row_holds_back_a_total_that_was_written_before(grade, out):
    lms = model_lms.Canvas({"bob": ("bob", "")}, {"00": 5, "01": 10, "term": 100})
    grade({lms.submit("bob"): PARTLY, lms.submit("bob"): RIGHT_SECOND}, listed=lms.download())
    lms.edit("bob", 1)
    assert "--repeat" not in " ".join(Review(out).export(lms.download()).reminders)
    assert not (out / "canvas_term.csv").exists()


def test_a_row_can_be_chosen_over_http_whatever_the_learner_is_called(tmp_path, out):
    names = ["García, Eve", "张伟", 'O\'Neil, "Jo" <b>&amp;', "a+b=c%20 d"]
    lms = model_lms.Canvas({name: (f"login{number}", "") for number, name in enumerate(names)}, {"00": 5})
    files = {f"learner_{number}_10{number}_work.ipynb": RIGHT for number in range(1, len(names) + 1)}
    for name in names:
        lms.edit(name, 1)
    assert len(downloads.run(tmp_path, files, listed=lms.download()).results.unchosen) == len(names)
    with served(out) as (url, _):
        upload = {"name": "grades.csv", "contents": base64.b64encode(lms.download().encode()).decode()}
        page = request(url + json.loads(request(url + "gradebook", upload)[1])["next"])[1]
        choices = map(html.unescape, re.findall(r'name="(choice-[^"]*)"', page))
        assert request(url + "export", fields(page) | dict.fromkeys(choices, "replace"))[0] == 200
    lms.upload(out)
    assert [lms.mark(name) for name in names] == [5] * len(names)


def test_a_row_that_moodle_still_lacks_is_written_again_without_a_label(grade, out):
    lms = model_lms.Moodle(NAMES)
    grade({lms.submit("ann"): PARTLY, lms.submit("bob"): PARTLY}, listed=lms.download())
    assert "written before" not in grade(listed=lms.download()).printed
    review = Review(out)
    page = review.compare(lms.download())
    assert "3 marks differ from Moodle" in page and "written before" not in page
    review.export(lms.download())
    lms.upload(out)
    assert marks(lms) == [3, 3, 0]


def test_a_choice_lasts_for_one_export(lms, grade, out):
    lms.upload(out)
    assert grade(None, "--accept", "ann", lines="ann,00,-1", listed=lms.download()).canvas() == {"1": "2.00"}
    done = grade(lines="ann,00,-2", listed=lms.download())
    assert (done.canvas(), done.status) == ({}, 1) and "--accept" in done.printed


def test_a_blanket_choice_spares_the_typed_mark_of_a_learner_without_a_submission(lms, grade, out):
    lms.upload(out)
    lms.edit("bob", 2)
    lms.edit("cyd", 4)
    assert grade(None, "--accept", listed=lms.download()).canvas() == {"2": "3.00"}
    assert grade(None, "--accept", "cyd", listed=lms.download()).canvas() == {"3": "0.00"}


def test_the_page_is_refused_if_a_mark_has_changed_since_it_was_shown(lms, out):
    review = Review(out)
    form = fields(review.compare(lms.download()))
    review.decide("ann", {"mark-00.1 v1": "1"})
    before = (out / "canvas_00.csv").read_bytes()
    with pytest.raises(Stale):
        review.post("export", form)
    assert (out / "canvas_00.csv").read_bytes() == before


def test_a_renamed_assignment_keeps_its_exports(grade):
    lms = canvas(["ann", "bob"])
    policy = '[assignments.lab]\nexercises = ["00"]\ncanvas_column = "Lesson 00"\n'
    grade({lms.submit("ann"): PARTLY, lms.submit("bob"): PARTLY}, policy=policy, listed=lms.download())
    lms.marks = {("ann", "00"): 3, ("bob", "00"): 3}
    done = grade(policy=policy.replace("lab", "intro"), lines="ann,00.1,1", listed=lms.download())
    assert done.canvas("canvas_intro.csv") == ONLY_ANN


# ------------------------------------------------------------------------------------------------ written before


def test_grade_repeats_a_mark_that_was_written_before_only_on_request(lms, grade):
    done = grade(lines=BONUS, listed=lms.download())
    assert done.canvas() == ONLY_ANN and "bob; cyd" in done.printed and SAME_FILE in done.printed
    assert "--repeat" in grade(listed=lms.download()).printed
    assert grade(None, "--repeat", listed=lms.download()).canvas() == EVERYBODY


def test_the_export_page_includes_a_mark_that_was_written_before(lms, out):
    review = Review(out)
    page = review.compare(lms.download())
    assert page.count("Yes: written before") == 3 and SAME_FILE in page
    assert page.index("Skip that file") < page.index("Yes: written before")
    (out / "canvas_00.csv").unlink()
    review.export(lms.download())
    lms.upload(out)
    assert marks(lms) == [3, 3, 0]


def test_an_old_gradebook_repeats_no_row_over_a_typed_mark(lms, grade, out):
    old = lms.download()
    lms.upload(out)
    lms.edit("bob", 2)
    lms.edit("cyd", 4)
    grade(listed=lms.download())
    grade(lines=BONUS, listed=old)
    lms.upload(out)
    assert marks(lms) == [3, 2, 4]


@pytest.mark.parametrize("has_gradebook", [False, True])
def test_an_earlier_table_stays_and_is_named_while_it_is_right(has_gradebook, lms, grade):
    done = grade({"ann_1_901_work.ipynb": RIGHT_SECOND}, listed=lms.download() if has_gradebook else "")
    assert len(done.canvas()) == 3 and "if you have not done so yet: canvas_00.csv" in done.printed


def test_a_mark_that_is_no_longer_final_leaves_the_table_and_the_others_return(lms, grade):
    assert grade({lms.submit("ann"): UNJUDGED}).canvas() == {}
    assert grade(None, "--repeat", listed=lms.download()).canvas() == {"2": "3.00", "3": "0.00"}


def test_moodle_gets_a_mark_again_without_a_request(grade, out):
    lms = model_lms.Moodle(["ann"])
    grade({lms.submit("ann"): RIGHT}, listed=lms.download())
    (out / "moodle_00.csv").unlink()
    done = grade(listed=lms.download())
    assert done.moodle() == {"Participant 1": "5.00"}
    assert "--repeat" not in done.printed and SAME_FILE not in done.printed


def test_a_table_for_moodle_is_deleted_if_only_its_mark_is_out_of_date(grade, out):
    lms = model_lms.Moodle(["ann"])
    files = {lms.submit("ann"): RIGHT}
    lms.edit("ann", comment="See me.")
    grade(files, listed=lms.download())
    assert grade().moodle() == {"Participant 1": "5.00"}
    grade(lines="ann,00,-1")
    assert not (out / "moodle_00.csv").exists()


# ------------------------------------------------------------------------------------------------ sections


def test_a_learner_whom_the_gradebook_does_not_list_gets_no_row_and_is_named(lms, grade, out):
    lms.upload(out)
    done = grade(DAN, "--repeat", lines=BONUS, listed=other_section(lms))
    assert done.canvas() == {"4": "5.00"} and "were not exported: ann." in done.printed
    assert grade(listed=lms.download()).canvas() == ONLY_ANN


def test_a_table_that_replaces_another_sections_names_the_marks_that_it_drops(lms, grade):
    done = grade(DAN, listed=other_section(lms))
    assert done.canvas() == {"4": "5.00"} and "have arrived: ann; bob; cyd" in done.printed
    assert grade(None, "--repeat", lines=BONUS, listed=lms.download()).canvas() == EVERYBODY


def test_a_learner_who_has_left_causes_no_reminder(lms, grade, out):
    lms.upload(out)
    done = grade(listed="".join(line for line in lms.download().splitlines(True) if not line.startswith("bob")))
    assert not list(out.glob("canvas_*")) and not done.results.reminders
    assert not grade().results.reminders


# ------------------------------------------------------------------------------------------------ feedback


def test_only_an_unchosen_row_holds_back_its_feedback(lms, grade, out):
    assert recipients(grade(listed=lms.download())) == ["ann", "bob"]
    lms.upload(out)
    lms.edit("bob", 2)
    assert recipients(grade(lines="ann,00,,,Good.", listed=lms.download())) == recipients(grade()) == ["ann"]
    assert recipients(grade(None, "--accept", listed=lms.download())) == ["ann", "bob"]


def test_a_page_for_canvas_is_named_after_the_highest_file_id(grade):
    grade({"bob_1_99_a.ipynb": RIGHT})
    done = grade({"bob_1_100_b.ipynb": PARTLY}, listed=canvas(["bob"]).download())
    assert (list(done.feedback()), done.points) == (["bob_1_100_feedback.ipynb"], {"bob": 5})
    assert "with Re-Upload Submissions, and only once" in done.printed


def test_a_zero_arrives_in_moodle(grade, out):
    lms = model_lms.Moodle(["ann", "bob"])
    grade({lms.submit("ann"): RIGHT}, listed=lms.download())
    lms.upload(out)
    assert lms.mark("bob") == 0 and "already has every decided mark" in grade(listed=lms.download()).printed


def test_without_an_lms_the_export_needs_no_file_and_lists_each_mark_that_fell(grade, out):
    grade({f"ann/{FIRST}": RIGHT, f"bob/{FIRST}": PARTLY})
    done = grade(lines="ann,00,-1\nbob,00,1")
    assert (done.status, done.column(), done.results.reminders) == (0, {"ann": "4", "bob": "4"}, ())
    review = Review(out)
    assert [(one.learner, one.before, one.after) for one in review.export().fallen] == [("ann", "5", "4")]
    assert "lower than in an earlier grades.csv" in review.page("export", written="yes")
    assert not review.export().fallen and not [*out.glob("canvas*"), *out.glob("moodle*")]


# ------------------------------------------------------------------------------------------------ names and groups

PEOPLE = 'Student,ID,SIS Login ID\n"Doe, Ann",1,a\n"Roe, Bob",2,b\n"Lee, Cyd",3,c\n'


@pytest.mark.parametrize("others", [{}, {"doeann_1_11_a.ipynb": RIGHT}], ids=["alone", "with a classmate"])
def test_a_new_surname_keeps_the_classmates_zeros(others, grade):
    grade({"roebob_2_12_a.ipynb": PARTLY, **others}, listed=PEOPLE)
    done = grade(listed=PEOPLE.replace("Roe, Bob", "Wong, Robert"))
    assert (done.column()["Lee, Cyd"], done.column()["Wong, Robert"], done.results.changes) == ("0", "3", ())


def test_one_name_that_differs_from_the_class_list_makes_no_group_work(grade):
    done = grade({"doeann_1_11_a.ipynb": RIGHT, "wongrobert_2_12_a.ipynb": PARTLY}, listed=PEOPLE)
    assert done.canvas() == {"1": "5.00", "2": "3.00", "3": "0.00"}


def test_a_download_of_group_work_gives_the_other_members_no_zero(grade):
    done = grade({"thequorum_1_11_a.ipynb": RIGHT, "splitbrains_2_12_a.ipynb": PARTLY}, listed=PEOPLE)
    assert done.canvas() == {"1": "5.00", "2": "3.00"}
