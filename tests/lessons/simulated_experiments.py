"""Run the cells of the lessons' simulated experiments in this process, and list how each challenge is met."""

import contextlib
import io
import itertools
import sys
import types
from unittest import mock

import nbformat

from labsupport.instructor.site import scenes
from labsupport.instructor.site.reader import Reader
from labsupport.lessons import catalogue
from labsupport.node.messages import KNOWN
from labsupport.view import open_views

# The cells that each live cell builds on.
NEEDS = {
    "01": "setup network-nodes",
    "07": "sitting-2-setup",
    "10": "sitting-2-setup",
    "16": "setup retrying",
}
# For each challenge of Raft in turn, the clicks that meet it.
CLICKS = [list(itertools.chain.from_iterable(frames.values())) for frames in scenes.RAFT_CLICKS]


@contextlib.contextmanager
def experiment(number, answer=""):
    """Yield the notebook's variables after its live cell has run. The code `answer` runs before that cell."""
    cells = {
        cell.id: cell.source for cell in nbformat.read(catalogue.solved_notebook(catalogue.lesson(number)), 4).cells
    }
    notebook = types.ModuleType("__main__")
    with mock.patch.dict(KNOWN), contextlib.ExitStack() as undo:
        undo.callback(sys.modules.__setitem__, "__main__", sys.modules["__main__"])
        undo.callback(open_views.close_all)
        sys.modules["__main__"] = notebook
        with contextlib.redirect_stdout(io.StringIO()):
            for source in (*map(cells.get, NEEDS[number].split()), answer, cells["live"]):
                exec(source, vars(notebook))
        yield notebook


def extremes(sliders):
    """Return every combination of the sliders' ends."""
    corners = itertools.product(*(bounds[:2] for bounds in sliders.ranges.values()))
    return [dict(zip(sliders.ranges, corner, strict=True)) for corner in corners]


def click(notebook, step):
    """Perform one step of `CLICKS`, which may also name a server."""
    scenes.click_in_raft(Reader(notebook.panel, notebook.buttons), step)
