"""An unassigned tour is never taken for a lesson or a learner, and is reported only in place of a lesson."""

import json
import zipfile

import nbformat
import pytest

from labsupport import cli, locations
from labsupport.instructor.grading.intake import submissions
from labsupport.lessons import catalogue
from labsupport.submissions import advice
from tests.grading.test_layouts import in_folder, in_zip, notebook, on_canvas, parsed, write
from tests.support import given

NUMBERS = [lesson.number for lesson in catalogue.lessons()]
NAMES = [lesson.notebook for lesson in catalogue.lessons()]
FILES = [f"{lesson.notebook}.ipynb" for lesson in catalogue.TOUR]


def without_ids(text):
    whole = json.loads(text)
    cells = [{"cell_type": cell["cell_type"], "source": cell["source"]} for cell in whole["cells"]]
    return json.dumps(whole | {"cells": cells})


def with_edited_check(text):
    return text.replace('check(\\"T.', '# check(\\"T.')


def truncated(text):
    return text[:-100]


def tour(change=str):
    return {name.removeprefix("tour/"): change((catalogue.SOLUTIONS / name).read_text("utf-8")) for name in FILES}


@pytest.mark.parametrize("layout", [in_folder, on_canvas, in_zip])
@pytest.mark.parametrize("change", [str, without_ids, with_edited_check, truncated])
def test_the_tour_is_ignored_beside_a_lesson_and_reported_once_in_place_of_one(layout, change):
    notebooks, refused = parsed(layout(tour(change) | {"work.ipynb": notebook("00")}), NUMBERS)
    assert ([one.lesson for one in notebooks], refused) == (["00"], [])
    notebooks, [refusal] = parsed(layout(tour(change)), NUMBERS)
    assert (notebooks, refusal.lesson, refusal.hand_in.owner.name) == ([], "", "ada")
    assert "part of the tour" in refusal.why


@pytest.mark.parametrize("check", ["%%check 61.1\nassert worker()", 'check("61.1", worker)'])
@pytest.mark.parametrize(("cell_id", "name"), [("setup", "retry"), ("x", "worker")])
def test_an_instructors_lesson_that_the_grader_lacks_is_not_taken_for_another(cell_id, name, check):
    cells = [nbformat.v4.new_code_cell(f"def {name}(): pass", id=cell_id), nbformat.v4.new_code_cell(check)]
    files = {"61_own.ipynb": nbformat.writes(nbformat.v4.new_notebook(cells=cells))}
    notebooks, [refusal] = parsed(in_folder(files), NUMBERS)
    assert notebooks == [] and "added lesson 61" in refusal.why
    assert "--extra" in advice.for_refusal(refusal.name, refusal.defect)


def test_the_tour_does_not_hide_a_damaged_lesson():
    _, [refusal] = parsed(in_zip(tour() | {"work.ipynb": truncated(notebook("00"))}))
    assert (refusal.name, refusal.lesson) == ("work.ipynb", "00")


def test_a_damaged_lesson_is_recognized_under_its_earlier_title():
    text = (given.lessons() / "01_why_distributed.ipynb").read_text("utf-8")[:1000]
    text = text.replace(catalogue.lesson("01").title, "Why distributed systems?")
    _, [refusal] = parsed(in_folder({"work.ipynb": text}), NUMBERS)
    assert refusal.lesson == "01"


@pytest.mark.parametrize(("prefix", "owner"), [("", "download"), ("ada/", "ada"), ("ada/course/", "ada")])
def test_a_whole_course_folder_belongs_to_one_learner(prefix, owner):
    found = submissions.owners([prefix + name for name in given.notebook_names()], "download", NAMES)
    assert {one.owner.name for one in found} == {owner}


def test_the_number_of_a_tour_notebook_is_not_an_id_from_canvas():
    found = submissions.owners([f"ada_17_9001_{name}" for name in tour()], "download", NAMES)
    assert {(one.owner.name, one.owner.id, one.doubt) for one in found} == {("ada", "17", "")}


def test_pack_leaves_the_tour_out_and_refuses_it_as_a_lesson(tmp_path, monkeypatch, capsys):
    write(tmp_path / "lessons/tour", tour())
    write(tmp_path, {"lessons/12_work_queues.ipynb": (catalogue.SOLUTIONS / "12_work_queues.ipynb").read_bytes()})
    monkeypatch.setattr(locations, "working_folder", lambda: tmp_path)
    monkeypatch.chdir(tmp_path)
    assert cli.main(["pack", "12", "--out", "work.zip"]) == 0
    with zipfile.ZipFile("work.zip") as archive:
        assert archive.namelist() == ["12_work_queues.ipynb"]
    assert cli.main(["pack", "12", "lessons/tour/6_work_queues.ipynb"]) == 2
    assert "labsupport pack tour" in capsys.readouterr().err
