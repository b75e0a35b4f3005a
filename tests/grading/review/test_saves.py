"""A save changes only the values that were asked for, its undo only those, and no saved value vanishes in silence."""

import html
import json
import random
import re

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.intake.changes_table import ChangesTable
from labsupport.instructor.grading.review import forms, groups, items
from tests.grading.downloads import FIRST, PARTLY, RIGHT, UNJUDGED, notebook
from tests.grading.resubmitting import FULL, THIN, Version
from tests.grading.review.serving import Review, fields
from tests.grading.test_decisions import attempt
from tests.grading.test_term import DAILY
from tests.grading.test_versions import course, term  # noqa: F401 - These are fixtures.

pytestmark = pytest.mark.usefixtures("small_course")
NAMES = ("ada", "bo", "cy")
FILES = {f"{name}/{FIRST}": PARTLY for name in NAMES}
FIELDS = {"mark-00.1 v1": ("00.1 v1", "mark"), "comment-00.1 v1": ("00.1 v1", "comment")}
FIELDS |= {name: ("00", name) for name in ("points", "due", "comment")}


def values(review):
    """Return the values in changes.csv by learner, scope and column."""
    with review.desk.current():
        lines = ChangesTable(review.desk.out / "changes.csv", review.desk.term.policy).lines
    return {(*key, column): text for key, cells in lines.items() for column, text in cells.items()}


def group_form(review, *ticked):
    page = review.page("exercise", assignment="00", exercise="00.1")
    boxes = re.findall(r'name="(answer-\w+)"[^>]*>\s*<b>([^<]*)', page)
    form = {name: text for name, text in fields(page).items() if not name.startswith("answer-")}
    return form | {box: "on" for box, name in boxes if name in ticked}


def remove(review, learner, scope, column):
    """Press the button under Decisions that removes one value."""
    buttons = map(html.unescape, re.findall(r'name="value" value="([^"]*)"', review.page("decisions")))
    [value] = [one for one in buttons if json.loads(one)[:3] == [learner, scope, column]]
    return review.post("remove", {"value": value})


def with_lines(grade, lines):
    """Grade with a table that has the column version."""
    (grade().out / "changes.csv").write_text(f"learner,lesson,version,mark,comment,points\n{lines}")
    return grade()


def queue(review):
    with review.desk.current():
        return [item.owner.name for item in items.queue(review.desk)]


