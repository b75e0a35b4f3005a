"""Start in the middle of lesson 07, and leave saving to the page. This continues the session of another test."""

import json
import os

from playwright.sync_api import expect

from tests.support.waiting import until
from tests.view.walk import PANEL

LESSON = "07_key_value.ipynb"
OWN_CELLS = {"4e5f6a7b": "raise SystemError('only a try')"}


def rewrite(path, change):
    """Replace a notebook atomically, as `update` does."""
    notebook = json.loads(path.read_bytes())
    change(notebook["cells"])
    path.with_suffix(".new").write_text(json.dumps(notebook))
    os.replace(path.with_suffix(".new"), path)


def shorten_and_add_own_cells(cells):
    """Keep the first setup, and the last sitting's code, because a page of a hundred cells is slow to render."""
    ids = [cell["id"] for cell in cells]
    sitting = cells[ids.index("sitting-3-setup") : ids.index("what-you-saw")]
    code = [cell for cell in sitting if cell["cell_type"] == "code" or cell["id"].endswith("07-4-text")]
    cells[:] = [cells[0], cells[ids.index("setup")], *code, cells[-1]]
    index = [cell["id"] for cell in cells].index("x-07-4-text")
    empty = {"cell_type": "code", "metadata": {}, "outputs": [], "execution_count": None}
    cells[index:index] = [{**empty, "id": name, "source": source} for name, source in OWN_CELLS.items()]


def resume_and_edit_during_updates(learner, lessons):
    """Begin at the open course map."""
    page = learner.page
    path = lessons / LESSON

    def type_line(line):
        learner.scroll_to("x-07-4").locator(".cm-line").first.click()
        page.keyboard.press("ControlOrMeta+Home")
        page.keyboard.type(f"{line}\n")

    def wait_until_saved(text):
        until(lambda: text in path.read_text("utf-8"), f"{text} on disk")
        page.evaluate(f"{PANEL}.context.save()")  # No save is in flight after this one.

    def set_autosave(is_on):
        page.evaluate("window.jupyterapp.commands.execute('docmanager:toggle-autosave')")
        learner.wait(f"window.jupyterapp.commands.isToggled('docmanager:toggle-autosave') === {json.dumps(is_on)}")

    def wait_for_history():
        """The kernel replies in order, so it has then told the extension which cells it has run."""
        session = f"{PANEL}.sessionContext"
        page.evaluate(f"{session}.ready.then(() => {session}.session.kernel.requestKernelInfo()).then(() => null)")

    def update(text):
        rewrite(path, lambda cells: cells[0].update(source=text))

    rewrite(path, shorten_and_add_own_cells)
    page.get_by_role("dialog").get_by_role("link", name="07.4").click()
    learner.sees("resume", page.get_by_role("heading", name="Exercise 07.4"))
    learner.wait_for_kernel()
    wait_for_history()
    ran = f"[...{PANEL}.model.cells].filter(cell => cell.executionCount).map(cell => cell.id)"
    assert page.evaluate(ran) == []

    type_line("print('helped'.upper(), Node)")
    learner.run()
    expect(learner.cell("x-07-4")).to_contain_text("HELPED")
    learner.run()
    learner.sees("resumed", learner.cell("check-07-4").get_by_text("07.4 · PN-Counter"))
    cells = page.evaluate(ran)
    assert cells[0] == "sitting-3-setup" and not {"check-07-3", "twice-run-saw", "4e5f6a7b"} & set(cells)
    wait_until_saved("HELPED")

    update("# First update")
    page.evaluate("dispatchEvent(new Event('focus'))")  # The learner returns from the terminal.
    learner.wait(f"{PANEL}.model.cells.get(0).sharedModel.getSource() === '# First update'")
    type_line("# typed but never run")
    wait_until_saved("# typed but never run")
    assert "# First update" in path.read_text("utf-8")

    set_autosave(False)  # A pending save would notice the update before the edit, and simply load it.
    wait_until_saved("# typed but never run")
    update("# Second update")
    type_line("# typed after the update")
    set_autosave(True)
    page.keyboard.type("# more\n")
    learner.sees("conflict", page.get_by_text("your latest edits are not saved"))
    assert "# Second update" in path.read_text("utf-8")
    expect(page.locator(".jp-Dialog")).to_have_count(0)
    page.get_by_role("button", name="Choose a version").click()
    page.get_by_role("button", name="Overwrite").click()
    wait_until_saved("# typed after the update")
