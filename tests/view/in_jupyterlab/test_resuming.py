"""After a link has led to an exercise, JupyterLab runs the cells that `release` has marked, and no others."""

import json

import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from labsupport.documents import conversion
from tests.view.in_jupyterlab.conftest import RACE, WAIT_MS, names
from tests.view.walk import PANEL, POLL_INTERVAL_MS

CELLS = {
    "setup": "import pathlib\nlimit = int(pathlib.Path('LIMIT').read_text())",
    "helper": "def double(number):\n    return 2 * number",
    "sample": "sample = list(range(3))",
    "experiment": "print(sample)",
    "answer": "print('result', double(limit))",
    "scratch": "import os",
}


class Lesson:
    """A small released lesson, with two cells that a learner added, and their copy of a marked cell."""

    def __init__(self, lab, open_notebook, has_marks=True):
        name = next(names)
        self.limit = lab["course"] / "lessons" / f"{name}.txt"
        self.limit.write_text("21")
        cells = {one: new_code_cell(source.replace("LIMIT", self.limit.name), id=one) for one, source in CELLS.items()}
        cells["answer"].metadata.tags = ["exercise"]
        scratch = cells.pop("scratch")
        solved = new_notebook(cells=[new_markdown_cell("# Lesson"), *cells.values()])
        convert = conversion.marked if has_marks else conversion.converted
        notebook = convert(json.dumps(solved))
        notebook["cells"][3:3] = [notebook["cells"][2] | {"id": "copy"}, scratch]
        notebook["cells"].insert(-1, new_code_cell("print(limit)", id="question"))
        self.limit.with_suffix(".ipynb").write_text(json.dumps(notebook))
        self.notebook = open_notebook(name=name)
        self.page = self.notebook.page

    def arrive(self):
        self.page.evaluate(f"window.jupyterapp.commands.execute('labsupport:resume', {{id: {PANEL}.id}})")

    def run(self, cell_id):
        """Run a cell, and return the IDs of the cells that have run because of that."""
        before = self.counts()
        self.page.evaluate(
            f"""async id => {{
                const notebook = {PANEL}.content;
                notebook.activeCellIndex = notebook.widgets.findIndex(cell => cell.model.id === id);
                notebook.deselectAll();
                await ({RACE})(window.jupyterapp.commands.execute('notebook:run-cell'), {WAIT_MS}, 'the cell');
            }}""",
            cell_id,
        )
        is_idle = f"![...{PANEL}.model.cells].some(cell => cell.executionState === 'running')"
        self.page.wait_for_function(is_idle, polling=POLL_INTERVAL_MS)
        return [one for one, count in self.counts().items() if count and count != before[one]]

    def counts(self):
        return {cell["id"]: cell["count"] for cell in self.notebook.outputs()}

    def shown(self, cell_id):
        return json.dumps([cell["outputs"] for cell in self.notebook.outputs() if cell["id"] == cell_id])


def test_only_marked_cells_run_and_a_failed_one_runs_again(lab, open_notebook):
    lesson = Lesson(lab, open_notebook)
    lesson.limit.write_text("many")
    lesson.arrive()
    assert lesson.run("answer") == ["setup"]
    lesson.page.wait_for_function(f"{PANEL}.content.activeCell.model.id === 'setup'", polling=POLL_INTERVAL_MS)
    assert lesson.run("scratch") == ["scratch"]  # The failure does not keep the learner from looking for its cause.

    lesson.page.evaluate("window.jupyterapp.commands.execute('notebook:clear-all-cell-outputs')")
    lesson.notebook.saved()
    lesson.page.reload()
    lesson.notebook.ready()
    lesson.limit.write_text("21")
    lesson.arrive()
    assert lesson.run("answer") == ["setup", "helper", "answer"]
    assert "result 42" in lesson.shown("answer")
    assert lesson.run("experiment") == ["sample", "experiment"]

    lesson.notebook.saved()
    lesson.page.reload()
    lesson.notebook.ready()
    lesson.arrive()
    assert lesson.run("answer") == ["answer"]

    lesson.page.evaluate(f"{PANEL}.sessionContext.restartKernel()")
    assert lesson.run("answer") == ["answer"]
    assert "NameError" in lesson.shown("answer")


@pytest.mark.long
def test_a_notebook_without_a_kernel_resumes_too(lab, open_notebook):
    lesson = Lesson(lab, open_notebook)
    lesson.notebook.close()
    preference = "{name: 'python3', shouldStart: true, canStart: true}"
    lesson.page.evaluate(f"void Object.assign({PANEL}.sessionContext, {{kernelPreference: {preference}}})")
    lesson.arrive()
    assert lesson.run("answer") == ["setup", "helper", "answer"]


@pytest.mark.long
def test_a_learners_cell_may_be_the_first_to_run(lab, open_notebook):
    lesson = Lesson(lab, open_notebook)
    lesson.arrive()
    assert lesson.run("question") == ["setup", "helper", "sample", "question"]
    assert lesson.run("answer") == ["answer"]


@pytest.mark.long
def test_a_learners_cell_runs_alone_in_a_used_kernel_because_a_course_cell_would_end_an_experiment(lab, open_notebook):
    lesson = Lesson(lab, open_notebook)
    assert lesson.run("setup") == ["setup"]
    lesson.arrive()
    lesson.page.evaluate(f"{PANEL}.sessionContext.session.kernel.requestKernelInfo().then(() => null)")
    assert lesson.run("question") == ["question"]


@pytest.mark.long
def test_a_notebook_without_marks_runs_only_the_chosen_cell(lab, open_notebook):
    lesson = Lesson(lab, open_notebook, has_marks=False)
    lesson.arrive()
    assert lesson.run("answer") == ["answer"]
    assert "NameError" in lesson.shown("answer")
