"""The stored answers are distinct, and the instructors' page lists them with the checks' current texts."""

import ast
import collections

import pytest

from tests.lessons.edited_solution import full_source
from tests.support import misconceptions_page
from tests.support.exercise_folders import folder_name
from tests.support.judging import answer_files


def test_the_page_of_misconceptions_is_up_to_date():
    is_current = misconceptions_page.PAGE.read_text("utf-8") == misconceptions_page.page()
    assert is_current, "run: .venv/bin/python -m tests.support.misconceptions_page"


def code_of(path):
    """Return an answer's code without its comments and its module docstring."""
    module = ast.parse(full_source(path))
    if ast.get_docstring(module) is not None:
        del module.body[0]
    return ast.dump(module)


@pytest.mark.long
def test_no_two_answers_to_an_exercise_have_the_same_code():
    by_code = collections.defaultdict(list)
    for path in answer_files():
        by_code[folder_name(path), code_of(path)].append(f"{folder_name(path)}/{path.name}")
    assert [names for names in by_code.values() if len(names) > 1] == []
