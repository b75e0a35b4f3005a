"""An export to Canvas does not repeat the rows that were imported, and does not lose those that were not."""

from __future__ import annotations

import json
import os
import pty
import sys
import time

import pytest

from labsupport.errors import LearnerError
from labsupport.grading import grade as grader
from tests.grading import model_lms
from tests.grading.downloads import FIRST, PARTLY, RIGHT, RIGHT_SECOND, UNJUDGED
from tests.grading.review.serving import Review, fields

pytestmark = pytest.mark.usefixtures("small_course")
BONUS = "ann,00,1"
EVERYBODY = {"1": "4.00", "2": "3.00", "3": "0.00"}
ONLY_ANN = {"1": "4.00"}


def never_asked(written):
    pytest.fail(f"the instructor was asked about {written}")


@pytest.fixture
def lms(grade):
    """Grade a first week, and return a Canvas that has not received it yet."""
    lms = model_lms.Canvas({name: (name, "") for name in ("ann", "bob", "cyd")}, {"00": 5})
    grade({lms.submit("ann"): PARTLY, lms.submit("bob"): PARTLY}, listed=lms.download(), imported=never_asked)
    return lms


@pytest.mark.parametrize(
    ("imported", "rows", "full"), [(False, EVERYBODY, {}), (True, ONLY_ANN, {}), (None, ONLY_ANN, EVERYBODY)]
)
def test_the_answer_decides_which_rows_stay(imported, rows, full, lms, grade):
    done = grade(lines=BONUS, imported=imported)
    assert done.canvas() == done.canvas("canvas.csv") == rows
    assert done.canvas("canvas_00.full.csv") == done.canvas("canvas.full.csv") == full


def test_every_run_names_the_full_table_until_a_fresh_list_brings_its_marks(lms, grade):
    grade(lines=BONUS, imported=None)
    for imported in (None, False):
        assert "import canvas_00.full.csv instead" in grade(imported=imported).printed
    done = grade(listed=lms.download(), imported=never_asked)  # Its contents are the same as those of the first.
    assert done.canvas() == EVERYBODY and not list(done.out.glob("*.full.csv"))


@pytest.mark.parametrize("how", ["passed again", "dated in the future", "restored from a backup"])
def test_the_same_list_is_not_fresh_twice(how, lms, grade, tmp_path):
    path = tmp_path / "class.csv"
    flags = () if how == "restored from a backup" else ("--class", str(path))
    if how != "passed again":
        os.utime(path, (time.time() + 3600,) * 2)
        grade(None, *flags)
    assert grade(None, *flags, lines=BONUS, imported=True).canvas() == ONLY_ANN


def test_a_mark_that_is_accepted_over_a_typed_one_is_exported_although_the_list_is_old(lms, grade, tmp_path):
    lms.upload(tmp_path / "out")
    lms.edit("bob", 2)
    (tmp_path / "old.csv").write_text(lms.download())
    grade(lines=BONUS, imported=True)
    done = grade(None, "--class", str(tmp_path / "old.csv"), "--accept", imported=True)
    assert done.canvas() == {"2": "3.00"}


def test_another_sections_list_does_not_bring_back_imported_rows(lms, grade, tmp_path):
    lms.upload(tmp_path / "out")
    grade(listed=lms.download())
    other = lms.download().split("ann")[0] + "dan,4,dan,,\n"
    assert grade({f"dan_4_900_{FIRST}": RIGHT}, listed=other, imported=never_asked).canvas() == {"4": "5.00"}


@pytest.mark.parametrize("was_used", [True, False])
def test_an_older_list_cannot_hide_the_typed_marks_that_a_later_one_has_shown(was_used, lms, grade, tmp_path):
    first = (tmp_path / "class.csv").rename(tmp_path / "first.csv")
    if not was_used:
        first.write_text(lms.download() + "\n")
        os.utime(first, (time.time() - 3600,) * 2)
    lms.upload(tmp_path / "out")
    lms.edit("bob", 2)
    lms.edit("cyd", 4)
    grade(listed=lms.download())
    with pytest.raises(LearnerError, match="older than another list"):
        grade(None, "--class", str(first))
    assert grade(lines=BONUS, imported=never_asked).canvas() == ONLY_ANN


def test_an_older_list_is_also_refused_after_another_sections(lms, grade, tmp_path):
    first = (tmp_path / "class.csv").rename(tmp_path / "first.csv")
    lms.upload(tmp_path / "out")
    lms.edit("bob", 2)
    grade(listed=lms.download())
    grade({f"dan_4_900_{FIRST}": RIGHT}, listed=lms.download().split("ann")[0] + "dan,4,dan,,\n")
    with pytest.raises(LearnerError, match="older than another list"):
        grade(None, "--class", str(first))


def test_another_sections_fresh_list_does_not_end_the_reminder(lms, grade):
    grade(lines=BONUS, imported=None)
    other = lms.download().split("ann")[0] + "dan,4,dan,,\n"
    assert "canvas_00.full.csv" in grade(listed=other, imported=None).printed


