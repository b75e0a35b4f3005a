"""Each name in a hint exists where the hint sends the learner: in its notebook, or in a lesson that it cites."""

import builtins
import functools
import json
import keyword
import re

import pytest

from labsupport.instructor.edition import outlines
from labsupport.lessons import catalogue
from tests.support import given
from tests.test_tidy import teaches

# A hint marks code with backticks, or else by its form: snake_case, CamelCase or a call.
CODE = re.compile(r"`[^`]+`|\w+_\w+|\b[A-Z][a-z]+[A-Z]\w+|\w+(?=\()")
STRING = re.compile(r'b?"[^"]*"')
NAME = re.compile(r"\b[A-Za-z_]\w*")
PYTHON = {*dir(builtins), *keyword.kwlist}
# These hints make up an example's data, or introduce a name of a library.
INTRODUCED = {
    "12.2": {"content_type", "customer"},
    "14.1": {"delivery_mode"},
    "15.2": {"billing"},
    "15.3": {"spawn"},
    "21.1": {"PledgesServicer", "add_PledgesServicer_to_server"},
}


@functools.cache
def names_in(notebook):
    cells = json.loads(given.path(f"lessons/{notebook}.ipynb").read_bytes())["cells"]
    return {name for cell in cells for name in NAME.findall("".join(cell["source"]))}


def missing_names(hint, lesson):
    cited = [catalogue.lesson(number) for number in re.findall(r"[Ll]esson (\d\d)", hint)]
    if not teaches(lesson.number):
        cited += map(catalogue.lesson, outlines.read(lesson).prerequisites)
    names = {name for code in CODE.findall(hint) for name in NAME.findall(STRING.sub("", code))}
    return names.difference(PYTHON, *(names_in(one.notebook) for one in (lesson, *cited)))


@pytest.mark.parametrize(
    "lesson", [catalogue.PRIMER, *catalogue.TOUR, *catalogue.lessons()], ids=lambda one: one.notebook
)
def test_the_names_in_hints_exist(lesson):
    for exercise in lesson.exercises:
        staged = [text for plan in exercise._staircase.plans for text in (plan.question, plan.hint)]
        for hint in (*exercise._general_hints, *staged):
            assert missing_names(hint, lesson) <= INTRODUCED.get(exercise.id, set()), f"{exercise.id}: {hint}"


def test_a_name_that_the_notebook_lacks_is_found():
    hint = "Look at how `show_heartbeats` and print_ages() use `timeout`."
    assert missing_names(hint, catalogue.TOUR[0]) == {"show_heartbeats", "print_ages"}
