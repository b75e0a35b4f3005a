"""A learner's code computes the same results after an update has moved, removed or added the cells around it."""

import json
import random

import pytest

from labsupport.documents.versions import cell_digest, source_of
from labsupport.workspace import merge


def lesson(sources):
    """Return a notebook in which the first word of each cell's id is its tag."""
    cells = [
        {"id": name, "cell_type": "code", "source": source, "metadata": {"tags": [name.partition("_")[0]]}}
        for name, source in sources.items()
    ]
    return {"cells": cells, "metadata": {}}


def updated(worked, given, new):
    base = {cell["id"]: cell_digest(cell) for cell in lesson(given)["cells"]}
    return json.loads(merge.merge(worked, lesson(new), base).data)


def results(cells):
    found = {}
    namespace = {"report": found.__setitem__}
    for cell in cells:
        if cell["cell_type"] == "code":
            exec(source_of(cell), namespace)
    return found


def definition(name, value, choose):
    """Return code that defines something in one of several ways, and an expression that uses it."""
    return choose(
        [
            (f"{name} = {value}", name),
            (f"{name} = {value}; {name} += 1; {name} += 1", name),
            (f"def {name}():\n    return {value}", f"{name}()"),
            (f"class {name}:\n    def get(self):\n        return {value}", f"{name}().get()"),
            (f"{name} = []\n{name}.append({value})", f"sum({name})"),
            (f"import math as {name}", f"{name}.floor(2.5)"),
        ]
    )


@pytest.mark.parametrize("seeds", [25, pytest.param(1000, marks=pytest.mark.long)])
def test_generated_answers_keep_their_results_through_two_releases(seeds):
    for seed in range(seeds):
        dice = random.Random(seed)
        given, work, uses = {}, {}, ["1", "2"]
        for number in range(10):
            kind = dice.choice(["given", "edited", "added", "exercise"]) if number < 9 else "exercise"
            name = f"{kind}_{number}"
            value = number if kind == "given" else " + ".join(dice.sample(uses, 2))
            work[name], use = definition(name, value, dice.choice)
            uses.append(use)
            if kind != "added":
                given[name] = work[name] if kind == "given" else f"pass  # {name}"
            if kind == "exercise":
                work[name] += f"\nreport({number}, {use})"
        notebook = lesson(work)
        expected = results(notebook["cells"])
        for _ in range(2):
            kept = [name for name in given if "exercise" in name or dice.random() < 0.8]
            new = {name: given[name] + dice.choice(["", "\n# Revised."]) for name in dice.sample(kept, len(kept))}
            notebook = updated(notebook, given, new)
            assert results(notebook["cells"]) == expected, seed
            assert updated(notebook, new, new) == notebook, seed
            given = new


@pytest.mark.parametrize(
    ("setup", "value"),
    [("from math import *", "floor(7.5)"), ("a = 3\nb = a\na = 4", "a + b"), ("a = {}\na[0] = 7", "a[0]")],
)
def test_an_answer_that_moves_above_its_setup_still_runs(setup, value):
    given = {"setup": "pass", "exercise": "..."}
    work = lesson({"setup": setup, "exercise": f"report(0, {value})"})
    assert results(updated(work, given, dict(reversed(given.items())))["cells"]) == {0: 7}


def test_a_new_name_of_the_course_does_not_replace_the_learners():
    work = lesson({"mine": "limit = 7", "exercise": "report(0, limit)"})
    assert results(updated(work, {"exercise": ""}, {"demo": "limit = 1", "exercise": ""})["cells"]) == {0: 7}


def test_a_helper_below_the_answer_still_precedes_the_check():
    given = {"exercise": "", "note": "pass", "check": "report(0, answer())"}
    work = lesson(given | {"exercise": "def answer():\n    return limit", "note": "limit = 7"})
    new = {name: given[name] for name in ("exercise", "check", "note")}
    assert results(updated(work, given, new)["cells"]) == {0: 7}


def test_a_definition_that_moved_into_a_library_is_not_restored():
    given = {"setup": "def floor(x):\n    return int(x)", "exercise": ""}
    work = lesson(given | {"exercise": "floor(1)"})
    assert len(updated(work, given, given | {"setup": "from math import floor"})["cells"]) == 2


def test_an_answer_still_runs_from_the_start_of_its_sitting():
    given = {"setup": "import math\nX = 7.5", "sitting": "import math, os\nX = 7.5", "exercise": ""}
    work = lesson(given | {"exercise": "report(0, math.floor(X))"})
    assert results(updated(work, given, given | {"sitting": "import os"})["cells"][1:]) == {0: 7}
