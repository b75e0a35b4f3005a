"""Open a live experiment in JupyterLab, and operate it as a reader does."""

import ast
import contextlib
import os
import pathlib
import tempfile

import nbformat
import pytest
from playwright.sync_api import expect, sync_playwright

from labsupport.lessons import catalogue
from tests.lessons.shown import complaints
from tests.lessons.tour_attempts import NEEDS
from tests.support.machine import chromium_program
from tests.view.in_jupyterlab.computer import Computer, address_of
from tests.view.in_jupyterlab.conftest import CHROMIUM_OPTIONS, LAB_SETTINGS, WAIT_MS, NotebookPage, write_notebook

LAPTOP = {"width": 1366, "height": 768}
# A silent request is not a cell, so it does not end the experiment.
EVALUATE = """async expression => {
    const kernel = window.jupyterapp.shell.currentWidget.sessionContext.session.kernel;
    const reply = await kernel.requestExecute({code: "", silent: true, user_expressions: {expression}}).done;
    return reply.content.user_expressions.expression;
}"""
# A panel arrives in steps, each of which moves controls: its map, its knobs, their labels' widths and its End button.
UNFINISHED_PARTS = """.lab-experiment:not(:has([data-do=end])),
    .lab-experiment .widget-box > :empty:not(.jupyter-widgets),
    .lab-experiment .widget-hslider > .widget-label:not([style*=width])"""
# List the controls that have left the place within the view where an earlier call saw them.
MOVED_CONTROLS = """view => {
    const places = (view.firstPlaces ??= {}), origin = view.getBoundingClientRect();
    return [...view.querySelectorAll("button, [data-do], .slider-container")].flatMap(control => {
        const box = control.getBoundingClientRect();
        if (!box.width) return [];
        const name = control.matches("button") ? control.ariaLabel ?? control.textContent
            : control.dataset.do ?? control.parentElement.querySelector("label").textContent;
        const place = [box.x + box.width / 2 - origin.x, box.y + box.height / 2 - origin.y];
        const first = (places[`${name} in a view of ${origin.width} px`] ??= place);
        return Math.hypot(place[0] - first[0], place[1] - first[1]) > 2 ? [`${name}: from ${first} to ${place}`] : [];
    });
}"""


def cells_of(number, kind=None):
    """Return the sources of a solved notebook's cells by ID. 7 is a stop of the tour, and "07" is a lesson."""
    lesson = catalogue.lesson(number) if isinstance(number, str) else catalogue.TOUR[number - 1]
    cells = nbformat.read(catalogue.solved_notebook(lesson), 4).cells
    return {cell.id: cell.source for cell in cells if kind in (None, cell.cell_type)}


