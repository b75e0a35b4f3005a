"""The grader finds a learner's exercise cells anywhere in the notebook and includes the code that they depend on."""

from __future__ import annotations

import dataclasses
import json

import grading_course
import pytest
from grading_course import RIGHT

from labsupport import statements
from labsupport.instructor.edition import release
from labsupport.lessons import catalogue
from labsupport.slicing import Program
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.notebooks import read

PRISTINE = Pristine.of(grading_course.LESSON, grading_course.FOLDER)


def assembled(whole) -> dict:
    cells, _ = read(json.dumps(whole).encode())
    return {one.exercise: one for one in PRISTINE.assemble(cells)}


def sliced(wanted, sources):
    program = Program(sources)
    return program.slice(wanted, program.end)


def test_an_exercise_includes_only_the_statements_that_it_needs():
    parts = assembled(grading_course.notebook(RIGHT))["99.3"].parts
    assert [part.name for part in parts] == ["helpers", "x-99-3"]
    assert parts[0].source == grading_course.HELPERS


@pytest.mark.parametrize("line", ["from pika.exceptions import *", "%run helpers.py"])
def test_a_star_import_in_one_answer_leaves_the_other_exercises_untouched(line):
    answers = assembled(grading_course.notebook({"99.2": f"{line}\n{RIGHT['99.2']}"}))
    assert [name for name, answer in answers.items() if answer.parts or answer.problems] == ["99.2"]


def test_a_slice_keeps_the_line_numbers_of_its_cell():
    sources = ["a = 1\nb = 2\n\n@a\ndef f():\n    return b", "c = f"]
    assert sliced({"f"}, sources) == [(0, sources[0])]
    assert sliced({"b"}, sources) == [(0, "\nb = 2")]


def test_a_slice_includes_every_assignment_to_a_name():
    sources = ["text = '1'", "other = 2", "text = int(text)\ntext += 1"]
    assert sliced({"text"}, sources) == [(0, sources[0]), (2, sources[2])]


@pytest.mark.parametrize(
    ("source", "wanted"),
    [
        ("def f(x):\n    y = x\n    return y + z", {"z"}),
        (
            "class A(Base):\n    w = limit\n    async def g(self):\n        await other(self.w)",
            {"Base", "limit", "other"},
        ),
        ("class A(Node):\n    def on_add_one(self, message, sender, ctx): pass", {"Node", "AddOne"}),
        ("[n for n in range(3) if keep(n)]", {"keep"}),
        ("table = {n: [x for x in y] for n in range(3)}\ntable[0]", {"y"}),
        ("import a\na.b()", set()),
        ("class A(A): pass\nb = 1\nb += 1", {"A"}),
        ("x = await start()", {"start"}),
        ("async with opened() as a:\n    async for b in a: [c async for c in b if good(c)]", {"opened", "good"}),
        ("%time work()\n!ls", set()),
        ("def broken(:", set()),
    ],
)
def test_used_returns_the_free_names_of_a_cell(source, wanted):
    assert statements.used(source) - {"work"} == wanted


@pytest.mark.parametrize("decorator", ["message", "labsupport.message"])
@pytest.mark.parametrize(
    ("code", "is_node"),
    [
        ("async def fetch(ctx):\n    return (await ctx.rpc('n1', None)).value", True),
        ("class Client:\n    def on_kv_reply(self, reply, sender, ctx): pass", True),
        ("", False),
    ],
)
def test_a_node_gets_the_lessons_message_classes_that_it_never_names(decorator, code, is_node):
    whole = grading_course.notebook(RIGHT | {"99.3": f"{RIGHT['99.3']}\n{code}"})
    helpers = next(cell for cell in whole["cells"] if cell["id"] == "helpers")
    helpers["source"] = f"{grading_course.HELPERS}\n@{decorator}\nclass KVReply:\n    value: int\nserver = start()"
    source = "\n".join(part.source for part in assembled(whole)["99.3"].parts)
    assert ("class KVReply" in source) == is_node
    assert "server = start()" not in source


