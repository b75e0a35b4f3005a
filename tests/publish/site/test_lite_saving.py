"""Text that a learner saved in the browser edition can be recovered, and a learner with one tab is never asked."""

import json

import nbformat
import pytest
from playwright.sync_api import expect

from labsupport.instructor.site.lite import KERNELSPEC
from tests.publish.site.lite_notebook import NOTEBOOK, POLL_INTERVAL_MS, LiteNotebook, text_of, verdict_in
from tests.publish.site.test_lite import START_TIMEOUT_MS, solution

NAME = "00_start_here.ipynb"
LESSON = f"lab/lab/index.html?path={NAME}"
CONTENTS = "window.jupyterapp.serviceManager.contents"
MAX_VERSIONS = 40
SAVE_TIMEOUT_MS = 60_000  # JupyterLab's own timer would save only after two minutes.


def opened(page):
    """Return a page's notebook once its cells have loaded. Saving needs no kernel."""
    page.context.set_default_timeout(START_TIMEOUT_MS)
    return LiteNotebook(page, needs_kernel=False)


def type_into(notebook, cell_id, text):
    notebook.show(cell_id)
    notebook.page.locator(".jp-mod-active .cm-content").click()
    notebook.page.keyboard.press("Control+End")
    notebook.page.keyboard.type(text)


def stored_text(page, name=NAME):
    return json.dumps(page.evaluate(f"name => {CONTENTS}.get(name, {{content: true}})", name)["content"])


def wait_until_saved(page, text):
    page.wait_for_function(f"!{NOTEBOOK}.model.dirty", polling=POLL_INTERVAL_MS, timeout=SAVE_TIMEOUT_MS)
    assert text in stored_text(page)


def earlier_versions(page):
    """Open the list of the notebook's versions from the File menu, and return its entries."""
    page.get_by_role("menuitem", name="File", exact=True).click()
    page.get_by_role("menuitem", name="Open an Earlier Version").click()
    expect(page.locator(".jp-Dialog select")).to_be_visible()
    return page.locator(".jp-Dialog option")


def recover(page, words):
    """Open the version whose entry in the list quotes `words`, and return its text."""
    entry = earlier_versions(page).filter(has_text=words).first
    page.locator(".jp-Dialog select").select_option(label=entry.text_content(timeout=5000))
    page.get_by_role("button", name="Open", exact=True).click()
    page.wait_for_function(f"{NOTEBOOK}.context.path.startsWith('backups:')", polling=POLL_INTERVAL_MS)
    version = opened(page)
    text = json.dumps(version.cells())
    version.command("application:close")
    return text


def two_tabs(site, open_page):
    older = opened(open_page(LESSON))
    page = older.page.context.new_page()
    page.goto(site.url + LESSON)
    return older, opened(page)


@pytest.mark.long
def test_an_older_tab_that_runs_cells_takes_over_the_answer_of_another(site, open_page):
    older, newer = two_tabs(site, open_page)
    type_into(newer, "x-00-2", "\n# newer answer")
    wait_until_saved(newer.page, "newer answer")
    newer.page.close()

    older.wait_until_ready()
    older.show("x-00-1")
    older.page.locator(".jp-mod-active .cm-content").click()
    older.page.keyboard.press("Shift+Enter")
    expect(older.page.get_by_text("was reloaded from disk")).to_be_visible()
    type_into(older, "x-00-1", "\n# older answer")
    wait_until_saved(older.page, "older answer")
    assert "newer answer" in stored_text(older.page)


