"""A file that one of the grader's limits leaves unread is reported with that limit, if an answer may need it."""

import json

import pytest

from tests.grading import downloads
from tests.grading.test_layouts import CONFIG, in_folder, in_zip, node, notebook, on_canvas, parsed

LARGE = CONFIG + "#" * 120_000
CROWD = {f"m{number:02}.py": f"VALUE = {number}" for number in range(60)}
SIZE = "big.py, because the file has 120,010 bytes, and the limit is 100,000"
COUNT = "m59.py, because the submission has more Python files than the limit of 50"


@pytest.mark.parametrize("layout", [in_folder, in_zip, on_canvas])
@pytest.mark.parametrize(("module", "limit"), [("big", SIZE), ("helper", SIZE), ("m59", COUNT), ("m00", "")])
def test_only_the_omitted_module_that_an_answer_needs_is_named(layout, module, limit):
    files = {downloads.FIRST: notebook("00", answer=node(f"from {module} import VALUE", "Echoer"))}
    files |= {"big.py": LARGE, "helper.py": "from big import VALUE"}
    if module.startswith("m"):
        files = CROWD | files
    [work], refused = parsed(layout(files))
    answer = work.exercises[0]
    assert not refused and not answer.review
    assert [note.endswith(limit) for note in answer.problems] == ([True] if limit else [])


def test_a_project_is_told_of_the_omitted_module_in_its_package():
    [work], _ = parsed(in_zip({"raft/__init__.py": node("from .big import VALUE"), "raft/big.py": LARGE}))
    assert work.exercises[0].problems == (f"the grader did not read {SIZE}",)


def test_the_limit_on_notebooks_is_the_reason_for_the_review(tmp_path):
    scratch = json.dumps({"nbformat": 4, "cells": []}).encode()
    files = {f"Untitled{number}.ipynb": scratch for number in range(80)} | {downloads.FIRST: downloads.RIGHT}
    done = downloads.run(tmp_path, {"Jane Doe.zip": downloads.zipped(files), "Jo Roe.ipynb": downloads.RIGHT})
    assert "the archive has 81 notebooks, and only 75" in done.printed.partition("Please review")[2]
