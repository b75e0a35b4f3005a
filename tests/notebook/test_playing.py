"""A running check shows its current case, and only the verdict remains when it finishes."""

from __future__ import annotations

import pathlib
import textwrap

import nbformat
import pytest
from nbclient import NotebookClient

from labsupport.processes.notebook_kernel import HIDDEN
from labsupport.view.cards import VERDICT_MIME

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHECK = """
from labsupport.lessons import catalogue
from labsupport.notebook import cells
from tests.checks.own_exercises import own

cells.QUICK_S = 0
shown = []
show = cells.NowPlaying._show
cells.NowPlaying._show = lambda self, bundle: (shown.append(bundle.get("text/plain")), show(self, bundle))

def slow(answer, run):
    run.wait_until(lambda: "preparing the check …" in shown, "a word before the first situation")
    for title in run.each(["the first", "the second"]):
        run.wait_until(lambda: any(title in str(words) for words in shown), title)
    run.situations["the first"] = "playing"
    run.wait_until(lambda: any("more runs of 1 of 2" in str(words) for words in shown), "the second round")

catalogue.find = lambda _: own(slow, takes=("f",))
"""


@pytest.fixture
def outputs(monkeypatch, tmp_path):
    """Return a function that runs cells in a kernel and returns each cell's final outputs."""
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))

    def run(*sources: str) -> list[list]:
        cells = [nbformat.v4.new_code_cell(textwrap.dedent(source)) for source in (CHECK, *sources)]
        notebook = nbformat.v4.new_notebook(cells=cells)
        NotebookClient(notebook, timeout=120, kernel_name="python3").execute()
        return [cell.outputs for cell in notebook.cells[1:]]

    return run


def test_the_verdict_replaces_the_progress_line(outputs):
    checked, told = outputs('print("mine")\ncells.check("99.1", print)', "print(shown)")
    assert [output.output_type for output in checked] == ["stream", "display_data", "execute_result"]
    assert checked[1].data == HIDDEN and checked[2].data[VERDICT_MIME]["outcome"] == "pass"
    assert "1 of 2: the first …" in told[0].text and "2 of 2: the second …" in told[0].text