@pytest.mark.long
def test_both_texts_are_recovered_after_two_tabs_have_edited_a_lesson(site, open_page):
    older, newer = two_tabs(site, open_page)
    page = older.page
    older.show("x-00-1")
    page.locator(".jp-mod-active .cm-content").click()
    page.keyboard.press("Control+End")
    type_into(newer, "x-00-2", "\n# newer answer")
    wait_until_saved(newer.page, "newer answer")
    newer.page.close()
    page.keyboard.type("\n# older answer")
    expect(page.get_by_text("your latest edits are not saved to it. Both texts are kept.")).to_be_visible()

    page.keyboard.press("Control+s")
    expect(page.get_by_role("button", name="Cancel")).to_be_focused()
    page.keyboard.press("Shift+Enter")
    expect(page.locator(".jp-Dialog")).to_have_count(0)
    assert "newer answer" in stored_text(page)

    page.get_by_role("button", name="Choose a version").click()
    page.get_by_role("button", name="Overwrite").click()
    expect(page.locator(".jp-Dialog")).to_have_count(0)
    wait_until_saved(page, "older answer")
    page.reload()
    assert "older answer" in json.dumps(opened(page).cells())
    assert "newer answer" in recover(page, "newer answer")


@pytest.mark.long
def test_an_answer_is_recovered_after_an_upload_a_deletion_and_a_rename(site, open_page):
    notebook = opened(open_page(LESSON))
    page = notebook.page
    type_into(notebook, "x-00-1", "\n# before the upload")
    notebook.command("application:close")  # This saves the edit, and asks nothing.
    expect(page.locator(".jp-NotebookPanel")).to_have_count(0)
    assert "before the upload" in stored_text(page)
    with page.expect_file_chooser() as chooser:
        page.get_by_title("Upload Files").first.click()
    chooser.value.set_files(site.folder / "lab" / "files" / NAME)
    expect(page.get_by_role("button", name="Cancel")).to_be_focused()
    page.get_by_role("button", name="Overwrite").click()
    expect(page.locator(".jp-Dialog")).to_have_count(0)
    page.locator(".jp-DirListing-item", has_text=NAME).dblclick()
    notebook = opened(page)
    assert "before the upload" not in stored_text(page)

    type_into(notebook, "x-00-2", "\n# before the deletion")
    wait_until_saved(page, "before the deletion")
    notebook.command("application:close")
    expect(page.locator(".jp-NotebookPanel")).to_have_count(0)
    page.evaluate(f"{CONTENTS}.delete('{NAME}')")
    page.evaluate(f"{CONTENTS}.rename('{NAME}', 'mine.ipynb')")
    # A folder of the same name has nothing to do with the notebook's versions.
    folder = page.evaluate(f"{CONTENTS}.newUntitled({{type: 'directory'}})")["path"]
    page.evaluate(f"{CONTENTS}.rename('{folder}', 'mine')")
    page.evaluate(f"{CONTENTS}.rename('mine', 'data')")
    page.locator(".jp-DirListing-item", has_text="mine.ipynb").dblclick()
    opened(page)
    assert "before the upload" in recover(page, "before the upload")
    assert "before the deletion" in recover(page, "before the deletion")


@pytest.mark.long
def test_many_saves_fill_no_storage_and_push_out_no_answer_that_was_erased_bit_by_bit(open_page):
    page = open_page("lab/lab/index.html")
    page.wait_for_selector(".jp-Launcher")
    answer = "total = sum(replies)  # my first idea"
    typed = "".join(f"value_{number} = {number}\n" for number in range(30))
    erased = [answer[:end] for end in range(len(answer), 0, -2)]
    sources = ["", *erased, *(typed[:end] for end in range(0, 350, 5))]
    cells = [nbformat.v4.new_markdown_cell(source, id="notes") for source in sources]
    script = f"""async (notebooks) => {{
        for (const content of notebooks) await {CONTENTS}.save("notes.ipynb", {{ format: "json", content }});
    }}"""
    page.evaluate(
        script, [nbformat.v4.new_notebook(cells=[cell], metadata={"kernelspec": KERNELSPEC}) for cell in cells]
    )
    page.locator(".jp-DirListing-item", has_text="notes.ipynb").dblclick()
    opened(page)
    assert answer in recover(page, "total = sum(replies)  # my first idea")
    expect(earlier_versions(page)).to_have_count(MAX_VERSIONS)