class Player:
    def __init__(self, open_notebook, number, *later, needs=None):
        earlier = (needs or NEEDS[number]).split()
        cells = cells_of(number)
        self.ids = [*earlier, "live", *later]
        self.notebook = open_notebook(*(cells[name] for name in self.ids))
        self.page = self.notebook.page
        self.page.set_viewport_size(LAPTOP)
        self.page.evaluate("() => window.jupyterapp.shell.activateById('filebrowser')")  # It narrows the notebook.
        # JupyterLab remembers the sidebar's share of the window, which is huge after a test with a phone's width.
        self.page.evaluate("() => window.jupyterapp.shell._hsplitPanel.setRelativeSizes([250, 1050, 0])")
        self.page.emulate_media(reduced_motion="reduce")  # Without a GPU, motion takes a whole core.
        self.view = self.page.locator(".widget-vbox:has(.lab-live .lab-panel), .lab-live:has(.lab-sliders)")
        self.run(*earlier)
        self.page.locator(".jp-Cell").nth(self.ids.index("live")).locator(".cm-line").last.click()
        self.page.keyboard.press("Shift+Enter")
        self.view.wait_for()
        expect(self.page.locator(UNFINISHED_PARTS)).to_have_count(0)

    def run(self, *names):
        for name in names:
            script = """index => {
                window.jupyterapp.shell.currentWidget.content.activeCellIndex = index;
                return window.jupyterapp.commands.execute("notebook:run-cell");
            }"""
            assert self.page.evaluate(script, self.ids.index(name)), self.notebook.outputs()[self.ids.index(name)]

    def center(self):
        self.view.evaluate("view => view.scrollIntoView({block: 'center'})")

    def real(self, expression):
        """Return the value of an expression in the kernel."""
        result = self.page.evaluate(EVALUATE, expression)
        assert result["status"] == "ok", result
        return ast.literal_eval(result["data"]["text/plain"])

    def box(self, name):
        return self.view.get_by_role("group", name=name, exact=True)

    def button(self, name):
        return self.view.get_by_role("button", name=name, exact=True)

    def do(self, action, name):
        self.button(f"{action} {name}").click()
        state = {"Kill": "stopped", "Pause": "paused"}.get(action, "running")
        expect(self.box(name)).to_have_attribute("data-state", state)

    def turn(self, knob, value):
        self.view.locator(".widget-slider", has_text=knob).locator(".widget-readout").click()
        self.page.keyboard.press("ControlOrMeta+a")
        self.page.keyboard.type(f"{value}\n")

    def reading(self, name):
        return self.view.locator(f'svg text:text-is("{name}") + text')

    def expect_met(self, count):
        expect(self.view.locator(".lab-met")).to_have_count(count)
        self.expect_controls_in_place()

    def expect_controls_in_place(self):
        if not self.view.evaluate("view => 'firstPlaces' in view"):  # A cell that runs again shows a new view.
            expect(self.page.locator(UNFINISHED_PARTS)).to_have_count(0)
        moved = self.view.evaluate(MOVED_CONTROLS)
        assert moved == [], moved


@pytest.fixture(name="play")
def play_fixture(open_notebook, screenshot):
    """Return a function that starts a notebook's experiment. Its view must end up on one screen, without errors."""
    started = []

    def start(number, *later, needs=None):
        player = Player(open_notebook, number, *later, needs=needs)
        if os.environ.get("LAB_SCREENSHOTS"):
            player.page.wait_for_timeout(2000)
            screenshot(player.page, f"challenge-{number}-arrival")
        player.expect_met(0)
        started.append((number, player))
        return player

    yield start
    for number, player in started:
        player.center()
        screenshot(player.page, f"challenge-{number}")
        expect(player.view).to_be_in_viewport(ratio=0.99)
        expect(player.view.get_by_role("alert")).to_be_empty()
        for track in player.view.locator(".slider-container").all():
            assert track.bounding_box()["width"] >= 100
        assert complaints(player.notebook.outputs()) == []
        if os.environ.get("LAB_SCREENSHOTS"):
            for theme in ("Dark", "Light"):
                command = "theme => window.jupyterapp.commands.execute('apputils:change-theme', {theme})"
                player.page.evaluate(command, f"JupyterLab {theme}")
                expect(player.page.locator("body")).to_have_attribute("data-jp-theme-name", f"JupyterLab {theme}")
                expect(player.page.locator("#jupyterlab-splash")).to_have_count(0)
                player.center()
                screenshot(player.page, f"challenge-{number}-{theme}")


@contextlib.contextmanager
def open_shop():
    """Yield a `Player` of the shop in a JupyterLab of its own, for scripts that have no fixtures."""
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        computer = Computer(pathlib.Path(folder), LAB_SETTINGS)
        file = computer.course / "lessons" / "shop.ipynb"
        browser = playwright.chromium.launch(executable_path=chromium_program(), args=CHROMIUM_OPTIONS)
        expect.set_options(timeout=WAIT_MS)
        with computer.serve("labsupport", "lab") as address:

            def open_notebook(*cells):
                write_notebook(file, cells)
                notebook = NotebookPage(browser.new_page(), file)
                notebook.page.goto(address_of(file.name, address))
                notebook.ready()
                return notebook

            yield Player(open_notebook, 7)
