"""The tour is graded like a lesson where it is assigned, and changes no mark elsewhere."""

import functools
import json
import random
import re
from pathlib import Path

import pytest

from labsupport.instructor.grading.reports import comments
from labsupport.lessons import catalogue
from tests.grading import downloads
from tests.grading.downloads import FIRST, PARTLY, RIGHT, UNTOUCHED, notebook, zipped
from tests.grading.review.serving import Review
from tests.grading.test_ungraded import FILES, without_ids
from tests.releases.stored import tour_of
from tests.support import given

MODULES = (*catalogue.STOP_MODULES, *downloads.MODULES)
SHOP = "lessons/examples/shop/shop.py"


@pytest.fixture
def grade(grade):
    return functools.partial(grade, modules=MODULES)


def tour(states, prefix=""):
    """Return a notebook for each character: "+" is right, "-" wrong, "." untouched, and " " absent."""
    files = {}
    for name, state in zip(FILES, states, strict=False):
        if state == ".":
            files[prefix + Path(name).name] = given.path(f"lessons/{name}").read_bytes()
        elif state != " ":
            files[prefix + Path(name).name] = notebook(name, "WRONG_ANSWER" if state == "-" else "")
    return files


LAYOUTS = {
    "renamed pack": lambda name, states: {f"{name}.zip": zipped(tour(states))},
    "prefixed pack": lambda name, states: {f"{name}_tour_submission.zip": zipped(tour(states))},
    "pack in a folder": lambda name, states: {f"{name}/tour_submission.zip": zipped(tour(states))},
    "loose notebooks": lambda name, states: tour(states, f"{name}_"),
    "Canvas": lambda name, states: tour(states, f"{name}_{ord(name[0])}_9001_"),
    "Moodle": lambda name, states: tour(states, f"{name}_{ord(name[0])}_assignsubmission_file/"),
    "clone": lambda name, states: (
        tour(states, f"{name}/lessons/tour/")
        | {f"{name}/lessons/{FIRST}": UNTOUCHED, f"{name}/{SHOP}": (given.ROOT / SHOP).read_bytes()}
    ),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_new_folder_that_receives_only_the_tour_gives_a_point_for_each_solved_task(grade, layout):
    rng = random.Random(layout)
    work = {"ada": "+++++++", "bo": "+", "cy": "-" + "".join(rng.choices("+-. ", k=5)) + "."}
    run = grade({path: data for name in work for path, data in LAYOUTS[layout](name, work[name]).items()})
    assert run.points == {name: states.count("+") for name, states in work.items()}, run.printed
    assert run.status == 0 and ("grading worksheet" in run.printed) == (layout == "Moodle")
    assert run.column("T.1") == {"ada": "1", "bo": "1", "cy": "0"}
    assert [(one.name, one.points) for one in run.results.lessons] == [("tour", 7)]
    assert grade().points == run.points


def test_each_tasks_best_version_counts_and_a_damaged_notebook_leaves_only_its_own_task_open(grade):
    run = grade(tour("+-", "ada/") | tour("+", "bo/") | {"bo/last.ipynb": notebook(FILES[6])[:-30]})
    assert (run.column("T.1"), run.column("T.7")) == ({"ada": "1", "bo": "1"}, {"ada": "0", "bo": ""})
    run = grade(tour("-+", "ada/") | tour("      +", "bo/"))
    assert run.points == {"ada": 2, "bo": 2} and run.printed.count("submitted several") == 1


def test_released_notebooks_and_those_that_were_stripped_or_joined_are_recognized(grade):
    released = {path.name: path.read_bytes() for path in tour_of("6d70f25b")}
    first, second = (json.loads(notebook(name)) for name in FILES[:2])
    files = {
        "ada.zip": zipped(released),
        "bo.zip": zipped({name: without_ids(data) for name, data in released.items()}),
        "cy.ipynb": json.dumps(first | {"cells": first["cells"] + second["cells"]}).encode(),
    }
    assert grade(files).points == {"ada": 7, "bo": 7, "cy": 2}


def test_the_tour_changes_no_mark_of_a_term_until_it_is_assigned(grade):
    files = tour("++", "ada/") | tour("+", "bo/")
    for run in (grade(files | {f"ada/{FIRST}": RIGHT, f"bo/{FIRST}": PARTLY}), grade(tour("+++", "ada/"))):
        assert (run.points, run.column("of")) == ({"ada": 5, "bo": 3}, {"ada": "5", "bo": "5"})
    run = grade(None, "--assignment", "tour")
    assert (run.column("lesson tour"), run.column()) == ({"ada": "3", "bo": "1"}, {"ada": "5", "bo": "3"})


@pytest.mark.parametrize(("work", "points", "of"), [(["T.1", "T.2"], 1, 2), (["00", "tour"], 7, 12)])
def test_a_term_assigns_some_tasks_or_the_tour_with_a_lesson(grade, work, points, of):
    policy = f"[assignments.week]\nexercises = {work}\n"
    run = grade(tour("+-+", "ada/") | {f"ada/{FIRST}": RIGHT}, "--assignment", "week", policy=policy)
    assert (run.points, run.column("of")) == ({"ada": points}, {"ada": str(of)})


def test_a_late_tour_has_one_penalty_and_one_seed_in_its_feedback(grade):
    policy = 'time_zone = "UTC"\nlate_percent = 50\n[assignments.tour]\ndue = "2024-03-10"\n'
    run = grade({"ada.zip": zipped(tour("++++-.."))}, "--submitted", "2024-03-12", policy=policy)
    page = (run.out / "learners/ada.html").read_text("utf-8")
    assert run.points == {"ada": 2} and page.count("Submitted late") == 1 and " and seed " not in page


def test_a_decision_in_the_review_reaches_the_export(grade, small_course):
    listed = "Student,ID,SIS User ID,SIS Login ID,Section,The tour (5)\nada,97,,,,\nbo,98,,,,\n"
    run = grade({"ada_97_9001_tour_submission.zip": zipped(tour("+-....."))}, listed=listed)
    review = Review(run.out, MODULES)
    assert "SayHello" in review.page("exercise", assignment="tour", exercise="T.2")
    review.decide("ada", {"mark-T.2 v1": "0.5"}, "tour")
    review.export(listed)
    assert run.canvas("canvas_tour.csv") == {"97": "1.50", "98": "0.00"}
    assert grade().points == {"ada": 1.5, "bo": 0}


@pytest.mark.parametrize("layout", ["renamed pack", "clone"])
@pytest.mark.parametrize("in_lesson", [["cy"], ["cy", "di", "ed"]])
def test_grading_the_tour_is_advised_only_if_most_learners_answered_nothing_else(grade, tmp_path, layout, in_lesson):
    files = LAYOUTS[layout]("ada", "++") | LAYOUTS[layout]("bo", "+") | {f"{name}/{FIRST}": RIGHT for name in in_lesson}
    assert ("--assignment tour" in grade(files).printed) == (len(in_lesson) == 1)
    advised = downloads.run(tmp_path / "new", files, "--assignment", "tour", modules=MODULES)
    assert (advised.points["ada"], advised.column("of")["ada"]) == (2, "7")


def test_the_instructor_is_told_which_file_to_move_and_which_notebook_a_button_discards(grade, small_course):
    run = grade({"ada.zip": zipped(tour("+-")), "tour_submission.zip": zipped(tour("+."))})
    assert "no learner is named in the path of tour_submission.zip;" in run.printed
    page = Review(run.out, MODULES).page("mark", learner="ada", assignment="tour")
    assert all(f"<small>{name}" in page for name in tour("+-"))


def test_feedback_names_the_task_that_came_late(grade):
    policy = 'time_zone = "UTC"\nlate_percent = 50\n[assignments.tour]\ndue = "2024-03-10"\n'
    grade({"ada.zip": zipped(tour("+."))}, "--submitted", "2024-03-09", policy=policy)
    run = grade({"ada.zip": zipped(tour("++"))}, "--submitted", "2024-03-12")
    [paper] = run.results.learners[0].papers
    assert run.points == {"ada": 1.5} and "task T.2 late" in comments.of(paper).lines[0]
    assert "Task T.2: Submitted late" in (run.out / "learners/ada.html").read_text("utf-8")


LATE_POLICY = 'time_zone = "UTC"\nlate_percent = 10\n[assignments.tour]\ndue = "2024-03-10"\n'
LATE = ("--submitted", "2024-03-12")


def in_folder(folder, files):
    return {f"{folder}/{name}": data for name, data in files.items()}


@pytest.mark.parametrize("layout", ["renamed pack", "clone"])
@pytest.mark.parametrize(("first", "second", "points"), [("++..", "++++", 3.8), ("++-", "+++", 2.9), ("++", "++-", 2)])
def test_a_late_resubmission_does_not_make_the_unchanged_tasks_late(grade, layout, first, second, points):
    def submit(folder, states, *flags, **options):
        files = in_folder(folder, LAYOUTS[layout]("ada", states))
        return downloads.run(out.parent, files, *flags, place=folder, modules=MODULES, **options)

    out = grade(LAYOUTS[layout]("bo", "+"), "--submitted", "2024-03-09", policy=LATE_POLICY).out
    assert submit("first", first).points["ada"] == 2
    for run in (submit("second", second, *LATE), submit("second again", second, *LATE), grade()):
        assert run.points["ada"] == points
        assert "counts as on time: ada" in str(run.results.warnings)
    # The same files with a time are no resubmission. They state when the first one arrived.
    run = submit("first again", first, "--accept", *LATE)
    assert run.points["ada"] == pytest.approx(0.9 * second.count("+"))


def test_a_late_answer_to_another_assignment_does_not_make_the_tour_late(grade):
    policy = f"{LATE_POLICY}[assignments.00]\n"
    grade({"Ada.zip": zipped(tour("++") | {FIRST: UNTOUCHED})}, policy=policy)
    run = grade({"Ada/late.zip": zipped(tour("++") | {FIRST: RIGHT})}, *LATE)
    assert (run.column("lesson tour"), run.column()) == ({"Ada": "2"}, {"Ada": "5"})


def test_removing_the_late_task_does_not_make_the_others_late(grade):
    grade({"ada/first.zip": zipped(tour("++"))}, policy=LATE_POLICY)
    assert grade({"ada/second.zip": zipped(tour("+++"))}, *LATE).points == {"ada": 2.9}
    assert grade(None, "--accept", "--remove", Path(FILES[2]).name).points == {"ada": 2}


def test_a_punctual_resubmission_dates_the_unchanged_tasks(grade):
    grade({"ada/first.zip": zipped(tour("++"))}, policy=LATE_POLICY)
    run = grade({"ada/second.zip": zipped(tour("+++"))}, "--submitted", "2024-03-09")
    assert run.points == {"ada": 3} and "counts as on time" not in str(run.results.warnings)


def test_a_copy_without_a_time_does_not_make_late_tasks_punctual(grade):
    grade({"ada/late.zip": zipped(tour("++"))}, *LATE, policy=LATE_POLICY)
    assert grade({"ada/copy.zip": zipped(tour("+++"))}).points == {"ada": 2.8}
    assert grade({"ada/last.zip": zipped(tour("++++"))}, *LATE).points == {"ada": 3.7}


def test_the_instructor_can_state_the_time_of_the_tasks_that_came_first(grade):
    grade({"ada/first.zip": zipped(tour("++-"))}, policy=LATE_POLICY)
    assert grade({"ada/second.zip": zipped(tour("+++"))}, *LATE).points == {"ada": 2.9}
    assert grade(None, "--accept", lines="ada,tour,,,,,,2024-03-11").points == {"ada": 2.7}


def test_feedback_mentions_neither_a_term_nor_a_line_that_it_lacks(grade):
    run = grade(tour("+.", "ada/") | {f"ada/{FIRST}": RIGHT}, policy="[assignments.tour]\n[assignments.00]\n")
    page = (run.out / "learners/ada.html").read_text("utf-8")
    assert f"Your total is <b>{run.results.learners[0].percent:g}%" in page
    assert not re.search(r"\bterm\b", page + run.printed.replace("term.toml", ""))
    assert "Run it again" not in page


@pytest.mark.parametrize("copy", ["a", "z"])
def test_a_partial_copy_without_a_time_stays_late_when_the_late_work_is_downloaded_again(grade, copy):
    def submit(place, states, *flags):
        files = {f"{place}/ada.zip": zipped(tour(states))}
        return downloads.run(out.parent, files, *flags, place=place, modules=MODULES).points["ada"]

    out = grade({"bo.zip": zipped(tour("+"))}, "--submitted", "2024-03-09", policy=LATE_POLICY).out
    assert [submit("late", "+++", *LATE), submit(copy, "++"), submit("late", "+++", *LATE)] == [2.7] * 3
    assert submit("late", "++++", *LATE) == 3.6


@pytest.mark.parametrize("is_term", [False, True])
def test_the_pages_mention_a_penalty_only_if_there_is_one(grade, small_course, is_term):
    options = {"policy": LATE_POLICY, "listed": "learner\nada\n"} if is_term else {}
    out = grade(tour("+-", "ada/"), **options).out
    review = Review(out, MODULES)
    assert ("Late penalties" in review.page("exercise", assignment="tour", exercise="T.2")) is is_term
    assert "<h2>The tour</h2>" in review.page("exercises")
    index = (out / "index.html").read_text("utf-8")
    assert index.index('<table id="marks"') < index.index('id="statistics"')