def test_the_learners_version_of_a_helper_cell_overrides_the_lessons():
    whole = grading_course.notebook(RIGHT)
    helpers = next(cell for cell in whole["cells"] if cell["id"] == "helpers")
    helpers["source"] = "import json\nheader = bytes"
    assert assembled(whole)["99.3"].parts[0].source == "import json\nheader = bytes"


def test_a_cell_before_the_exercise_wins_over_one_after_it():
    whole = grading_course.notebook(RIGHT)
    later = {"cell_type": "code", "id": "later", "metadata": {}, "source": "header = None"}
    whole["cells"].append(later)
    assert [part.name for part in assembled(whole)["99.3"].parts] == ["helpers", "x-99-3"]


@pytest.mark.parametrize(
    ("above", "below"),
    [
        (RIGHT["99.1"], "clock = Clock()\nclock.tick()"),
        ("step = 1", RIGHT["99.1"].replace("self.time += 1", "self.time += step")),
    ],
)
def test_an_exercise_cell_that_was_split_in_two_is_graded_whole(above, below):
    whole = grading_course.notebook(RIGHT)
    (place,) = [place for place, cell in enumerate(whole["cells"]) if cell["id"] == "x-99-1"]
    cell = whole["cells"][place]  # JupyterLab copies the metadata to both halves of a split cell.
    whole["cells"][place : place + 1] = [{**cell, "id": "new", "source": above}, {**cell, "source": below}]
    names: dict = {}
    exec("\n".join(part.source for part in assembled(whole)["99.1"].parts), names)
    assert names["Clock"]().tick() == 1


def test_a_name_that_the_lesson_provides_need_not_be_defined_in_the_answer():
    pristine = Pristine.of(catalogue.lesson("14"))  # Its exercise takes `lead`, which the first cell imports.
    mine = "def pay(): ...\ndef relay(): ..."
    cells = [dataclasses.replace(one, source=mine) if "exercise" in one.tags else one for one in pristine.cells]
    assert "import lead" in pristine.assemble(cells)[0].parts[0].source


def test_a_cell_below_the_exercise_may_need_one_above_it():
    answer = RIGHT["99.1"].replace("self.time += 1", "self.time += Step().by")
    whole = grading_course.notebook({**RIGHT, "99.1": answer})
    own = {"cell_type": "code", "metadata": {}}
    above = {**own, "id": "above", "source": "from dataclasses import dataclass"}
    below = {**own, "id": "below", "source": "@dataclass\nclass Step:\n    by: int = 1"}
    whole["cells"] = [above, *whole["cells"], below]
    assert [part.name for part in assembled(whole)["99.1"].parts] == ["above", "x-99-1", "below"]


def test_a_stub_with_changed_comments_and_blank_lines_is_still_a_stub():
    stubs = {id_: f"# mine\n{source}".replace("\n\n", "\n\n\n") for id_, source in grading_course.STUBS.items()}
    assert all(one.missing for one in assembled(grading_course.notebook(stubs)).values())


def test_parsing_a_learners_code_emits_no_python_warnings(recwarn):
    assert statements.bound("x = 1if 1else 2\ny = '\\d'") == {"x", "y"} and statements.form("x = 1if 1else 2 # mine")
    assert list(recwarn) == []


@pytest.mark.parametrize("lesson", catalogue.lessons(), ids=lambda lesson: lesson.number)
def test_every_lesson_of_the_course_can_be_assembled_from_its_solution(lesson):
    pristine = Pristine.of(lesson)
    cells, odd = read((release.SOLUTIONS / f"{lesson.notebook}.ipynb").read_bytes())
    assert odd == [] and pristine.likeness(cells) > 100
    found = pristine.assemble(cells)
    assert [one.exercise for one in found] == [exercise.id for exercise in lesson.exercises]
    assert [one.missing for one in found] == [""] * len(found)
    assert [part.name for one in found for part in one.parts[:-1] if part.name.startswith("x-")] == []
