"""An edition of an instructor's questions leads to them, after the tour if that was chosen, and never to lesson 00."""

import re
import shutil
import zipfile

import nbformat
import pytest

from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from tests.grading.review.serving import request, served
from tests.notebook_tests.learner import run
from tests.publish import links
from tests.questions.authoring import (
    MAJORITY,
    MAJORITY_TESTS,
    NAME,
    answered,
    grade,
    hidden,
    labsupport,
    save,
    solution,
    text,
)
from tests.workspace.editions import edit

LAB = "from labsupport.cli import lab; lab.jupyterlab.main = lambda *given: print(given[2]); lab.main(None)"


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    folder = tmp_path_factory.mktemp("our-course")
    essay = text(solution("They overlap."), "points-2")
    essay.id = "essay"
    tests = f"{MAJORITY_TESTS}\n{hidden('assert majority(9) == 5')}"
    save(folder / "solutions" / NAME, [text("![](both.png)"), MAJORITY, tests, essay])
    save(folder / "solutions" / "61_exam.ipynb", [text("![](both.png) ![](exam.png)"), "open('exam.csv')", essay])
    for name in ("both.png", "exam.png", "exam.csv"):
        (folder / "solutions" / name).touch()
    labsupport("release", "--extra", folder)
    return folder


def release(own, folder, *options):
    labsupport("release", "--extra", own, "--for-learners", folder, *options)
    with zipfile.ZipFile(folder.with_suffix(".zip")) as archive:
        files = {name.partition("/")[2]: archive.read(name) for name in archive.namelist()}
    assert links.dead(files) == [] and "lessons/00_start_here.ipynb" not in files
    return files


def opened(folder):
    done = run(folder, "-c", LAB)
    return done.stdout.strip() + done.stderr


def test_a_workshop_ends_with_the_questions_and_both_are_graded(own, tmp_path):
    course = tmp_path / "course"
    files = release(own, course, "--lessons", "tour,60")
    assert not {"lessons/exam.png", "lessons/exam.csv", "docs/grading.md"} & files.keys()
    assert NAME.encode() in files["README.md"] and NAME.encode() in files[edition.file_of(catalogue.TOUR[-1])]
    assert b"pack tour 60" in files["README.md"] and b"pack tour 60" in files[f"lessons/{NAME}"]
    assert opened(course).startswith("tour/1_")

    edit(course / edition.file_of(catalogue.TOUR[0]), **{"x-T-1": catalogue.solution_of(catalogue.find("T.1"))})
    save(course / "lessons" / NAME, answered(course / "lessons" / NAME, {"60.1": MAJORITY, "essay": "Any two meet."}))
    (tmp_path / "class").mkdir()
    labsupport("pack", "tour", "60", "--out", tmp_path / "class" / "ada.zip", cwd=course)
    printed = labsupport("grade", tmp_path / "class", "--out", tmp_path / "out", "--extra", own, "--jobs", 1, status=1)
    assert "2 of 10 so far" in printed and "left to mark: 1" in printed and "undecided" not in printed


def test_pack_takes_a_copy_whose_only_news_is_a_written_answer(own, tmp_path):
    lessons = shutil.copytree(own / "lessons", tmp_path / "lessons")
    save(lessons / "essay.ipynb", answered(lessons / NAME, {"essay": "Any two meet."}))
    save(lessons / NAME, answered(lessons / NAME, {"60.1": MAJORITY}))
    printed = labsupport("pack", "60", cwd=lessons, status=1)
    assert "no single file has all your answers" in printed and "essay.ipynb" in printed
    save(lessons / "essay.ipynb", answered(lessons / NAME, {"essay": "Any two meet."}))
    assert "In essay.ipynb" in labsupport("pack", "60", cwd=lessons)


def test_the_review_of_a_workshop_goes_on_to_the_mistakes_in_the_tour(own, tmp_path):
    course = tmp_path / "course"
    release(own, course, "--lessons", "tour,60")
    wrong = catalogue.solution_of(catalogue.find("T.1")).replace("return", "return [] and")
    edit(course / edition.file_of(catalogue.TOUR[0]), **{"x-T-1": wrong})
    save(course / "lessons" / NAME, answered(course / "lessons" / NAME, {"60.1": MAJORITY}))
    (tmp_path / "class").mkdir()
    labsupport("pack", "tour", "60", "--out", tmp_path / "class" / "ada.zip", cwd=course)
    labsupport("grade", tmp_path / "class", "--out", tmp_path / "out", "--extra", own, "--jobs", 1, status=1)
    (tmp_path / "out" / "changes.csv").write_text("learner,lesson,mark\nada,60.2,0\n")  # The written answer is blank.
    with served(tmp_path / "out") as (url, _):
        assert "exercise=T.1" in re.search(r'href="([^"]*)" data-focus', request(f"{url}exercises")[1])[1]
        term = tmp_path / "out" / "term.toml"
        term.write_text(term.read_text().replace("\n[assignments.60]", '\n[assignments.60]\ndue = "2099-03-14 23:59Z"'))
        assert re.search(r'href="([^"]*)" data-focus', request(f"{url}exercises")[1])[1] == "export"


@pytest.mark.long
def test_questions_alone_come_first_and_a_renewal_keeps_the_route_and_the_files(own, tmp_path):
    course = tmp_path / "course"
    earlier = set()
    for options, page in {
        "--lessons 61": "61_exam",
        "--lessons 60": NAME,
        "--solutions 60": NAME,
        "--lessons tour": "tour/1_",
        "--lessons 60,61": "tour/1_",
    }.items():
        files = set(release(own, course, *options.split()))
        assert earlier <= files and opened(course).startswith(page), options
        earlier = files
        if page == "61_exam":
            assert "Remember the written answers in 61" in labsupport("progress", cwd=course)


def test_a_saved_pass_goes_to_review_only_if_the_visible_tests_contradict_it(own, tmp_path):
    for learner, body in {"visible": "2", "hidden": "n - 1"}.items():
        cells = answered(own / "lessons" / NAME, {"60.1": f"def majority(n): return {body}"})
        [tests] = [cell for cell in cells if cell.id == "check-60-1"]
        tests.outputs = [nbformat.v4.new_output("execute_result", {"text/plain": "PASS 60.1 · majority"})]
        save(tmp_path / "class" / learner / NAME, cells)
    results = {name: own["60.1"] for name, own in grade(tmp_path, own, status=1).items()}
    assert [one["verdict"] for one in results.values()] == ["fail", "fail"]
    assert "PASS" in results["visible"]["review"] and "review" not in results["hidden"]
