"""A learner solves lesson 12's incident with the terminal, the editor and the final cell."""

import re

import nbformat
import pytest
from playwright.sync_api import expect

from tests.support import given
from tests.view.walk import PANEL, Learner

LAPTOP = {"width": 1366, "height": 768}
VERDICT_TIMEOUT_MS = 400_000
# The terminal is drawn on a canvas, so its text is read from its buffer.
SCREEN = f"""() => {{
    const buffer = {PANEL}?.content?._term?.buffer.active;
    return Array.from({{length: buffer?.length}}, (_, row) => buffer.getLine(row).translateToString(true)).join('\\n');
}}"""


@pytest.fixture
def lab(newcomer):
    with newcomer.jupyter_lab(left_running="RabbitMQ") as jupyter:
        yield {"url": jupyter.url, "token": jupyter.token, "course": newcomer.course, "folder": "lessons/"}


def test_a_learner_solves_an_incident_with_the_terminal_and_the_editor(newcomer, open_notebook, screenshot):
    lesson = nbformat.read(given.path("lessons/12_work_queues.ipynb"), 4)
    lesson.cells = [cell for cell in lesson.cells if cell.id.startswith(("a-12-incident", "summary"))]
    newcomer.save("on_call", lesson)
    notebook = open_notebook(name="on_call", has_tabs=True)
    page = notebook.page
    page.set_viewport_size(LAPTOP)
    learner = Learner(page, "incident")
    learner.wait_for_kernel()

    def go_to_tab(title):
        page.locator("#jp-main-dock-panel .lm-TabBar-tab", has_text=title).click()

    def shows(pattern):
        learner.wait(f"/{pattern}/.test(({SCREEN})())")

    learner.cell("a-12-incident-start").locator(".cm-content").click()
    learner.run_down_to("summary")
    learner.sees("alert", learner.scroll_to("a-12-incident-start").get_by_text("Backlog since the start", exact=True))
    runbook = learner.scroll_to("a-12-incident-runbook")
    learner.sees("runbook", *(runbook.get_by_role("link", name=name) for name in ("worker.py", "Management page")))
    follow_logs, list_queues, *_ = runbook.locator(".lab-card pre").inner_text().splitlines()

    page.get_by_role("menuitem", name="File").click()
    page.locator(".lm-Menu").get_by_text("New", exact=True).click()
    page.locator(".lm-Menu").get_by_text("Terminal", exact=True).click()
    shows(r"\S")
    page.locator(".jp-Terminal").click()
    page.keyboard.type(f"{list_queues} | grep invoices; {follow_logs}\n")
    shows(r"invoices\W+\d+\W+\d+")
    shows("needs no invoice")
    page.keyboard.press("Control+c")
    screenshot(page, "incident-terminal")

    go_to_tab("on_call")
    editor = page.locator(".jp-FileEditor:visible")
    runbook.get_by_role("link", name="worker-1.log").click()
    expect(editor).to_contain_text("started")
    go_to_tab("on_call")
    runbook.get_by_role("link", name="worker.py").click()
    editor.locator(".cm-line", has_text="needs no invoice").click()
    page.keyboard.press("End")
    page.keyboard.type("\nchannel.basic_ack(method.delivery_tag)")

    # The first cell runs again while the edit is unsaved, which must not make the save a conflict.
    go_to_tab("on_call")
    learner.scroll_to("a-12-incident-start").locator(".cm-content").click()
    learner.run()
    go_to_tab("worker.py")
    editor.locator(".cm-line", has_text="needs no invoice").click()
    learner.save()
    screenshot(page, "incident-editor")

    go_to_tab("on_call")
    final = learner.scroll_to("a-12-incident-resolve")
    cause = final.get_by_text('"missing acknowledgement"')
    expect(cause).to_be_hidden()
    final.get_by_text("Hint 1:").click()
    learner.scroll_to("a-12-incident-resolve")
    learner.sees("hint", cause, final.get_by_text("Hint 2:"))
    final.locator(".cm-content").click()
    page.keyboard.press("End")
    page.keyboard.press("ArrowLeft")
    page.keyboard.type('"missing acknowledgement"')
    headline = final.locator(".lab-tag").first
    prompt = final.locator(".jp-InputPrompt")
    for _ in range(3):  # Only a busy machine causes a second request.
        count = int(prompt.inner_text().strip("[]:"))
        page.keyboard.press("ControlOrMeta+Enter")
        expect(prompt).to_have_text(re.compile(rf"\[(?!{count}\])\d+\]"), timeout=VERDICT_TIMEOUT_MS)
        if "Unknown" not in headline.inner_text():
            break
    assert headline.inner_text() == "✓ Resolved", final.inner_text()
    headline.evaluate("tag => tag.scrollIntoView({block: 'center'})")
    learner.sees("resolved", headline)

    files = [path for path in (newcomer.lessons / "incident-files").rglob("*") if path.is_file()]
    stored = "".join([nbformat.writes(notebook.saved()), *(path.read_text() for path in files)])
    assert not re.search(r"://\w+:\w+@", stored)
