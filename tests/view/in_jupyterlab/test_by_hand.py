"""Test stepping a cluster forward and backward with `ByHand` in JupyterLab, by mouse and by keyboard."""

from __future__ import annotations

import pathlib

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from tests.lessons.edited_solution import full_source

RAFTS = pathlib.Path(__file__).resolve().parents[2] / "sim" / "rafts"

PAIR = """
from labsupport import ByHand, Node, message

@message
class Ping:
    number: int

@message
class Pong:
    number: int

class Ponger(Node):
    def on_ping(self, message, sender, ctx):
        ctx.reply(message, Pong(message.number))

class Pinger(Node):
    def on_start(self, ctx):
        self.counted = 0
        ctx.send("ponger", Ping(1))
        ctx.set_timer("again", 0.2)

    def on_timer(self, name, ctx):
        ctx.send("ponger", Ping(1))

    def on_pong(self, message, sender, ctx):
        self.counted += 1

hand = ByHand({"pinger": Pinger, "ponger": Ponger})
hand
"""
RAFT = f"""
import sys
sys.path.insert(0, {str(RAFTS)!r})
import right
raft = ByHand(right.Raft, nodes=3, clients={{"c1": right.Client}})
raft
"""


@pytest.mark.long
def test_the_viewer_survives_a_reload_and_its_debug_call_prompts_in_the_notebook(open_notebook):
    wrong = full_source(RAFTS.parents[1] / "exercises" / "00.2" / "wrong" / "counts_every_pong.py")
    notebook = open_notebook(wrong, 'from labsupport import check\ncheck("00.2", Pinger)')
    assert notebook.run_all()
    page = notebook.page
    notebook.saved()
    page.reload()
    notebook.ready()
    page.locator(".lab-result").get_by_text("Step through the run").click()
    page.get_by_role("button", name="Debug this step").click()
    call = page.locator(".lab-run .debug pre").inner_text()
    page.evaluate("call => jupyterapp.shell.currentWidget.model.cells.get(1).sharedModel.setSource(call)", call)
    page.evaluate("() => { void jupyterapp.commands.execute('notebook:run-all-cells'); }")
    for command in ("p ctx.me.upper()", "q"):
        expect(page.locator(".jp-Stdin-input")).to_have_count(1)
        page.locator(".jp-Stdin-input").fill(command)
        page.locator(".jp-Stdin-input").press("Enter")
        expect(page.locator(".jp-Notebook")).to_contain_text("'PINGER'")
    assert [output for output in notebook.saved().cells[1].outputs if output.output_type == "error"] == []


@pytest.mark.long
def test_messages_can_be_delivered_dropped_and_rewound_by_mouse_and_keyboard(open_notebook, screenshot):
    notebook = open_notebook(PAIR, RAFT)
    assert notebook.run_all()
    page = notebook.page
    pair = page.locator(".jp-CodeCell").first
    status = pair.get_by_role("status")

    pair.get_by_role("button", name="Message ping(number=1) from pinger to ponger").focus()
    page.keyboard.press("Enter")
    expect(page.locator(":focus")).to_have_text("Deliver")
    page.keyboard.press("Enter")
    expect(status).to_contain_text("Step 1 of 1: ponger sends pong(number=1) to pinger")
    # The focus stays in the view, right after the messages.
    page.keyboard.press("Shift+Tab")
    expect(page.locator(":focus")).to_have_attribute("aria-label", "Message pong(number=1) from ponger to pinger")
    page.keyboard.press("Enter")
    pair.get_by_role("button", name="Deliver", exact=True).click()
    expect(status).to_contain_text("Step 2 of 2: pinger receives pong(number=1)")
    expect(pair.locator("tr", has_text="counted").locator("mark")).to_have_text("1")
    pair.get_by_role("button", name="Node pinger").click()
    pair.get_by_role("button", name="Timer 'again' of pinger fires").click()
    pair.get_by_role("button", name="Message ping(number=1)").click()
    drop = pair.get_by_role("button", name="Drop")
    expect(drop).to_be_visible()
    screenshot(page, "by_hand_a_selected_ping")
    violations = Axe().run(page, context=".lab-live").response["violations"]
    assert [one["id"] for one in violations if one["impact"] in ("serious", "critical")] == []
    drop.click()
    expect(status).to_contain_text("never receives ping(number=1)")

    pair.get_by_role("button", name="Back").focus()
    for place in (3, 2, 1):
        page.keyboard.press("Enter")
        expect(status).to_contain_text(f"Step {place} of 4")
    pair.get_by_role("slider").focus()
    page.keyboard.press("ArrowRight")
    expect(status).to_contain_text("Step 2 of 4")

    raft = page.locator(".jp-CodeCell").nth(1)
    raft.get_by_role("button", name="Node n1").click()
    raft.get_by_role("button", name="Timer 'election' of n1 fires").click()
    expect(raft.get_by_role("status")).to_contain_text("Step 1 of 1")
    raft.get_by_role("button", name="Play").click()
    expect(raft.get_by_role("button", name="Node n1, leader")).to_be_visible()
    raft.get_by_role("button", name="Pause").click()
    expect(raft.get_by_role("button", name="Play")).to_be_visible()
    raft.locator(".lab-stepper").scroll_into_view_if_needed()
    screenshot(page, "by_hand_raft")
    page.set_viewport_size({"width": 420, "height": 1000})
    raft.locator(".lab-network").scroll_into_view_if_needed()
    screenshot(page, "by_hand_raft_narrow")
