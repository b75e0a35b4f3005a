"""The menu's HTML export is readable with its default, "Sanitize HTML output", and runs no script from a cell."""

from __future__ import annotations

import re

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook
from playwright.sync_api import expect

from tests.environment.test_sanitized_export import notebook_with_scripts
from tests.view.in_jupyterlab.test_export import SETUP, VIEWS

PROSE = """# My notes

| Fault | Seen |
|---|---|
| Lost reply | `<timeout>` |

<details><summary>Why?</summary><p>Nothing arrives.</p></details>

![A figure](images/nats.svg) [A link](#My-notes)"""
CHECK = """
from labsupport import check

def call(stub, request):
    return stub.SayHello(request, timeout=1).message

check("T.2", call)
"""


def export_through_menu(notebook, file, is_sanitized=True):
    page = notebook.page
    page.locator(".lm-MenuBar-itemLabel", has_text="File").click()
    page.locator(".lm-Menu-itemLabel", has_text="Save and Export").click()
    page.locator(".lm-Menu-itemLabel", has_text=re.compile("^HTML$")).click()
    box = page.get_by_label("Sanitize HTML output")
    expect(box).to_be_checked()
    box.set_checked(is_sanitized)
    with page.expect_download() as download:
        page.locator(".jp-Dialog .jp-mod-accept").click()
    download.value.save_as(file)
    return file


def open_offline(context, file):
    context.route(re.compile("^https?:"), lambda route: route.abort())
    page = context.new_page()
    page.goto(file.as_uri())
    return page


def test_the_default_export_shows_prose_pictures_verdicts_and_the_last_state_of_each_view(
    open_notebook, lab, new_context, tmp_path, screenshot
):
    cells = [new_markdown_cell(PROSE), *map(new_code_cell, [SETUP, CHECK, "simulate(1)", *VIEWS])]
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python 3"}}
    nbformat.write(new_notebook(cells=cells, metadata=kernel), lab["course"] / "lessons" / "readable.ipynb")
    notebook = open_notebook(name="readable")
    assert notebook.run_all()
    notebook.page.get_by_label("no", exact=True).check()
    notebook.page.locator(".lab-live").get_by_role("button", name="Next", exact=True).click()
    expect(notebook.page.get_by_text("Step 1 of 1")).to_be_visible()
    notebook.page.get_by_role("button", name="Greet").click()
    expect(notebook.page.locator(".jp-OutputArea").get_by_text("Hello <reader>")).to_be_visible()
    notebook.saved()
    with new_context() as context:
        page = open_offline(context, export_through_menu(notebook, tmp_path / "readable.html"))
        screenshot(page, "sanitized_export", full_page=True)
        expect(page.get_by_role("cell", name="<timeout>")).to_be_visible()
        expect(page.get_by_role("link", name="A link")).to_have_attribute("href", "#My-notes")
        assert page.get_by_alt_text("A figure").evaluate("image => image.naturalWidth") > 0
        expect(page.get_by_text("Nothing arrives.")).to_be_hidden()
        page.get_by_text("Why?", exact=True).click()
        expect(page.get_by_text("Nothing arrives.")).to_be_visible()
        expect(page.locator(".highlight .kn").first).to_have_text("import")
        expect(page.locator(".lab-result").first).to_contain_text("FAIL")
        expect(page.locator("figure.lab-st svg text:visible").first).to_be_visible()
        expect(page.locator(".lab-run").first).to_contain_text('"Sanitize HTML output" unticked')
        expect(page.locator(".lab-run pre").first).to_have_css("font-family", re.compile("monospace"))
        outputs = [output.inner_text() for output in page.locator(".jp-OutputArea").all()]
        for shown, text in zip(outputs[-len(VIEWS) :], VIEWS.values(), strict=True):
            assert text in shown
        everything = "".join(outputs)
        assert all(text in everything for text in ("○ yes", "◉ no", "Step 1 of 1", "Hello <reader>"))
        assert not re.search(r"</?(script|style|svg|div|p)\b|addEventListener|no longer live|not trusted", everything)
        expect(page.locator("body :is(script, button, input)")).to_have_count(0)


def test_the_cells_scripts_run_only_if_the_box_is_unticked(open_notebook, lab, new_context, tmp_path):
    source = notebook_with_scripts()
    nbformat.write(source, lab["course"] / "lessons" / "scripts.ipynb")
    notebook = open_notebook(name="scripts")
    ran = {}
    for is_sanitized in (True, False):
        with new_context() as context:
            page = open_offline(context, export_through_menu(notebook, tmp_path / "scripts.html", is_sanitized))
            for link in page.get_by_text("Click", exact=True).all() if is_sanitized else ():
                link.dispatch_event("click")
            ran[is_sanitized] = page.evaluate("window.ran")
    assert ran == {True: None, False: 1}


LATE_CHANGE = """
import ipywidgets
from labsupport import Panel, Redis

knob = ipywidgets.Checkbox(description="Meet it")
panel = Panel([Redis.shared().start()], readings=[lambda: {"met": int(knob.value)}])
panel.challenge("Tick the box", lambda seen: seen["met"])
panel.play(knob, keep_running=True)
"""


@pytest.mark.parametrize("is_sanitized", [True, False])
def test_an_export_shows_a_live_panel_as_it_is_on_the_screen(open_notebook, new_context, tmp_path, is_sanitized):
    notebook = open_notebook(LATE_CHANGE)
    assert notebook.run_all()
    challenge = notebook.page.locator(".lab-challenge")
    expect(challenge).to_be_visible()
    notebook.saved()
    notebook.page.get_by_label("Meet it").check()
    expect(challenge).to_contain_text("✓")
    expect(notebook.page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0)
    file = export_through_menu(notebook, tmp_path / "late.html", is_sanitized)
    with new_context() as context:
        expect(open_offline(context, file).locator(".lab-challenge")).to_contain_text("✓")
