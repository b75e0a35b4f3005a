"""A learner runs a check in a fresh kernel, and stops a waiting cell, with clicks on JupyterLab's toolbar."""

import pytest
from playwright.sync_api import expect


def run_cell(page, text):
    cell = page.locator(".jp-CodeCell", has_text=text).first
    cell.locator(".jp-InputPrompt").click()
    page.locator('.jp-Toolbar [data-command="notebook:run-cell-and-select-next"]').click()
    return cell


@pytest.mark.long
def test_a_check_in_a_fresh_kernel_names_the_setup_cell(open_notebook, screenshot):
    page = open_notebook(name="04_nats").page
    page.set_viewport_size({"width": 1280, "height": 720})
    advice = run_cell(page, 'check("04.3"').get_by_text("go to the first code cell under “Sitting 3 of 3”")
    expect(advice).to_be_visible()
    advice.scroll_into_view_if_needed()
    screenshot(page, "fresh-kernel")


@pytest.mark.long
def test_the_stop_button_ends_a_waiting_await_each_time(open_notebook, screenshot):
    wait = "import asyncio\nprint('waiting', flush=True)\nawait asyncio.Event().wait()"
    page = open_notebook(wait, "async def main(): pass\nasyncio.run(main())").page
    for number in (1, 2):
        cell = run_cell(page, "Event()")
        expect(cell.locator(".jp-OutputArea")).to_have_text("waiting")
        page.locator('.jp-Toolbar [data-command="notebook:interrupt-kernel"]').click()
        expect(cell.locator(".jp-OutputArea")).to_contain_text("CancelledError")
        expect(cell.locator(".jp-InputPrompt")).to_have_text(f"[{number}]:")
    expect(run_cell(page, "def main")).to_contain_text("with `await main()`")
    screenshot(page, "stopped-await")


@pytest.mark.long
def test_the_readers_line_the_exception_and_the_advice_fit_on_one_screen(open_notebook, screenshot):
    start = "import redis\nfrom labsupport import Redis\nserver = Redis().start()\nstore = redis.from_url(server.url)"
    page = open_notebook(start, "server.nodes[0].kill()", "store.ping()").page
    page.set_viewport_size({"width": 1280, "height": 720})
    for text in ("import redis", "kill()", "store.ping()"):
        cell = run_cell(page, text)
    outputs = cell.locator(".jp-OutputArea-output")
    expect(outputs.last).to_contain_text("run `server.nodes[0].restart()`")
    expect(outputs.first).to_contain_text("----> 1 store.ping()")
    expect(outputs.first).to_contain_text("ConnectionError: Error")
    cell.scroll_into_view_if_needed()
    screenshot(page, "killed-redis")
    expect(cell).to_be_in_viewport(ratio=0.99)
