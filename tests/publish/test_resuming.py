"""`release` marks the cells that a cell needs, and never one that would spoil a prediction or start an experiment."""

from __future__ import annotations

import json
import random

import pytest

from labsupport import statements
from labsupport.documents import conversion, resuming
from labsupport.workspace.folder import opened
from tests.lessons import resumed
from tests.lessons.test_sittings import undefined_names

ANSWER = "def answer():\n    ### BEGIN SOLUTION\n    return {}\n    ### END SOLUTION"


def code(cell_id, source, *tags):
    return {"cell_type": "code", "id": cell_id, "metadata": {"tags": list(tags)}, "source": source}


def text(source):
    return {"cell_type": "markdown", "id": "text", "metadata": {}, "source": source}


def task(expression="1"):
    return [code("task", ANSWER.format(expression), "exercise"), code("test", "assert answer()")]


def needs(*cells, of="task"):
    return resuming.marks(cells)[of].split()


@pytest.mark.parametrize("notebook", resumed.NOTEBOOKS)
def test_no_exercise_of_the_course_needs_an_experiment(notebook):
    cells = resumed.solved_cells(notebook)
    assert resuming.obstacles(cells) == []
    remedy = "move the definitions into a cell of their own, or tag the cell `setup` if it only prepares something"
    assert resuming.needed_experiments(cells) == [], remedy


@pytest.mark.parametrize("notebook", resumed.NOTEBOOKS)
def test_the_marked_cells_define_every_name_that_the_rest_of_the_sitting_reads(notebook):
    sources = {cell["id"]: cell["source"] for cell in resumed.solved_cells(notebook) if cell["cell_type"] == "code"}
    class_attributes = undefined_names(list(sources.values()))  # The analyzer takes some for globals.
    for start in resumed.starts(notebook):
        # A marked cell may also define functions that only a skipped experiment calls.
        defined = [f"{name} = None" for one in start.needed for name in statements.bound(sources[one])]
        missing = undefined_names([*defined, *(sources[one] for one in start.rest), "hint"])
        assert missing - class_attributes == set(), start.name


def test_an_exercise_gets_definitions_but_no_experiment_and_nothing_from_an_earlier_sitting():
    cells = [
        code("earlier", "import os"),
        code("start", "server = start()", "sitting"),
        code("unused", "import json\ndef helper(): ..."),
        code("effect", "server.prepare()", "setup"),
        code("slow", "cluster = start(nodes=9)"),
        code("quoted", "client = connect(server)"),
        code("shown", "server.kill()\nprint(server)"),
        code("later", "limit = measure()"),
        text("**Given.** `client.get(key)`."),
        *task(),
        code("afterwards", "print(limit)"),
    ]
    assert needs(*cells) == ["start", "unused", "effect", "quoted", "later"]
    assert needs(*cells, of="shown") == ["start", "effect"]
    assert needs(*cells, code("cleanup", "import gc"), of="cleanup") == []


@pytest.mark.parametrize(("expression", "expected"), [("first()", ["first"]), ("1", [])])
def test_an_earlier_answer_runs_only_if_the_exercise_builds_on_it(expression, expected):
    earlier = [code("first", "def first(): ...", "exercise"), code("judged", 'check("00.1", first)', "check")]
    assert needs(*earlier, *task(expression)) == expected


def test_the_cells_that_change_an_object_and_a_star_import_are_needed():
    cells = [
        code("star", "from math import *\nprint(pi)"),
        code("a", "prices = dict()"),
        code("b", "prices.update(x=1)"),
    ]
    assert needs(*cells, code("c", "print(prices.keys())"), *task("floor(prices['x'])")) == ["star", "a", "b"]


@pytest.mark.parametrize(
    "cells",
    [
        [code("ask", 'predict("p")'), code("mixed", "value = run()"), code("tell", 'saw("p", value)')],
        [code("mixed", "value = Panel()\nvalue.play()")],
    ],
)
def test_an_experiment_that_defines_a_needed_name_is_reported_and_not_run(cells):
    cells = [*cells, code("derived", "double = 2 * value"), *task("double")]
    assert needs(*cells) == []
    [obstacle] = resuming.obstacles(cells)
    assert "lacks value, because the cell mixed" in obstacle


def test_a_needed_cell_that_also_shows_something_runs_and_is_listed():
    cells = [code("mixed", "def helper(): ...\nprint(helper())"), *task("helper()")]
    assert needs(*cells) == resuming.needed_experiments(cells) == ["mixed"]


@pytest.mark.parametrize("seed", range(50))
def test_the_marked_cells_give_an_answer_the_same_value_as_the_whole_notebook(seed):
    generator = random.Random(seed)
    forms = ["{0} = [len({1})]", "{0}.append(len({1}))", "def f():\n    return sum({0})", "{0} = {1} + [f()]"]
    cells = [code(name, f"{name} = list()") for name in "abc"] + [code("f", "def f():\n    return 7")]
    cells += [code(f"c{n}", generator.choice(forms).format(*generator.sample("abc", 2))) for n in range(10)]
    cells += task("(a, f())")

    def value(ids):
        namespace = {}
        for cell in cells:
            if cell["id"] in ids:
                exec(cell["source"], namespace)
        return namespace["answer"]()

    assert value([*needs(*cells), "task"]) == value([cell["id"] for cell in cells])


def released():
    cells = [code("data", "secret = load()"), code("other", "unused = load()"), *task("secret")]
    return conversion.learners_text(json.dumps({"cells": cells}))


def test_an_edition_keeps_what_only_the_solution_needs():
    assert resuming.marks_in(json.loads(conversion.learners_text(released())))["task"] == "data"


def test_an_update_brings_the_marks_into_an_edited_notebook_and_marks_no_copy(tmp_path):
    name = "lessons/01_lesson.ipynb"
    old = json.loads(released())
    del old["metadata"]["labsupport"][resuming.KEY]
    with opened(tmp_path) as folder:
        folder.update({name: json.dumps(old).encode()})
    old["cells"][0]["source"] = "secret = load('mine')"
    old["cells"].insert(1, old["cells"][0] | {"id": "copy"})
    (tmp_path / name).write_text(json.dumps(old))
    for is_changed in (True, False):
        with opened(tmp_path) as folder:
            folder.update({name: released().encode()})
        assert bool(folder.notes) == is_changed
    updated = json.loads((tmp_path / name).read_bytes())
    assert updated["cells"][0]["source"] == "secret = load('mine')"
    assert resuming.marks_in(updated)["task"] == "data"
