"""Test the views of clusters and verdicts in JupyterLab, with real server processes."""

from __future__ import annotations

import pathlib
import re

import pytest
from playwright.sync_api import expect

from tests.lessons.edited_solution import full_source

ROOT = pathlib.Path(__file__).resolve().parents[3]
WRONG = ROOT / "tests" / "exercises" / "00.2" / "wrong" / "counts_every_pong.py"

ETCD = """
from labsupport import Etcd, Panel
etcd = Etcd(nodes=3).start()
etcd.leader()
Panel(etcd)
"""
AWAIT = """
import asyncio
before = etcd.leader().name
while (now := etcd.leader(timeout_s=60).name) == before:
    await asyncio.sleep(0.1)
print(f"led by {now}, no longer by {before}")
"""
HISTORY = """
from labsupport import HistoryPicture
from labsupport.checkers.linearizability import linearizable
from labsupport.node.history import History, Operation
history = History([
    Operation("a", "write", "x", 1, called=0, returned=1), Operation("a", "write", "x", 2, called=2, returned=4),
    Operation("b", "read", "x", result=2, called=3, returned=5),
    Operation("b", "read", "x", result=1, called=6, returned=7),
])
HistoryPicture(history, linearizable(history))
"""


LINKS = """
from labsupport import Etcd, Panel
etcd = Etcd(nodes=3, partitions=True).start()
Panel(etcd)
"""
CLOSED = "etcd.stop()"
AGAIN = """
from labsupport import Nats
from labsupport.services import running_services
pair = [Nats().start() for _ in range(2)]
print(len(running_services()), "services")
"""


def leader(page) -> str:
    """Return the name of the node that the panel shows as the leader."""
    leads = page.get_by_role("button", name=re.compile("running, leader"))
    expect(leads).to_have_count(1)
    return leads.get_attribute("aria-label").partition(":")[0]


@pytest.mark.long
def test_a_real_leader_is_killed_from_the_panel_while_a_cell_waits(open_notebook, screenshot):
    notebook = open_notebook(ETCD, AWAIT)
    page = notebook.page
    notebook.begin_all()
    first = leader(page)
    expect(page.locator(".jp-InputPrompt", has_text="[*]")).to_have_count(1)  # The second cell is waiting.
    page.get_by_role("button", name=f"{first}: ").focus()
    page.keyboard.press("Enter")
    kill = page.get_by_role("button", name="Kill", exact=True)
    expect(kill).to_be_enabled()
    kill.focus()
    page.keyboard.press("Enter")
    expect(page.get_by_role("button", name=f"{first}: down")).to_be_visible()
    expect(page.get_by_text(f"no longer by {first}").last).to_be_visible()
    assert leader(page) != first
    expect(kill).to_be_disabled()
    screenshot(page, "panel_after_the_kill")
    page.get_by_role("button", name="Restart", exact=True).click()
    expect(page.get_by_role("button", name=f"{first}: running")).to_be_visible()


@pytest.mark.long
def test_rerunning_a_cell_replaces_the_services_that_it_started(open_notebook):
    notebook = open_notebook(AGAIN, AGAIN)
    for expected in (["2 services\n", "4 services\n"], ["4 services\n", "4 services\n"]):
        assert notebook.run_all()
        assert [cell["outputs"][0]["text"] for cell in notebook.outputs()] == expected


@pytest.mark.long
def test_links_of_a_real_cluster_are_cut_by_mouse_and_restored_by_keyboard(open_notebook, screenshot):
    notebook = open_notebook(LINKS, CLOSED)
    page = notebook.page
    run = "() => { void window.jupyterapp.commands.execute('notebook:run-cell-and-select-next'); }"
    page.evaluate(run)
    first = leader(page)
    expect(page.locator(".lab-talk")).to_have_count(4)  # These are the leader's heartbeats and their responses.
    mine = page.get_by_role("switch", name=first)
    for number in range(2):
        mine.nth(number).click()
        expect(page.get_by_role("switch", name=re.compile(f"{first}.*: cut"))).to_have_count(number + 1)
    led = page.get_by_role("button", name=re.compile(f"^(?!{first}).*running, leader"))
    expect(led).to_have_count(1)
    expect(page.locator(".lab-talk")).to_have_count(2)
    screenshot(page, "panel_a_leader_cut_off")
    for number in range(2):
        mine.nth(number).focus()
        page.keyboard.press("Enter")
        expect(page.get_by_role("switch", name=re.compile(": whole"))).to_have_count(number + 2)
    leader(page)
    screenshot(page, "panel_links_mended")
    page.evaluate("() => { window.jupyterapp.shell.currentWidget.content.activeCellIndex = 1; }")
    page.evaluate(run)
    expect(page.get_by_text("has been stopped")).to_be_visible()


@pytest.mark.long
def test_the_run_of_a_failing_check_is_drawn_and_can_be_stepped_through(open_notebook, screenshot):
    check = 'from labsupport import check\ncheck("00.2", Pinger)'
    notebook = open_notebook(full_source(WRONG), check, HISTORY)
    assert notebook.run_all()
    page = notebook.page
    card = page.locator(".lab-result", has_text="00.2")
    expect(card).to_contain_text('replay("00.2", Pinger, case=')
    card.get_by_text("Step through the run").click()
    stage = page.get_by_role("application")
    expect(page.locator(".lab-run .events")).to_contain_text("total=2")
    stage.press("ArrowLeft")
    expect(page.locator(".lab-run .events")).not_to_contain_text("total=2")
    screenshot(page, "failing_check_with_its_run")
    proof = page.locator("svg path[stroke-width='3']")
    proof.last.scroll_into_view_if_needed()
    expect(proof).to_have_count(3)
    screenshot(page, "history_with_its_proof")
