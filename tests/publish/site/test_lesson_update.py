"""A learner who returns to the browser edition gets the corrected lesson, with their answers in it."""

import json

import nbformat
import pytest
from playwright.sync_api import expect

from labsupport.browser import lesson_update
from labsupport.documents import conversion
from labsupport.instructor.site import lite
from tests.publish.site.lite_notebook import POLL_INTERVAL_MS, LiteNotebook
from tests.releases.stored import files_of
from tests.support import given

NAME = "00_start_here.ipynb"
ANSWER = 'greeting = "héllo 🙂 \\n"  # My answer'
CONTENTS = "window.jupyterapp.serviceManager.contents"
START_TIMEOUT_MS = 600_000


def sources(cells):
    return {cell["id"]: "".join(cell["source"]) for cell in cells}


def answer(notebook, cell_id="x-00-1"):
    next(cell for cell in notebook.cells if cell.id == cell_id).source = ANSWER


def test_a_notebook_from_the_site_of_release_1_0_is_merged(capsys):
    solved = (files_of("aa70063") / NAME).read_text("utf-8")
    saved = nbformat.reads(conversion.learners_text(solved), 4)
    saved.metadata.labsupport.version = "1.0.0"
    answer(saved)
    published = nbformat.read(given.path(f"lessons/{NAME}"), 4)
    published.cells[0].source += " A correction."
    lesson_update.print_merged(NAME, json.dumps(saved), json.dumps(published))
    merged = json.loads(capsys.readouterr().out)["notebook"]
    assert sources(merged["cells"]) == sources(published.cells) | {"x-00-1": ANSWER}


@pytest.mark.long
@pytest.mark.parametrize(("name", "cell_id"), [(NAME, "x-00-1"), ("tour/3_publish_subscribe.ipynb", "x-T-3")])
def test_a_stored_lesson_is_backed_up_and_updated_when_it_is_opened(site, open_page, name, cell_id):
    published = nbformat.read(site.folder / "lab" / "files" / name, 4)
    saved = nbformat.reads(json.dumps(published), 4)
    saved.cells[0].source += " A mistake."
    saved.metadata.labsupport.update(lite.revision_stamp(saved))
    answer(saved, cell_id)
    page = open_page("lab/lab/index.html")
    page.wait_for_selector(".jp-Launcher")
    model = {"type": "notebook", "format": "json", "content": saved}
    page.evaluate(f"model => {CONTENTS}.save('{name}', model)", model)

    for part in name.split("/"):
        page.locator(".jp-DirListing-item", has_text=part).dblclick()
    # A failing `expect` inspects the whole lesson at each attempt, which would slow the kernel's start.
    has_result = "document.querySelector('.jp-Notification-Toast-success, .jp-Notification-Toast-error')"
    page.wait_for_function(has_result, polling=POLL_INTERVAL_MS, timeout=START_TIMEOUT_MS)
    expect(page.get_by_text("has been updated; kept 1 answer")).to_be_visible()

    def stored(path):
        return page.evaluate(f"path => {CONTENTS}.get(path, {{content: true}})", path)["content"]

    expected = sources(published.cells) | {cell_id: ANSWER}
    assert sources(LiteNotebook(page).cells()) == expected
    assert sources(stored(name)["cells"]) == expected
    assert stored(name)["metadata"]["labsupport"] == published.metadata.labsupport
    [backup] = stored("backups")
    assert sources(stored(backup["path"])["cells"]) == sources(saved.cells)
