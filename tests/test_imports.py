"""The scanner finds the imports of any cell, and `release` hands out a module only for a line that imports it."""

from __future__ import annotations

import ast

import pytest

from labsupport import imports, locations
from labsupport.checks import answer_files
from labsupport.instructor.edition.references import Text
from labsupport.questions import beside

IMPORTING = [
    "import helper",
    "import os, helper as own  # A comment",
    "from helper import (\n    first,  # (a comment)\n    second,\n)",
    "from helper import *",
    "def later():\n\timport helper",
    "import sys; sys.path.append('..'); import helper",
    "import os\r\nimport helper\r\n",
    "%%time\n!ls\nimport helper\nawait helper.run()",
    "import helper\ndef unfinished(:",
    "from os import (path,\nimport helper",
    "# import (\nimport helper",
    "PROGRAM = '''\nimport helper\n'''",
]
NOT_IMPORTING = [
    "# import helper",
    "import os  # or else; import helper",
    "import os as helper",
    "import os; print(helper)",
    "from os import helper",
    "print('Do not import helper')",
    "print('First think; import helper later')",
    "important = helper",
]


@pytest.mark.parametrize("code", IMPORTING + NOT_IMPORTING)
def test_a_lesson_and_a_question_need_the_same_module(code, tmp_path):
    (tmp_path / "helper.py").touch()
    is_needed = code in IMPORTING
    assert ("helper" in [one.package for one in imports.find(code)]) == is_needed
    assert bool(Text("lessons/60_own.ipynb", code=[code]).uses(["lessons/helper.py"])) == is_needed
    assert bool(beside.named(code, beside.listed(tmp_path))) == is_needed


@pytest.mark.parametrize("code", IMPORTING)
def test_an_answer_gets_each_module_that_the_scanner_finds(code):
    assert answer_files.needed(code, {"helper.py": "", "other.py": ""}) == {"helper.py": ""}


def test_an_import_has_its_names_and_its_indentation():
    code = "if ready:\n  from ..log import (Entry as Line,  # first, second\n    Log)\ntry: import a.b\nfrom . import c"
    found = list(imports.anywhere(code))
    assert found == [("..log", {"Line": "Entry", "Log": "Log"}, "  "), ("a.b", {}, None), (".", {"c": "c"}, "")]
    assert [one.paths for one in found] == [["..log.Entry", "..log.Log"], ["a.b"], [".c"]]
    assert [one.package for one in found] == ["", "a", ""]


def test_it_finds_every_import_that_python_finds_in_the_checks():
    paths = sorted((locations.PACKAGE / "checks").glob("*.py"))
    assert paths
    for path in paths:
        source = path.read_text("utf-8")
        found = {name for one in imports.find(source) for name in one.paths}
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Import | ast.ImportFrom):
                prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
                assert {prefix + alias.name for alias in node.names} <= found, path


@pytest.mark.parametrize(
    "piece", ["(", " ", "a", "a.", ", ", "#", "\n", "\0", "from ", "import (", "import a; ", "a as "]
)
@pytest.mark.parametrize("start", ["from ", "import ", "from a import ("])
def test_a_huge_or_deeply_nested_line_hides_no_later_import(start, piece):
    """With quadratic time, this test would not end."""
    code = start + piece * (200_000 // len(piece)) + "\nimport helper"
    assert imports.find(code)[-1].module == "helper"