@pytest.mark.long
def test_a_learner_with_one_tab_returns_to_a_working_exercise_and_is_never_asked(site, open_page):
    notebook = LiteNotebook(opened(open_page(LESSON)).page)
    page = notebook.page
    questions = []
    page.context.on("dialog", lambda dialog: (questions.append(dialog.type), dialog.accept()))

    def run_exercise_and_check(notebook):
        notebook.show("x-00-1")
        notebook.page.locator(".jp-mod-active .cm-content").click()
        notebook.page.keyboard.press("Shift+Enter")
        assert verdict_in(notebook.run("check-00-1"))["outcome"] == "pass"
        assert notebook.errors() == []
        notebook.page.wait_for_function(f"!{NOTEBOOK}.model.dirty", polling=POLL_INTERVAL_MS, timeout=SAVE_TIMEOUT_MS)
        assert notebook.page.locator(".jp-Dialog, .jp-Notification-Toast-warning").count() == 0

    question = next(cell for cell in notebook.cells() if "\npredict(" in "".join(cell["source"]))
    notebook.run(question["id"])  # Its widget is replaced at each return, which is no edit.
    notebook.write("x-00-1", solution("00.1"))
    run_exercise_and_check(notebook)
    page.reload()
    run_exercise_and_check(LiteNotebook(page))

    next_day = page.context.new_page()
    page.close()
    next_day.goto(site.url + LESSON)
    notebook = LiteNotebook(next_day)
    assert not next_day.evaluate(f"{NOTEBOOK}.model.dirty")
    assert verdict_in(notebook.run("check-00-1"))["outcome"] == "pass"
    assert questions == []


@pytest.mark.long
def test_a_text_file_is_recovered_after_another_tab_has_overwritten_it(site, open_page):
    older = opened(open_page("lab/lab/index.html?path=examples/kv_links.py")).page
    warnings = []
    newer = older.context.new_page()
    newer.on("console", lambda message: "duplicated" in message.text and warnings.append(message.text))
    newer.goto(site.url + "lab/lab/index.html?path=examples/kv_links.py")
    for page, text in [(opened(newer).page, "# newer answer"), (older, "# older answer")]:
        page.locator(".jp-FileEditor .cm-content").click()
        page.keyboard.press("Control+End")
        page.keyboard.type(text)
        page.keyboard.press("Control+s")
        if page is older:
            expect(page.get_by_role("button", name="Cancel")).to_be_focused()
            page.get_by_role("button", name="Overwrite").click()
        page.wait_for_function(f"!{NOTEBOOK}.context.model.dirty", polling=POLL_INTERVAL_MS)
    newer.close()
    assert "older answer" in stored_text(older, "examples/kv_links.py")
    assert "newer answer" in recover(older, "newer answer")
    assert warnings == []


@pytest.mark.long
def test_after_a_restart_the_exercise_says_what_to_run(open_page):
    notebook = LiteNotebook(opened(open_page(LESSON)).page)
    page = notebook.page
    assert notebook.run("x-00-1") == []
    notebook.show("x-00-1")
    page.locator(".jp-mod-active .cm-content").click()
    page.keyboard.press("Escape")
    expect(page.locator(".jp-Notebook.jp-mod-commandMode")).to_be_visible()
    page.keyboard.type("00")
    expect(page.get_by_role("button", name="Cancel")).to_be_focused()
    page.get_by_role("button", name="Confirm Kernel Restart").click()
    page.wait_for_function(f"{NOTEBOOK}.sessionContext.session?.kernel?.status !== 'idle'")
    notebook.wait_until_ready()
    for cell in ("x-00-1", "check-00-1"):
        assert "What to do: go to" in text_of(notebook.run(cell))
    notebook.write("x-00-1", "misspelled")
    assert [output["output_type"] for output in notebook.run("x-00-1")] == ["error"]