def test_a_list_that_was_dated_in_the_future_does_not_make_the_next_one_older(lms, grade, tmp_path):
    os.utime(tmp_path / "class.csv", (time.time() + 3600,) * 2)
    grade(None, "--class", str(tmp_path / "class.csv"))
    lms.upload(tmp_path / "out")
    assert grade(listed=lms.download(), imported=never_asked).canvas() == {}


def test_sections_can_take_turns_and_keep_their_rows(lms, grade, tmp_path):
    first = (tmp_path / "class.csv").rename(tmp_path / "first.csv")
    grade({f"dan_4_900_{FIRST}": RIGHT}, listed=lms.download().split("ann")[0] + "dan,4,dan,,\n")
    assert grade(None, "--class", str(first), lines=BONUS).canvas() == EVERYBODY | {"4": "5.00"}


@pytest.mark.parametrize("is_assumed", [False, True])
def test_a_learner_who_has_left_raises_no_question_and_no_reminder(is_assumed, lms, grade, tmp_path):
    lms.upload(tmp_path / "out")
    if is_assumed:
        grade(lines=BONUS, imported=None)
        lms.upload(tmp_path / "out")
    without_bob = "".join(line for line in lms.download().splitlines(keepends=True) if not line.startswith("bob"))
    done = grade(listed=without_bob, imported=never_asked)
    assert not list(done.out.glob("canvas_*")) and "canvas_00" not in done.printed


def test_the_next_week_leaves_the_last_file_alone_but_out_of_the_combined_table(lms, grade):
    done = grade({"ann_1_901_work.ipynb": RIGHT_SECOND}, imported=None)
    assert len(done.canvas()) == 3 and "canvas_00.csv is unchanged since" in done.printed
    assert done.rows("canvas.csv") == done.rows("canvas_01.csv")
    assert len(done.rows("canvas.full.csv")[0]) == len(done.rows("canvas.csv")[0]) + 1


def test_a_mark_that_is_no_longer_final_leaves_the_file(lms, grade):
    assert grade({lms.submit("ann"): UNJUDGED}).canvas() == {"2": "3.00", "3": "0.00"}


def test_another_column_gets_every_mark(grade):
    grade({f"ann_1_11_{FIRST}": RIGHT, f"bob_2_12_{FIRST}": PARTLY})
    assert grade(None, "--canvas-column", "00=Week 1", imported=True).canvas() == {"1": "5.00", "2": "3.00"}


def test_a_renamed_assignment_keeps_its_imports(grade):
    policy = '[assignments.lab]\nexercises = ["00"]\ncanvas_column = "Week 1"\n'
    grade({f"ann_1_11_{FIRST}": PARTLY, f"bob_2_12_{FIRST}": PARTLY}, policy=policy)
    done = grade(policy=policy.replace("lab", "intro"), lines="ann,00.1,1", imported=True)
    assert done.canvas("canvas_intro.csv") == ONLY_ANN


def test_a_class_without_canvas_is_never_asked_and_keeps_its_whole_table(grade):
    grade({f"ann/{FIRST}": PARTLY, f"bob/{FIRST}": PARTLY})
    assert grade(lines=BONUS, imported=never_asked).canvas() == {"ann": "4.00", "bob": "3.00"}


@pytest.mark.parametrize(("imported", "rows"), [(False, EVERYBODY), (True, ONLY_ANN)])
def test_the_last_export_of_an_earlier_release_is_not_repeated(imported, rows, lms, grade, tmp_path):
    path = tmp_path / "out/record/ledger.json"
    path.write_text(json.dumps({key: value for key, value in json.loads(path.read_text()).items() if key != "canvas"}))
    assert grade(None, "--class", str(tmp_path / "class.csv"), lines=BONUS, imported=imported).canvas() == rows


@pytest.mark.parametrize(("answer", "ann", "bob"), [("no", 4, 3), ("yes", 4, None)])
def test_the_review_writes_nothing_before_the_answer(answer, ann, bob, lms, tmp_path):
    out = tmp_path / "out"
    review = Review(out)
    review.decide("ann", {"mark-00.1": "1"})
    before = [(out / name).read_bytes() for name in ("canvas_00.csv", "record/ledger.json")]
    assert review.post("export").next == "export?ask=00"
    form = fields(review.page("export", ask="00")) | {"imported-00": answer}
    assert review.post("export", form | {"exported_at": "1.0"}).next == "export?ask=00"
    assert before == [(out / name).read_bytes() for name in ("canvas_00.csv", "record/ledger.json")]
    assert review.post("export", form).next == review.post("export").next == "export"
    lms.upload(out)
    assert (lms.mark("ann"), lms.mark("bob")) == (ann, bob)


@pytest.mark.parametrize(
    ("typed", "answers"), [("\nmaybe\nYes\nn\n", {"00": True, "term": False}), ("n\n\x04", {"00": False})]
)
def test_the_terminal_repeats_the_question_until_it_is_answered_or_closed(typed, answers, monkeypatch):
    keyboard, device = pty.openpty()
    with open(keyboard, "w") as keys, open(device) as stdin, open(os.dup(device), "w") as stderr:
        print(typed, end="", file=keys, flush=True)
        with monkeypatch.context() as patch:
            patch.setattr(sys, "stdin", stdin)
            patch.setattr(sys, "stderr", stderr)
            assert grader._ask_about_imports({"00": "Monday", "term": "Monday"}) == answers
