"""An exception in the grader's own code is never reported as the learner's mistake."""

from __future__ import annotations

from unittest import mock

from labsupport.lessons import catalogue
from labsupport.submissions.assemble import Pristine
from tests.grading import downloads


def test_an_exception_while_reading_is_the_graders_and_the_next_run_reads_the_file_again(tmp_path):
    lesson = catalogue.lesson("00")
    files = {"ada/00_start_here.ipynb": catalogue.solved_notebook(lesson).read_bytes()}
    with mock.patch.object(Pristine, "recognized", side_effect=KeyError("05.3")):
        failed = downloads.run(tmp_path, files)
    assert "the grader's own code raised KeyError('05.3')" in failed.printed
    assert "ask the learner" not in failed.printed
    assert failed.points == {}
    assert downloads.run(tmp_path, files).points == {"ada": lesson.points}
