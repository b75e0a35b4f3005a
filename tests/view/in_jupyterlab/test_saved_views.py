"""A saved view is displayed however late its state is restored, also in a cell that is not yet part of the page."""

import nbformat
import pytest
from ipywidgets.embed import dependency_state
from nbformat.sign import NotebookNotary
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from labsupport.environment import lab
from labsupport.view.panels.live import Choices
from tests.view.in_jupyterlab.computer import Computer, address_of
from tests.view.in_jupyterlab.conftest import PATIENT
from tests.view.walk import PANEL, WINDOW, Learner

# JupyterLab adds distant cells to the page when the browser is idle.
NEVER_IDLE = "window.requestIdleCallback = () => 0"
LOOKUP = "async get_model(e){"
# The first lookup of the view's model gives up just after the model has arrived.
LATE_LOOKUP = """if (e === "%s" && !window.gaveUp) {
    while (!this.restoredStatus) await new Promise(resume => this.restored.connect(resume));
    window.gaveUp = true;
    throw Error("widget model not found");
}"""


@pytest.mark.long
def test_a_view_recovers_from_a_failed_lookup_far_below_the_window(new_context, tmp_path):
    computer = Computer(tmp_path, {})
    view = Choices("Which?", ["one", "two"], print)
    cell = new_code_cell("pass", outputs=[new_output("display_data", view._repr_mimebundle_())])
    state = {"state": dependency_state(view._widget, drop_defaults=False), "version_major": 2, "version_minor": 0}
    metadata = {
        "kernelspec": {"name": "python3", "display_name": "Python 3"},
        "widgets": {"application/vnd.jupyter.widget-state+json": state},
    }
    cells = [*(new_markdown_cell("Text.\n\n" * 20) for _ in range(40)), cell]
    notebook = new_notebook(cells=cells, metadata=metadata)
    nbformat.write(notebook, computer.course / "lessons" / lab.FIRST_LESSON)
    (tmp_path / "data").mkdir()
    NotebookNotary(data_dir=str(tmp_path / "data")).sign(notebook)

    def delay(route):
        response = route.fetch()
        late = LOOKUP + LATE_LOOKUP % view._widget.model_id
        route.fulfill(response=response, body=response.text().replace(LOOKUP, late))

    def render_nothing(route):
        """The course's extension would add the distant cells, although the browser is never idle."""
        response = route.fetch()
        route.fulfill(response=response, body=response.text().replace("notebook.update();", ""))

    with new_context(viewport=WINDOW) as context, computer.serve("labsupport", "lab") as address:
        context.add_init_script(f"{PATIENT};{NEVER_IDLE}")
        context.route("**/jupyterlab-manager/static/**", delay)
        context.route("**/navigation.js*", render_nothing)
        page = context.new_page()
        page.goto(address_of(lab.FIRST_LESSON, address))
        learner = Learner(page, "saved-views")
        learner.wait("window.gaveUp")
        outputs = f"{PANEL}.content.widgets[40].outputArea.node"
        learner.wait(f"{outputs}.textContent.includes('no longer live')")
        assert not page.evaluate(f"{outputs}.isConnected")
