"""A learner fails an exercise on real servers in JupyterLab, and follows a message to the line that sent it."""

import re

import nbformat
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from tests.lessons.edited_solution import full_source
from tests.support.judging import TESTS
from tests.view.walk import WINDOW, Learner

EARLY_ACK = TESTS / "exercises" / "12.1" / "wrong" / "ack_before_work.py"


def test_the_early_acknowledgement_leads_to_its_line_and_back(lab, open_notebook, screenshot):
    source = full_source(EARLY_ACK)
    [number] = [number for number, line in enumerate(source.splitlines(), 1) if "basic_ack(" in line]
    notebook = open_notebook(source, 'from labsupport import check\ncheck("12.1", worker)', "")
    page = notebook.page
    page.set_viewport_size(WINDOW)
    learner = Learner(page, "real-run")
    page.locator(".jp-Cell .cm-content").first.click()
    learner.run()
    learner.run()
    card = page.locator(".lab-result")
    learner.sees("fail", card.locator(".lab-tag"), card.get_by_text("Step through the run"))
    expect(card.get_by_text("What happened, in order")).to_have_count(0)

    card.get_by_text("Step through the run").click()
    current = card.locator(".row.current")
    expect(current).to_contain_text("worker 1 → RabbitMQ: basic.ack delivery_tag=1")
    expect(current).to_contain_text("⚑")
    expect(card.locator(".frame")).not_to_contain_text(re.compile("✗|failure", re.IGNORECASE))
    expect(card.locator(".lab-failure-mark, .number.failed")).to_have_count(0)
    card.get_by_role("button", name="First").click()
    card.get_by_role("button", name="Go to ⚑").click()
    expect(current).to_contain_text("basic.ack delivery_tag=1")
    learner.sees("ack", current, card.locator(".lab-st-current"), card.locator(".wrote"))
    screenshot(page, "real-run")
    card.get_by_role("button", name=f"Sent during line {number}").click()
    expect(current).to_contain_text(f"worker 1, line {number}: channel.basic_ack(")
    expect(card.locator(".wrote")).to_contain_text("channel.basic_ack(method.delivery_tag)")
    card.locator(".events").get_by_role("button", name="basic.ack").click()
    expect(current).to_contain_text("basic.ack delivery_tag=1")

    card.locator(".variables tr", has_text="job_id").get_by_role("button").click()
    expect(card.locator(".wrote")).to_contain_text("job_id, amount = ")
    card.locator(".line", has_text="store.eval(").click()
    expect(current).to_contain_text("store.eval(")
    card.get_by_role("button", name="Last").click()
    expect(card.locator(".events")).to_contain_text("is missing")
    expect(card.locator(".row", has_text="kills worker 1 with SIGKILL")).to_be_visible()
    violations = Axe().run(page, context=".lab-result").response["violations"]
    assert [one["nodes"][0] for one in violations if one["impact"] in ("serious", "critical")] == []
    assert "basic.ack" in nbformat.writes(notebook.saved())