def random_save(rng, review, step):
    """Make one save, and return its reply and the values that it should set. An empty one is removed."""
    present = values(review)
    ticked = rng.sample(NAMES, rng.randint(1, 3))
    action = rng.choice(["learner", "learner", "group", "group", "unmark", "remove"])
    marked = [name for name in ticked if (name, "00.1 v1", "mark") in present]
    if action == "remove" and present:
        value = rng.choice(sorted(present))
        return remove(review, *value), {value: ""}
    if action == "unmark" and marked:
        return review.post("unmark", group_form(review, *ticked)), {(name, "00.1 v1", "mark"): "" for name in marked}
    if action == "group":
        typed = {"mark": rng.choice(["", "1", "1.5"]), "comment": rng.choice(["", f"group {step}"])}
        form = group_form(review, *ticked) | typed
        asked = {(name, "00.1 v1", "mark"): typed["mark"] for name in ticked if typed["mark"]}
        for name in ticked if typed["comment"] else ():
            own = present.get((name, "00.1 v1", "comment"), "")
            shown = form["prefilled"]
            is_shown = bool(shown) and f"\n{shown}\n" in f"\n{own}\n"
            replaced = f"\n{own}\n".replace(f"\n{shown}\n", f"\n{typed['comment']}\n")
            asked[name, "00.1 v1", "comment"] = (replaced if is_shown else f"{own}\n{typed['comment']}").strip()
        return review.post("exercise", form), asked
    field = rng.choice(sorted(FIELDS))
    text = {"mark": "0.5", "points": "1", "due": "2 days", "comment": f'="{step}"'}[FIELDS[field][1]]
    text = rng.choice([text, text, ""])
    return review.decide(ticked[0], {field: text}), {(ticked[0], *FIELDS[field]): text}


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.long if seed > 1 else ()) for seed in range(12)])
def test_generated_saves_undos_and_overwrites(grade, seed):
    rng = random.Random(seed)
    out = grade(FILES).out
    table = out / "changes.csv"
    assistants = [Review(out), Review(out)]
    in_spreadsheet = table.read_bytes()
    for step in range(30):
        review = rng.choice(assistants)
        before = (values(review), review.papers())
        saved, asked = random_save(rng, review, step)
        after = {key: text for key, text in (before[0] | asked).items() if text}
        assert values(review) == after
        assert not queue(review)
        if saved.undo and rng.random() < 0.4:
            undone = review.post("undo", {"undo": saved.undo})
            assert undone.is_undone and (values(review), review.papers()) == before
            with pytest.raises(forms.Stale):
                review.post("undo", {"undo": saved.undo})
            assert not review.post("undo", {"undo": undone.undo}).is_undone
            assert values(review) == after
        if rng.random() < 0.25:
            table.write_bytes(in_spreadsheet)
            stale = values(review)
            vanished = {key for key, _ in after.items() ^ stale.items()}
            for one in assistants:
                assert queue(one) == sorted({name for name, _, _ in vanished})
            if vanished:
                review.post("recover", fields(review.page("queue")))
            assert values(review) == after
            assert not any(map(queue, assistants))
            in_spreadsheet = table.read_bytes()


def by_answer(review):
    """Return the mark and the comment that the forms show for each learner's different answers."""
    found = {}
    with review.desk.current():
        for name in review.desk.papers["hw"]:
            item = items.Item(review.desk, name, "hw")
            for one in item.answers:
                found[name, one.mark.exercise.id, one.work] = groups.Answer(item, one).decision
    return found


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.long if seed > 1 else ()) for seed in range(12)])
def test_generated_saves_reach_only_the_selected_answers_of_resubmissions(term, seed):  # noqa: F811
    rng = random.Random(seed)
    table = term.out / "changes.csv"
    for day in (9, 10, 11):
        term.grade(*(Version(name, day, rng.choice(["right", "wrong"]), rng.choice([THIN, FULL])) for name in NAMES))
        review = term.review()
        for step in range(8):
            before = (by_answer(review), values(review), review.papers())
            contents = table.read_bytes()
            exercise = rng.choice(["60.1", "60.2"])
            group = rng.choice(groups.of_exercise(review.desk, "hw", exercise))
            ticked = rng.sample(group.answers, rng.randint(1, len(group.answers)))
            form = {"assignment": "hw", "exercise": exercise, "group": group.name}
            form |= {f"answer-{one.item.stamp(one.scope)}": "on" for one in ticked}
            keys = [(one.item.owner.name, exercise, one.given.work) for one in ticked]
            expected = dict(before[0])
            if before[1] and rng.random() < 0.2:
                value = rng.choice(sorted(before[1]))
                saved = remove(review, *value)
                assert values(review) == {key: text for key, text in before[1].items() if key != value}
                for key, shown in by_answer(review).items():
                    assert all(now in ("", was) for now, was in zip(shown, expected[key], strict=True))
            elif any(expected[key][0] for key in keys) and rng.random() < 0.4:
                saved = review.post("unmark", form)
                assert by_answer(review) == expected | {key: ("", expected[key][1]) for key in keys}
            else:
                mark, comment = rng.choice(["", "0", "1", "2"]), rng.choice(["", f"note {day}.{step}"])
                saved = review.post("exercise", form | {"mark": mark, "comment": comment})
                for key in keys:
                    expected[key] = (mark or expected[key][0], f"{expected[key][1]}\n{comment}".strip())
                assert by_answer(review) == expected
            after = (by_answer(review), values(review), review.papers())
            if saved.undo and rng.random() < 0.4:
                redo = review.post("undo", {"undo": saved.undo}).undo
                assert (by_answer(review), values(review), review.papers()) == before
                review.post("undo", {"undo": redo})
            elif after[1].items() > before[1].items() and rng.random() < 0.4:
                table.write_bytes(contents)
                review.post("recover", fields(review.page("queue")))
            assert (by_answer(review), values(review), review.papers()) == after


