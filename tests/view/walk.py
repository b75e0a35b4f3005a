"""Work through the start of lesson 00 with a learner's keys and clicks, and assert what is inside the window.

Jupyter's API is only read: to find a cell by its ID, and to wait. If LAB_SCREENSHOTS names a folder, each step leaves a
picture of the whole window there.
"""

from __future__ import annotations

import itertools
import os
import pathlib

from playwright.sync_api import Locator, Page, expect

WINDOW = {"width": 1280, "height": 720}
PANEL = "window.jupyterapp?.shell?.currentWidget"
POLL_INTERVAL_MS = 50
RIGHT = """class Echoer(Node):
    def on_echo(self, message, sender, ctx):
        ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))"""
WRONG = RIGHT.replace(", message.trace_id", "")
AT_REST = """async target => {
    for (let frames = 0, last; frames < 6; frames++) {
        await new Promise(requestAnimationFrame);
        const { top } = target.getBoundingClientRect();
        if (top !== last) [frames, last] = [0, top];
    }
}"""


class Learner:
    """A learner at the notebook that `page` shows. `name` starts the names of the screenshots."""

    def __init__(self, page: Page, name: str) -> None:
        self.page = page
        self.name = name
        self.steps = itertools.count(1)
        page.on("dialog", lambda dialog: dialog.accept())

    def work_and_save(self) -> None:
        self.wait_for_kernel()
        self.page.get_by_role("heading", level=1, name="Nodes, messages and failures").click()
        self.run_down_to("x-00-1")
        card = self.answer(WRONG)
        expect(card.locator(".lab-run")).to_be_attached()
        lines = ["FAIL 00.1", "requirement:", "diagnosis:"]
        self.sees("fail", card, *map(card.locator("section").get_by_text, lines))

        card.get_by_text("Hint 1 of").click()
        self.sees("hint", card.get_by_text("FAIL 00.1"), card.locator("details[open]"))
        self.step_through(card)
        card.get_by_role("link", name="Nodes and messages").click()
        self.sees("passage", self.page.get_by_role("heading", name="Nodes and messages"))

        card = self.answer(RIGHT)
        self.sees("pass", card, *map(card.get_by_text, ["PASS 00.1", "exercises done. Next: "]))
        self.predict()

    def step_through(self, card: Locator) -> None:
        card.get_by_text("Step through the run").click()
        self.sees("run", card.locator(".frame"), card.locator(".lab-st-current"), card.locator(".ran").last)
        expect(card.locator(".row.current")).to_contain_text("✗")
        expect(self.cell("check-00-1").get_by_role("slider")).to_have_count(1)
        card.get_by_role("button", name="First").click()
        for key in ("ArrowRight", "ArrowRight", "ArrowLeft"):
            self.page.keyboard.press(key)
        self.sees("step", card.get_by_text("Step 2 of"), card.get_by_text("None of your code ran"))
        assert self.active_id() == "check-00-1"
        self.save()

    def predict(self) -> None:
        self.run_down_to("predict-kill")
        self.run()
        options = self.cell("predict-kill").get_by_role("radio")
        expect(options.first).to_be_attached()
        self.sees("question", self.scroll_to("predict-kill").locator("fieldset"))
        options.first.click()
        self.page.keyboard.press("ArrowDown")
        expect(options.nth(1)).to_have_attribute("checked", "")  # The kernel has stored the guess.
        self.sees("predict", options.nth(1))
        self.run()
        expect(options.nth(1)).to_be_checked()
        expect(self.cell(self.active_id())).to_be_in_viewport()
        self.save()

    def find_earlier_work(self) -> None:
        self.wait(f"{PANEL}?.context?.isReady && !document.querySelector('#jupyterlab-splash')")
        self.sees("old-prediction", self.scroll_to("predict-kill").get_by_text("no longer live"))
        self.sees("old-pass", self.scroll_to("check-00-1").get_by_text("PASS 00.1"))

    def answer(self, source: str, exercise: str = "00-1") -> Locator:
        """Replace the answer to an exercise, run the cells down to its check, and return the result."""
        self.scroll_to(f"x-{exercise}").locator(".cm-content").click()
        self.page.keyboard.press("ControlOrMeta+a")
        self.page.keyboard.insert_text(source)
        self.run_down_to(f"check-{exercise}")
        self.run()
        return self.cell(f"check-{exercise}").locator(".lab-result")

    def run(self) -> None:
        """Press Shift+Enter, and wait until the cell has finished and the next one has the focus."""
        index = self.page.evaluate(f"{PANEL}.content.activeCellIndex")
        self.page.keyboard.press("Shift+Enter")
        self.wait(f"{PANEL}.content.widgets[{index + 1}].node.contains(document.activeElement)")
        self.wait(f"{PANEL}.model.cells.get({index}).executionCount !== null")
        self.wait(f"{PANEL}.model.cells.get({index}).executionState !== 'running'")

    def run_down_to(self, cell_id: str) -> None:
        while self.active_id() != cell_id:
            self.run()

    def save(self) -> None:
        self.page.evaluate(
            f"window.saving = []; void {PANEL}.context.saveState.connect((_, state) => window.saving.push(state))"
        )
        self.page.keyboard.press("ControlOrMeta+s")
        # An automatic save of an earlier state may still be in flight.
        self.wait("window.saving.includes('started') && window.saving.at(-1) === 'completed'")

    def scroll_to(self, cell_id: str) -> Locator:
        """Turn the mouse wheel until the cell is in the middle of the window."""
        cell = self.cell(cell_id)
        middle = WINDOW["height"] / 2
        self.page.mouse.move(WINDOW["width"] - 40, middle)
        for _ in range(30):
            box = cell.bounding_box()
            distance = box["y"] + box["height"] / 2 - middle
            if abs(distance) < 50:
                break
            self.page.mouse.wheel(0, distance)
            cell.evaluate(AT_REST)
        return cell

    def sees(self, step: str, *parts: Locator) -> None:
        """Assert that each part is wholly inside the window once the page has come to rest."""
        try:
            expect(parts[0]).to_be_in_viewport()
            parts[0].evaluate(AT_REST)
            for part in parts:
                expect(part).to_be_in_viewport(ratio=0.99)
        finally:
            if folder := os.environ.get("LAB_SCREENSHOTS"):
                self.page.screenshot(path=pathlib.Path(folder, f"{self.name}-{next(self.steps):02}-{step}.png"))

    def cell(self, cell_id: str) -> Locator:
        index = self.page.evaluate(f"[...{PANEL}.model.cells].map(cell => cell.id)").index(cell_id)
        return self.page.locator(f'.jp-NotebookPanel:visible .jp-Cell[data-windowed-list-index="{index}"]')

    def active_id(self) -> str:
        return self.page.evaluate(f"{PANEL}.content.activeCell.model.id")

    def wait_for_kernel(self) -> None:
        self.wait(f"{PANEL}?.sessionContext?.session?.kernel?.status === 'idle'")
        expect(self.page.locator("#jupyterlab-splash")).to_have_count(0)

    def wait(self, condition: str) -> None:
        self.page.wait_for_function(f"() => {condition}", polling=POLL_INTERVAL_MS)
