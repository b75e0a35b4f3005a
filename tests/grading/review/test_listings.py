"""The review numbers lines as a traceback does, and has the statement and the solution of every exercise."""

import html
import re

from labsupport.instructor.grading.reports import highlighting
from labsupport.instructor.grading.review import listings
from labsupport.lessons import catalogue
from labsupport.submissions.attempts import Part


def lines(markup):
    return [html.unescape(re.sub("<[^>]*>", "", line)) for line in markup.split('<span class="line"')[1:]]


def test_each_cell_is_numbered_from_its_own_first_line():
    parts = [Part("given", "import os"), Part("helper", "\n \nA = 1\n\nB = 2\n"), Part("x-00-1", "C = 3")]
    assert listings.cells(" \nA = 1\n\nB = 2\n\nC = 3", parts) == ["A = 1\n\nB = 2", "C = 3"]
    assert listings.cells("\nA = 1\n", [Part("import", "from raft import A")]) == ["\nA = 1\n"]


def test_highlighting_keeps_each_line_and_escapes_it():
    for padding in ("", "#" * highlighting.MAX_HIGHLIGHTED):
        source = ["", 'text = """<i>', "", '    """ \x0c', f"x = 1  {padding}"]
        shown = [line.partition(">")[2] for line in lines(str(listings.numbered("\r\n".join(source))))]
        assert shown == [f"{line}\n" for line in source]


def test_every_exercise_has_its_own_statement_and_a_solution():
    for lesson in catalogue.lessons():
        for exercise in lesson.exercises:
            statement, solution = listings.task(exercise.id)
            assert "Requirements" in statement and f"hint(&quot;{exercise.id}&quot;)" in statement, exercise.id
            assert exercise.takes[-1] in solution and "BEGIN SOLUTION" not in solution, exercise.id