def test_a_groups_comment_is_added_once_and_replaces_only_the_one_that_was_shown(grade):
    review = Review(grade(FILES, lines="cy,00.1,,,Your own,,,,0.5").out)
    for _ in range(2):
        review.post("exercise", group_form(review, *NAMES) | {"mark": "", "comment": "Nerly"})
    review.post("exercise", group_form(review, *NAMES) | {"mark": "", "prefilled": "Nerly", "comment": "Nearly"})
    comments = {name: text for (name, _, column), text in values(review).items() if column == "comment"}
    assert comments == {"ada": "Nearly", "bo": "Nearly", "cy": "Your own\nNearly"}
    assert grade().points == {"ada": 3, "bo": 3, "cy": 3.5}


def test_a_save_leaves_the_other_values_as_the_instructor_wrote_them(grade):
    review = Review(grade(FILES, lines="bo,00.1,0,,,,,,1\nbo,00.2,excused").out)
    before = values(review)
    review.decide("bo", {"due": "1 day"})
    assert values(review) == before | {("bo", "00", "due"): "1 day"}


@pytest.mark.parametrize("is_undone", [False, True])
def test_a_new_decision_does_not_inherit_from_a_removed_line_under_another_name(grade, is_undone):
    grade({f"bo/{FIRST}": PARTLY}, listed="learner,id\nada,10001\nbo,10002\n")
    (grade().out / "changes.csv").write_text("learner,lesson,points\n10001,00,1\n")
    assert grade().points["ada"] == 1
    done = grade({f"ada/{FIRST}": PARTLY})
    assert "ada" not in done.points
    review = Review(done.out)
    removal = remove(review, "10001", "00", "points")
    saved = review.decide("ada", {"points": "1"})
    if is_undone:  # The old line returns for the work that it was written for.
        review.post("undo", {"undo": saved.undo})
        review.post("undo", {"undo": removal.undo})
    assert grade().points.get("ada") == (None if is_undone else 4)


@pytest.mark.parametrize("is_removed", [False, True])
def test_an_undo_keeps_a_renamed_line_with_its_work(grade, is_removed):
    path = grade({f"ada/{FIRST}": PARTLY}, listed="learner,id\nada,10001\n").out / "changes.csv"
    path.write_text("learner,lesson,points\n10001,00,1\n")
    assert grade().points == {"ada": 4}
    assert not grade({f"ada/{FIRST}": RIGHT}).points
    path.write_text("learner,lesson,points\nada,00,1\n")
    review = Review(path.parent)
    first = remove(review, "ada", "00", "points") if is_removed else review.decide("ada", {"points": "1.5"})
    second = review.decide("ada", {"points": "1"})
    for saved in (second, first):
        review.post("undo", {"undo": saved.undo})
    assert not grade().points


def test_the_rest_of_a_line_stays_with_its_work_when_a_value_is_removed(grade):
    review = Review(grade({attempt("bo", 11): PARTLY}, policy=DAILY).out)
    review.decide("bo", {"late": "no", "submitted": "2024-03-01 12:00"})
    points = grade({attempt("bo", 15): RIGHT}).points
    remove(review, "bo", "00, v1", "submitted")
    assert grade().points == points == {"bo": 3}


