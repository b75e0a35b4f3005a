"""The reader sees which clients outlast an experiment, why a callback may have failed, and what a thread prints."""

from playwright.sync_api import expect

from tests.view.in_jupyterlab.playing import LAPTOP
from tests.view.in_jupyterlab.test_busy_cell import begin, expect_finished

SETUP = """import os, sqlite3, threading, time, redis, ipywidgets as widgets
from labsupport import Panel, Redis
from labsupport.view.panels import system_target
system_target.CLIENT_TIMEOUT_S = 0.5
server = Redis().start(external=False)
database = sqlite3.connect(":memory:")
def consumer():
    redis.Redis.from_url(server.url, socket_timeout=None).blpop("jobs")
def query(button):
    print("Result:", database.execute("select 7").fetchone())"""
LIVE = """button = widgets.Button(description="Query")
button.on_click(query)
panel = Panel([consumer, server])
panel.repeat(consumer)
panel.play(button, keep_running=True)"""
WARNING = "these clients had not returned: consumer."


def opened(open_notebook, *later):
    page = open_notebook(SETUP, LIVE, *later).page
    page.set_viewport_size(LAPTOP)
    run(page, 0)
    run(page, 1)
    return page, page.locator(".jp-Cell-outputArea")


def run(page, index):
    page.locator(".jp-Cell").nth(index).locator(".cm-line").last.click()
    page.keyboard.press("Control+Enter")


def test_the_warning_is_on_the_screen_however_the_experiment_ends(open_notebook, screenshot):
    page, outputs = opened(open_notebook, "print('Next')")
    waiting = page.locator(".lab-live").get_by_text("waits")
    expect(waiting).to_be_visible()
    page.get_by_role("button", name="End", exact=True).click()
    expect(outputs.nth(1).get_by_role("alert").filter(has_text=WARNING)).to_be_in_viewport()
    screenshot(page, "ended-by-button")
    run(page, 1)
    expect(waiting).to_be_visible()
    expect(page.get_by_text(WARNING)).to_have_count(0)
    run(page, 1)
    expect(outputs.nth(1)).to_contain_text(WARNING)
    expect(waiting).to_be_visible()
    screenshot(page, "ended-by-rerun")
    expect(outputs.nth(1).get_by_text(WARNING)).to_be_in_viewport()
    run(page, 2)
    expect(outputs.nth(2)).to_contain_text(WARNING)
    expect(outputs.nth(2)).to_contain_text("Next")
    screenshot(page, "ended-by-next-cell")


def test_a_callback_explains_its_thread_and_silences_no_other(open_notebook, screenshot, tmp_path):
    page, outputs = opened(open_notebook)
    button = page.get_by_role("button", name="Query")
    expect(button).to_be_visible()
    gate = tmp_path / "cell"
    cell = begin(page, 2, f"while not os.path.exists({str(gate)!r}): time.sleep(0.05)")
    button.click()
    note = outputs.nth(1).get_by_text("this callback ran in another thread")
    expect(note).to_be_visible()
    expect(outputs.nth(1)).to_contain_text("ProgrammingError")
    note.scroll_into_view_if_needed()
    screenshot(page, "callback-in-thread")
    gate.touch()
    expect_finished(cell)

    gate = tmp_path / "thread"
    late = f"def late():\n    while not os.path.exists({str(gate)!r}): time.sleep(0.05)\n    print('Late')"
    cell = begin(page, 3, f"{late}\nthreading.Thread(target=late).start()")
    expect_finished(cell)
    button.click()
    expect(outputs.nth(1)).to_contain_text("Result: (7,)")
    expect(note).to_have_count(0)
    gate.touch()
    expect(outputs.nth(3)).to_contain_text("Late")
    outputs.nth(3).scroll_into_view_if_needed()
    screenshot(page, "thread-after-click")
