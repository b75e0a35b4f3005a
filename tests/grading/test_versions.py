"""A mark belongs to an answer, and a comment stays until the instructor deletes it."""

import pytest

from labsupport.errors import LearnerError
from labsupport.grading.intake import instructor
from labsupport.grading.intake.changes_table import ChangesTable
from labsupport.grading.policy.rules import Policy


def test_the_table_gets_the_column_version_only_when_a_line_needs_it(tmp_path):
    path = tmp_path / instructor.CHANGES
    path.write_text(instructor.HEADER)
    path.write_bytes(ChangesTable(path, Policy()).edited({("ann", "00.1"): {"mark": "1"}}))
    assert "version" not in path.read_text()
    path.write_bytes(ChangesTable(path, Policy()).edited({("ann", "00.1 v2"): {"mark": "2"}}))
    assert path.read_text().splitlines()[-1] == "ann,00.1,,,,2,v2"
    assert ChangesTable(path, Policy()).lines == {("ann", "00.1"): {"mark": "1"}, ("ann", "00.1 v2"): {"mark": "2"}}


@pytest.mark.parametrize(
    ("lines", "error"),
    [
        ("ann,00.1,final,,,a note", "'final' is not a version"),
        ("ann,00,v1,,,a note", "a version applies to one exercise"),
        ("ann,00.1,v1,1,,", "only to a mark or a comment"),
        ("ann,00.1,v1,,,a note\nann,00.1,1,,,another", "already a line for ann and 00.1 v1"),
    ],
)
def test_a_version_that_cannot_be_meant_is_refused(tmp_path, lines, error):
    (tmp_path / instructor.CHANGES).write_text(f"learner,lesson,version,points,mark,comment\n{lines}\n")
    with pytest.raises(LearnerError, match=error):
        instructor.read_changes(tmp_path)