@pytest.mark.parametrize(
    ("typed", "value"),
    [
        ({"mark-00.1 v1": "2", "comment-00.1 v1": "Fine"}, ("00.1 v1", "mark")),
        ({"confirmed": "on", "comment": "Fine"}, ("00", "points")),
    ],
)
def test_a_comment_that_is_new_or_left_by_a_removal_settles_no_doubtful_answer(grade, typed, value):
    review = Review(grade({f"bo/{FIRST}": UNJUDGED}).out)
    review.decide("bo", typed)
    before = review.papers()
    review.post("undo", {"undo": remove(review, "bo", *value).undo})
    assert review.papers() == before
    remove(review, "bo", *value)
    for done in (grade(), grade()):
        assert not done.points and "Fine" in done.results.learners[0].papers[0].comments[0]
    review.decide("bo", {"comment-00.1 v1": "No points for this", "comment": "See me", "due": "1 day"})
    assert not grade().points
    review.decide("bo", {"mark-00.1 v1": "0"})
    assert grade().points == {"bo": 3}


@pytest.mark.parametrize(
    ("typed", "field"),
    [
        ({"mark-00.1 v1": "2", "comment-00.1 v1": "Fine"}, "mark-00.1 v1"),
        ({"confirmed": "on", "comment": "Fine"}, "confirmed"),
    ],
)
def test_a_comment_beside_an_emptied_field_settles_no_doubtful_answer(grade, typed, field):
    review = Review(grade({f"bo/{FIRST}": UNJUDGED}).out)
    review.decide("bo", typed)
    before = review.papers()
    review.post("undo", {"undo": review.decide("bo", {field: ""}).undo})
    assert review.papers() == before
    review.decide("bo", {field: ""})
    assert queue(review) == ["bo"] and not grade().points
    review.decide("bo", typed)
    assert grade().points


def test_the_confirmation_says_that_an_undo_returns_a_mark_to_the_queue(grade):
    review = Review(grade(FILES | {f"di/{FIRST}": UNJUDGED}).out)
    assert "queue" not in review.post("undo", {"undo": review.decide("bo", {"mark-00.1 v1": "2"}).undo}).message
    saved = review.decide("di", {"mark-00.1 v1": "2"})
    review.post("export")
    assert "di, 00 is now in the queue" in review.post("undo", {"undo": saved.undo}).message


def test_a_comment_for_a_reopened_group_changes_no_mark(grade):
    review = Review(grade(FILES).out)
    for name, mark in zip(NAMES, ("2", "1", "0.5"), strict=True):
        review.decide(name, {"mark-00.1 v1": mark})
    review.post("exercise", group_form(review, *NAMES) | {"comment": "See the forum."})
    done = grade()
    assert done.points == {"ada": 5, "bo": 4, "cy": 3.5}
    assert all(one.papers[0].comments == ["00.1: See the forum."] for one in done.results.learners)


def test_a_reopened_group_is_selected_although_one_member_has_a_further_comment(grade):
    review = Review(grade(FILES).out)
    review.decide("bo", {"comment-00.1 v1": "Come and see me."})
    review.post("exercise", group_form(review, *NAMES) | {"mark": "1", "comment": "Nearly."})
    form = fields(review.page("exercise", assignment="00", exercise="00.1"))
    assert (sum(name.startswith("answer-") for name in form), form["comment"]) == (3, "Nearly.")
    review.post("exercise", form | {"comment": "Almost."})
    comments = [values(review)[name, "00.1 v1", "comment"] for name in NAMES]
    assert comments == ["Almost.", "Come and see me.\nAlmost.", "Almost."]


def test_remove_marks_takes_the_points_that_were_added_to_the_exercise(grade):
    review = Review(grade(FILES, lines="ada,00.1,0.5,,Nearly\nbo,00,1").out)
    assert "Remove marks" in review.page("exercise", assignment="00", exercise="00.1")
    review.post("unmark", group_form(review, *NAMES))
    assert values(review) == {("ada", "00.1", "comment"): "Nearly", ("bo", "00", "points"): "1"}


