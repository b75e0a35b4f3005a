"""After a lesson's last cell, an earlier cell works, or fails within a screen and names the cell to go back to."""

import shutil

import nbformat
import pytest

from labsupport.lessons import catalogue
from tests.support import given
from tests.support.kernels import lab_variables, started_kernel

SCREEN_LINES = 30
NOTE = "Note: `clean_up()` has stopped this notebook's servers and processes."
ADVICE = "go to the first code cell under “Tour "


@pytest.fixture
def tour(request, tmp_path):
    """Return a new kernel for a notebook of the tour as learners get it, and that notebook's cells by ID."""
    shutil.copytree(given.lessons(), tmp_path / "lessons")
    path = tmp_path / "lessons" / f"{catalogue.TOUR[request.param - 1].notebook}.ipynb"
    cells = {cell.id: cell.source for cell in nbformat.read(path, 4).cells if cell.cell_type == "code"}
    variables = lab_variables(tmp_path, JPY_SESSION_NAME=str(path), LAB_PROGRESS_FILE=str(tmp_path / "progress.jsonl"))
    with started_kernel(path.parent, variables) as kernel:
        yield kernel, cells
        kernel.run("clean_up()")


def run(kernel, cells, *names):
    for name in names:
        assert kernel.run(cells[name], name).traceback == "", name


@pytest.mark.parametrize("tour", [1], indirect=True)
def test_the_note_lasts_until_the_cell_that_it_names_has_run(tour):
    kernel, cells = tour
    run(kernel, cells, "setup", "worker", "cleanup")
    above = kernel.run(cells["first-order"], "first-order").stderr
    assert NOTE in above and ADVICE in above and "`import random`" in above and "except" not in above
    # The server gets a new port, so this does not help the old client.
    added = kernel.run("server.start()\nstore.ping()", "an unsaved cell").stderr
    assert ADVICE in added and "except for `clean_up()`" in added
    assert kernel.run("store.nope", "an unsaved cell").stderr == ""
    run(kernel, cells, "setup", "first-order")
    output = kernel.run("raise TimeoutError", "an unsaved cell")
    assert (output.error, output.stderr) == ("TimeoutError", "")


@pytest.mark.parametrize("tour", [1], indirect=True)
def test_a_setup_cell_that_begins_with_clean_up_brings_no_note(tour, tmp_path):
    kernel, cells = tour
    [path] = (tmp_path / "lessons" / "tour").glob("1_*.ipynb")
    notebook = nbformat.read(path, 4)
    [setup] = [cell for cell in notebook.cells if cell.id == "setup"]
    setup.source = cells["setup"] = f"from labsupport import clean_up\nclean_up()\n{setup.source}"
    nbformat.write(notebook, path)
    run(kernel, cells, "setup")
    output = kernel.run("raise TimeoutError", "first-order")
    assert (output.error, output.stderr) == ("TimeoutError", "")


@pytest.mark.long
@pytest.mark.parametrize("tour", range(1, 8), indirect=True)
def test_each_cell_of_the_tour_works_or_says_what_to_do(tour):
    kernel, cells = tour
    run(kernel, cells, *cells)
    for name in reversed(cells):  # The setup comes last, because it starts the servers again.
        output = kernel.run(cells[name], name)
        if output.error:
            assert NOTE in output.stderr and ADVICE in output.stderr, name
            assert len(f"{output.traceback}\n{output.stderr}".splitlines()) <= SCREEN_LINES, name
        run(kernel, cells, "cleanup")
