"""Drive a notebook of the browser edition through JupyterLab's own commands."""

from __future__ import annotations

from labsupport.view.cards import VERDICT_MIME

NOTEBOOK = "window.jupyterapp.shell.currentWidget"
RUN_TIMEOUT_MS = 900_000
POLL_INTERVAL_MS = 500  # By default, Playwright polls on every animation frame, which keeps the page rendering.


class LiteNotebook:
    """The notebook that is open in a Playwright page. By default, the constructor waits until its kernel is ready."""

    def __init__(self, page, *, needs_kernel=True):
        self.page = page
        self.wait_until_open()
        if needs_kernel:
            self.wait_until_ready()

    def wait_until_ready(self):
        session = "window.jupyterapp?.shell?.currentWidget?.sessionContext?.session"
        self.page.wait_for_function(f"{session}?.kernel?.status === 'idle'", polling=POLL_INTERVAL_MS)

    def wait_until_open(self):
        """Wait until the notebook's cells are loaded, which happens long before its kernel is ready."""
        self.page.wait_for_function(
            "window.jupyterapp?.shell?.currentWidget?.context?.isReady", polling=POLL_INTERVAL_MS
        )

    def cells(self):
        """Return the cells as nbformat stores them."""
        return self.page.evaluate(f"{NOTEBOOK}.model.toJSON().cells")

    def cell(self, cell_id):
        return self.page.evaluate(f"id => [...{NOTEBOOK}.model.cells].find(cell => cell.id === id).toJSON()", cell_id)

    def select(self, cell_id):
        index = self.page.evaluate(f"[...{NOTEBOOK}.model.cells].map(cell => cell.id)").index(cell_id)
        self.page.evaluate(f"index => {{ {NOTEBOOK}.content.activeCellIndex = index; }}", index)

    def show(self, cell_id):
        """Select a cell, and scroll to it."""
        self.select(cell_id)
        self.page.evaluate(f"() => {{ {NOTEBOOK}.content.scrollToItem({NOTEBOOK}.content.activeCellIndex); }}")

    def write(self, cell_id, source):
        self.select(cell_id)
        self.page.evaluate(f"source => {NOTEBOOK}.content.activeCell.model.sharedModel.setSource(source)", source)

    def command(self, name):
        """Execute one of JupyterLab's commands, and wait until it has finished."""
        self.page.evaluate(
            "name => { window.isDone = false; window.jupyterapp.commands.execute(name)"
            ".finally(() => { window.isDone = true; }); }",
            name,
        )
        self.page.wait_for_function("window.isDone", polling=POLL_INTERVAL_MS, timeout=RUN_TIMEOUT_MS)

    def run(self, cell_id):
        """Run one cell, and return its outputs."""
        self.select(cell_id)
        self.command("notebook:run-cell")
        return self.cell(cell_id)["outputs"]

    def run_all(self):
        self.command("notebook:run-all-cells")

    def errors(self):
        """Return a line for each exception and each text on standard error among the outputs."""
        return [
            f"{cell['id']}: {output.get('text') or output['ename'] + ' ' + output['evalue']}"
            for cell in self.cells()
            for output in cell.get("outputs", ())
            if output["output_type"] == "error" or output.get("name") == "stderr"
        ]


def verdict_in(outputs):
    """Return the verdict among the outputs of a check cell, as a dictionary."""
    [verdict] = [output["data"][VERDICT_MIME] for output in outputs if VERDICT_MIME in output.get("data", {})]
    return verdict


def text_of(outputs):
    """Return the plain text of a cell's outputs."""
    return "\n".join("".join(one.get("text") or one.get("data", {}).get("text/plain", "")) for one in outputs)