@pytest.mark.parametrize("way", ["form", "button"])
def test_added_points_return_when_an_excuse_is_taken_back(grade, way):
    review = Review(grade(FILES).out)
    review.decide("ada", {"points": "0.5"})
    review.decide("ada", {"excused": "on"})
    assert grade().column()["ada"] == "EX"
    if way == "form":
        review.decide("ada", {"excused": ""})
    else:
        assert remove(review, "ada", "00", "excuse").message.endswith(": the excuse.")
    assert grade().column()["ada"] == "3.5"


def test_an_excuse_does_not_confirm_added_points_for_work_that_arrives_meanwhile(grade):
    review = Review(grade(FILES).out)
    review.decide("ada", {"points": "0.5"})
    review.decide("ada", {"excused": "on"})
    grade({f"ada/{FIRST}": notebook()})
    review.decide("ada", {"excused": ""})
    assert "you added 0.5 points" in grade().results.open["ada"][0]


def test_removing_an_excuse_says_so(grade):
    review = Review(grade(FILES, lines="ada,00,EX").out)
    assert remove(review, "ada", "00", "points").message.endswith(": the excuse.")


def test_a_comment_that_no_spreadsheet_could_hold_is_refused_with_its_limit(grade):
    review = Review(grade(FILES).out)
    with pytest.raises(LearnerError, match="140,000 characters, and the limit is 30,000"):
        review.decide("bo", {"mark-00.1 v1": "1", "comment": "x" * 140_000})
    assert not values(review)


@pytest.fixture
def overwritten(grade):
    """Return a review whose mark and comment for bo have vanished, after a spreadsheet has saved its empty table."""
    review = Review(grade(FILES).out)
    table = review.desk.out / "changes.csv"
    empty = table.read_bytes()
    review.decide("bo", {"mark-00.1 v1": "1", "comment-00.1 v1": "Nearly"})
    table.write_bytes(empty)
    return review


def test_a_vanished_line_waits_in_every_run_until_it_is_restored(grade, overwritten):
    for done in (grade(), grade()):
        assert done.points == {"ada": 3, "cy": 3}
        assert "no longer has what you saved in the review (the comment and mark for 00.1 v1)" in done.printed
    restored = overwritten.post("recover", overwritten.form("bo"))
    overwritten.post("undo", {"undo": restored.undo})
    assert queue(overwritten) == ["bo"]
    overwritten.post("recover", overwritten.form("bo"))
    done = grade()
    assert done.points["bo"] == 4
    assert done.results.learners[1].papers[0].comments == ["00.1: Nearly"]


@pytest.mark.parametrize("way", ["review", "option"])
def test_accepting_settles_a_deleted_line_for_good(grade, overwritten, way):
    if way == "review":
        overwritten.post("undo", {"undo": overwritten.post("accept", overwritten.form("bo")).undo})
        assert queue(overwritten) == ["bo"]
        overwritten.post("accept", overwritten.form("bo"))
    done = grade(None, *(["--accept", "bo"] if way == "option" else []))
    assert done.points["bo"] == grade(lines="").points["bo"] == 3
    assert not queue(overwritten)


def test_accept_changes_does_not_forget_a_vanished_line(grade, overwritten):
    assert grade(policy="accept_changes = true").points == {"ada": 3, "cy": 3}
    assert grade(None, "--accept", "bo").points["bo"] == 3


@pytest.mark.parametrize(("newer", "shown", "points"), [("2", "mark 2", 5), ("", "no mark", 3)])
def test_an_older_value_that_returns_waits_and_a_new_one_applies(grade, newer, shown, points):
    review = Review(grade(FILES).out)
    review.decide("bo", {"mark-00.1 v1": "1.50"})
    review.decide("bo", {"mark-00.1 v1": newer})
    older = "bo,00.1,v1,1.5"
    assert "bo" not in with_lines(grade, older).points
    assert f"bo, 00.1 v1: {shown}" in review.page("queue")
    review.post("recover", review.form("bo"))
    assert grade().points["bo"] == points
    assert "bo" not in with_lines(grade, older).points
    assert grade(None, "--accept", "bo").points["bo"] == grade().points["bo"] == 4.5
    review.decide("bo", {"mark-00.1 v1": "2"})
    assert with_lines(grade, "bo,00.1,v1,1").points["bo"] == 4
    assert with_lines(grade, older).points["bo"] == 4.5


