"""The workbench's diagram and table, and the viewer that they open, work on a page without a kernel."""

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from labsupport.node.case_record import CaseEvent, EventKind
from labsupport.notebook import report
from labsupport.view.workbench import CrashRow, CrashTable, MessageDiagram
from tests.view.records import crashed_worker, record_of
from tests.view.walk import WINDOW

ENDS_OF_ARROW = """row => {
    const [box, arrow] = [row.getBoundingClientRect(), getComputedStyle(row, "::after")];
    const ends = [box.left + parseFloat(arrow.marginLeft), box.right - parseFloat(arrow.marginRight)];
    return arrow.transform === "none" ? ends : ends.reverse();
}"""


@pytest.fixture
def show(new_context):
    context = new_context(viewport=WINDOW, offline=True)
    errors = []

    def open_page(*cards):
        page = context.new_page()
        page.on("pageerror", lambda error: errors.append(error.stack))
        page.set_content(report.page("A run", cards))
        return page

    yield open_page
    context.close()
    assert errors == []


def center(locator):
    box = locator.bounding_box()
    return box["x"] + box["width"] / 2


def test_each_arrow_joins_its_lanes_and_hundreds_fit_the_window(show):
    kinds = (EventKind.SEND, EventKind.RECEIVE)
    events = [CaseEvent(n, kinds[n % 2], f"client {n % 3}", f"order {n}", "NATS") for n in range(300)]
    page = show(MessageDiagram(record_of(*events)))
    lanes, arrows = page.locator(".lab-lanes"), page.locator(".lab-arrow")
    for index, event in enumerate(events[:6]):
        names = str(event).partition(":")[0].split(" -> ")
        ends = [center(lanes.get_by_text(name)) for name in names]
        assert arrows.nth(index).evaluate(ENDS_OF_ARROW) == pytest.approx(ends, abs=1)
    arrows.nth(299).scroll_into_view_if_needed()
    for part in (lanes, page.locator(".lab-workbench")):
        expect(part).to_be_in_viewport(ratio=0.99)


def test_a_row_opens_at_its_kill_without_noise(show, screenshot):
    row = CrashRow("before INCRBY total 5 reaches Redis", "0", True, crashed_worker())
    page = show(MessageDiagram(row.record), CrashTable("5", [row, row]))
    page.get_by_text(row.moment).first.click()
    expect(page.locator(".row.current")).to_contain_text("is killed")
    expect(page.locator(".frame")).to_have_count(1)
    steps = page.locator(".row")
    expect(steps).to_have_count(6)
    slider = page.get_by_role("slider").bounding_box()
    assert center(page.locator(".lab-failure-mark")) == pytest.approx(slider["x"] + slider["width"] * 4 / 5, abs=8)

    page.keyboard.press("ArrowLeft")
    expect(page.locator(".row.current")).to_contain_text("INCRBY")
    expect(page.locator(".variables tbody th")).to_have_text(["worker()", "job"])
    expect(page.locator(".variables")).not_to_contain_text("Compare")
    page.get_by_role("button", name="Crash").click()
    page.get_by_role("button", name="Output (1)").click()
    expect(steps).to_have_count(2)
    expect(steps.first).to_contain_text("prints: job-1")
    page.get_by_role("button", name="All").click()
    expect(page.locator(".row.quiet")).to_contain_text(["4 routine messages", "line 2", "line 3"])
    for scheme, width in [("light", WINDOW["width"]), ("dark", 390)]:
        page.emulate_media(color_scheme=scheme)
        page.set_viewport_size(WINDOW | {"width": width})
        screenshot(page, f"workbench-{scheme}-{width}", full_page=True)
        assert page.evaluate("document.documentElement.scrollWidth") <= width
        violations = Axe().run(page).response["violations"]
        assert [one["nodes"][0] for one in violations if one["impact"] in ("serious", "critical")] == []
