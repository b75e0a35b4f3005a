"""Each of nbgrader's and Otter's conventions for instructors works or is refused. The cells are model-written."""

import json

import nbformat
import pytest

from labsupport.documents import conventions, conversion
from labsupport.errors import LabError

KINDS = ("code", "markdown", "raw")
SOLUTION = "### BEGIN SOLUTION\nSecret\n### END SOLUTION"
MARK_SCHEME = "=== BEGIN MARK SCHEME ===\nSecret\n=== END MARK SCHEME ==="
HIDDEN_TESTS = "### BEGIN HIDDEN TESTS\nSecret\n### END HIDDEN TESTS"


def solved(kind, source, **fields):
    return json.dumps({"cells": [getattr(nbformat.v4, f"new_{kind}_cell")(source, id="ours", **fields)]})


@pytest.mark.parametrize("kind", ["markdown", "raw"])
@pytest.mark.parametrize(
    ("source", "nbgrader", "expected"),
    [
        (f"Why?\n{MARK_SCHEME}\nBe brief.", {"task": True, "points": 0}, "Why?\nBe brief."),
        (f"Why?\n{SOLUTION}\n{MARK_SCHEME.replace('=', '#')}", {"solution": True}, f"Why?\n{conversion.TEXT_STUB}\n"),
        ("Secret", {"solution": True}, conversion.TEXT_STUB),
    ],
)
def test_a_mark_scheme_and_a_written_solution_are_withheld_with_their_images(kind, source, nbgrader, expected):
    source = source.replace("Secret", "![](attachment:Secret.png)")
    images = {"Secret.png": {"image/png": ""}}
    text = conversion.learners_text(solved(kind, source, metadata={"nbgrader": nbgrader}, attachments=images))
    [cell] = conversion.cells_of(text)
    assert cell["source"] == expected and "Secret" not in text
    assert (conversion.WRITTEN_ANSWER in conversion.tags_of(cell)) == ("solution" in nbgrader)
    assert conversion.learners_text(text) == text


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "source",
    [
        HIDDEN_TESTS,
        SOLUTION.replace("Secret", HIDDEN_TESTS),
        "### AUTOTEST f(3)",
        "### HASHED AUTOTEST f(3)",
        "# HIDDEN\nSecret",
        "# BEGIN TESTS",
        "# BEGIN QUESTION\nname: q1",
        "x = 1  # SOLUTION",
        "x = 1 # SOLUTION NO PROMPT",
        "**SOLUTION:** Secret",
        SOLUTION.replace("SOL", "MY SOL"),
        MARK_SCHEME.replace("MARK", "MARKING"),
        MARK_SCHEME.replace("MARK", "MARKING").lower(),
        MARK_SCHEME.replace("\n", " "),
        f"=== BEGIN MARK SCHEME ===\n{MARK_SCHEME}",
    ],
)
def test_an_unsupported_marker_is_refused_with_its_cell(kind, source):
    with pytest.raises(LabError, match="cell ours"):
        conversion.learners_text(solved(kind, source))


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("region", [SOLUTION, MARK_SCHEME, HIDDEN_TESTS])
def test_an_unclosed_region_is_refused_whichever_letter_is_mistyped(kind, region):
    line = region.splitlines()[0]
    typos = [line.lower(), line.replace(" ", "_"), line.replace("BEGIN", "START")]
    for index in range(4, len(line) - 1):
        before, first, second, after = line[:index], line[index], line[index + 1], line[index + 2 :]
        typos += [before + middle + after for middle in (second, second + first, first * 2 + second, "X" + second)]
    for typo in typos:
        with pytest.raises(LabError, match="cell ours"):
            conversion.learners_text(solved(kind, f"{typo}\nSecret"))


@pytest.mark.parametrize(
    ("kind", "source", "metadata", "advice"),
    [
        ("code", "Secret", {"nbgrader": {"solution": True}}, "BEGIN SOLUTION"),
        ("code", "assert f()", {"nbgrader": {"grade": True, "points": 2}}, "a notebook of your own"),
        ("markdown", "Secret", {"nbgrader": {"grade": True, "solution": True, "points": 2}}, "Add points"),
        ("code", MARK_SCHEME.replace("=", "#"), {}, "Markdown cell"),
    ],
)
def test_what_cannot_work_is_refused_but_does_not_stop_the_grading_of_earlier_work(kind, source, metadata, advice):
    notebook = solved(kind, source, metadata=metadata)
    with pytest.raises(LabError, match=advice):
        conversion.learners_text(notebook)
    conversion.converted(notebook)


def test_a_cell_for_instructors_may_contain_anything():
    metadata = {"tags": ["instructor-only"], "nbgrader": {"grade": True, "points": 2}}
    assert "Secret" not in conversion.learners_text(solved("code", HIDDEN_TESTS, metadata=metadata))


@pytest.mark.parametrize(
    "source",
    [
        "## Solution",
        "## SOLUTION",
        "## Second solution",
        "## Starter solution",
        "## Solution, part 1",
        "## Mark scheme",
        "## No hidden tests",
        "## Autotest your code",
        "# End tests",
        "SEND QUESTION",
    ],
)
def test_ordinary_text_is_published(source):
    assert source in conversion.learners_text(solved("markdown", source))


@pytest.mark.parametrize("source", [SOLUTION, MARK_SCHEME, HIDDEN_TESTS, "### AUTOTEST f(3)", "x = 1  # SOLUTION"])
def test_a_marker_is_found_in_a_notebook_and_in_a_page(source):
    assert conventions.is_marked("quiz.ipynb", solved("code", source).encode())
    assert conventions.is_marked("quiz.md", source.encode())
    assert not conventions.is_marked("plain.ipynb", solved("code", "x = 1").encode())