@pytest.mark.parametrize(("first", "points"), [("2", 5), ("", 3)])
def test_an_undone_value_that_returns_waits_but_one_that_is_redone_does_not(grade, first, points):
    review = Review(grade(FILES).out)
    table = review.desk.out / "changes.csv"
    review.decide("bo", {"mark-00.1 v1": first})
    saved = review.decide("bo", {"mark-00.1 v1": "1"})
    older = table.read_bytes()
    redo = review.post("undo", {"undo": saved.undo}).undo
    assert not queue(review)
    saved = review.post("undo", {"undo": redo})
    assert not queue(review)
    review.post("undo", {"undo": saved.undo})
    table.write_bytes(older)
    assert "bo" not in grade().points
    review.post("recover", review.form("bo"))
    assert grade().points["bo"] == points


def test_a_comment_does_not_settle_a_vanished_mark(grade, overwritten):
    overwritten.decide("bo", {"comment-00.1 v1": "Again"})
    assert "bo" not in grade().points
    overwritten.decide("bo", {"mark-00.1 v1": "2"})
    assert grade().points["bo"] == 5


@pytest.mark.parametrize(
    ("line", "points"), [("bo,00.1,v1,2,Close", 5), ("BO,0.1,1,1,Nearly", 4), ("bo,00.1,v1,,Nearly,0", 3)]
)
def test_an_edited_line_applies(grade, overwritten, line, points):
    assert with_lines(grade, line).points["bo"] == points


def test_a_restored_deduction_is_asked_about_for_better_work_that_arrived_meanwhile(grade):
    review = Review(grade({f"bo/{FIRST}": PARTLY}).out)
    review.decide("bo", {"points": "-1"})
    grade({f"bo/{FIRST}": notebook(version=1)}, lines="")
    review.post("recover", review.form("bo"))
    assert "you added -1 points to 00 when the work earned 3. It now earns 5" in grade().printed


def test_a_vanished_line_follows_its_learner_to_the_class_list(grade):
    review = Review(grade({f"bo marsh/{FIRST}": PARTLY}).out)
    review.decide("bo marsh", {"comment": "See me"})
    assert grade(lines="", listed='learner\n"Marsh, Bo"\nada\n').points == {"ada": 0}


def test_lines_that_the_review_has_not_recorded_vanish_without_a_question(grade):
    review = Review(grade(FILES, lines="ada,00,,,By hand").out)
    review.decide("bo", {"comment": "From an earlier release"})
    (review.desk.out / record_paths.REVIEWED).unlink()
    review.decide("cy", {"comment": "Removed here"})
    remove(review, "cy", "00", "comment")
    assert grade(lines="").points == dict.fromkeys(NAMES, 3)


def test_a_switch_of_versions_is_not_reported_as_a_new_verdict(grade):
    grade({attempt("bo"): PARTLY, attempt("bo", 15): RIGHT}, policy=DAILY)
    [change] = grade(lines="bo,00,,,,,10 days").results.changes
    assert change.why == "your decision; v2 counts"


def test_a_new_mark_takes_the_place_of_a_vanished_one_for_the_same_answer(term):  # noqa: F811
    term.grade(Version("ann", 9, prose=THIN))
    term.decide({"mark-60.2 v1": "1"})
    term.grade(Version("ann", 15, prose=FULL), lines="")
    paper = term.decide({"mark-60.2 v1": "2"})
    assert (paper.points, paper.open) == (4, [])
