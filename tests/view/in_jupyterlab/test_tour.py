"""A newcomer runs each notebook of the tour with Run All Cells."""

import nbformat
import pytest

from labsupport.lessons import catalogue
from tests.lessons.test_tour import assert_as_described, every_stop

pytestmark = pytest.mark.long  # The first tier runs the whole tour through testbook.


@pytest.fixture
def lab(newcomer):
    with newcomer.jupyter_lab() as jupyter:
        yield {"url": jupyter.url, "token": jupyter.token, "course": newcomer.course, "folder": "lessons/"}


@every_stop
def test_a_solved_stop_shows_what_its_text_says_and_passes(newcomer, open_notebook, stop):
    newcomer.save(stop.notebook, nbformat.read(catalogue.solved_notebook(stop), 4))
    notebook = open_notebook(name=stop.notebook)
    notebook.run_all()
    assert_as_described(notebook.outputs(), stop, "pass")
