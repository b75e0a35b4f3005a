"""The run viewer works from a saved file, by mouse and by keyboard, and leads to the faulty lines."""

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from labsupport.notebook import report
from labsupport.view.run import recorder
from labsupport.view.run.viewer import RunViewer
from tests.support.exercise_folders import answer_path
from tests.view import clicks
from tests.view.in_jupyterlab.test_spacetime import settled
from tests.view.test_failure_evidence import recording_of
from tests.view.test_run_recording import Pulsing, simulation

# These Rafts keep their logs in lists, in lists with a sentinel and in dictionaries.
RAFTS = [
    "17.1/grants_second_vote-heartbeat-clears-vote",
    "17.2/commits_earlier_term-commits-old-terms",
    "17.2/commits_unverified_entries-commits-beyond-request",
    "17.2/commits_without_majority-kept-match-index",
    "17.2/truncates_matching_entries",
    "17.3/log_not_durable-follower",
    "17.3/sends_before_saving-duplicate-acked-before-flush",
    "17.3/unnamed-skips-replay",
    "17.5/installs_stale_snapshot-installs-old-snapshot",
    "17.6/configuration_not_in_snapshot",
]


@pytest.fixture
def open_run(new_context, tmp_path):
    context = new_context(viewport={"width": 1440, "height": 900}, offline=True)
    errors = []

    def open_one(run):
        file = tmp_path / "run.html"
        file.write_text(report.page("A run", [RunViewer(run, "'17.2', RaftNode")]), "utf-8")
        page = context.new_page()
        page.on("pageerror", lambda error: errors.append(error.stack))
        page.goto(file.as_uri())
        page.get_by_text("Step through the run").click()
        expect_step(page, run.earlier + run.opening)
        return page

    yield open_one
    context.close()
    assert errors == []


def expect_step(page, index):
    expect(page.get_by_role("status")).to_contain_text(f"Step {index + 1} of")


def control(page, key):
    return page.locator(f'[data-key="{key}"]')


class Markup(Pulsing):
    def on_pulse(self, message, sender, ctx):
        self.recent = {"__proto__": "</script><img src=x>", "<img src=x>": message.count}
        ctx.note("<img src=x>")
        assert message.count < 3, "<img src=x>"


def test_the_keyboard_leads_from_a_value_to_its_line_and_markup_stays_text(open_run):
    run = recorder.record(simulation(Markup), max_steps=10)
    run.steps[1].is_cause = False
    page = open_run(run)
    control(page, "open .recent").press("Enter")
    for pane in (".variables", ".handler"):
        expect(page.locator(pane)).to_contain_text("</script><img src=x>")
    assert page.locator("img").count() == 0
    expect(page.locator(".frame")).to_contain_text(f"leaves out the first {run.earlier} steps")

    control(page, "value n1.count").press("Enter")
    expect(page.locator(".wrote")).to_contain_text("self.count += 1")
    expect(page.locator("td:has(.focused)")).to_have_text("4was 3")
    control(page, "Failure").press("Enter")
    for index in reversed(range(run.opening)):
        page.keyboard.press("ArrowLeft")
        expect_step(page, run.earlier + index)
        expect(control(page, "value n1.count")).to_have_text(run.states(index)["n1"][".count"])
    page.get_by_role("checkbox").press("Space")
    page.keyboard.press("ArrowRight")
    expect_step(page, run.earlier + 2)
    control(page, "Failure").press("Enter")
    control(page, "debug").press("Enter")
    expect(page.locator(".debug")).to_contain_text(f"RaftNode, step={run.earlier + run.opening + 1})")


def test_the_diagram_and_the_other_panes_share_one_position(open_run):
    run = recorder.record(simulation(Markup))
    page = open_run(run)
    expect(page.get_by_role("slider")).to_have_count(1)
    expect(page.locator(".messages .failed")).to_have_count(1)
    step_of = [index for index, step in enumerate(run.steps) for _ in step.events]
    event = step_of.index(run.opening - 1)
    marker = page.locator(f'.messages [data-event="{event}"] circle')
    marker.click()
    expect_step(page, run.opening - 1)
    settled(page)
    band = page.locator(".lab-st-current")
    assert 0 < float(marker.get_attribute("cx")) - float(band.get_attribute("x")) < float(band.get_attribute("width"))
    control(page, "Last").press("Enter")
    for _ in range(2):
        control(page, "Back").click()
    control(page, "Play").click()
    expect_step(page, len(run.steps) - 1)
    expect(control(page, "Play")).to_have_text("Play")


def test_a_fallback_step_is_not_marked_as_the_failure(open_run):
    run = recorder.record(simulation(Markup))
    run.is_fallback = True
    page = open_run(run)
    settled(page)
    expect(page.locator(".frame")).not_to_contain_text("✗")
    expect(page.locator(".lab-buttons button")).to_have_text(["First", "Back", "Play", "Next", "Last"])


def test_a_missed_deadline_is_marked_and_ends_the_run(open_run):
    run = recording_of("late")
    page = open_run(run)
    last = len(run.steps)
    expect(page.get_by_role("status")).to_have_text(f"Step {last} of {last}, at 0.5000 s")
    expect(page.locator(".row:has(.failed)")).to_contain_text("the deadline passes")
    expect(page.locator(".messages .failed")).to_have_count(1)


@pytest.mark.long
def test_a_wrong_commit_fits_the_screen_and_its_entry_leads_to_the_append(open_run, screenshot):
    run = recorder.record(clicks.failing_simulation(answer_path("wrong", "17.2/commits_earlier_term")))
    page = open_run(run)
    for part in (".frame", ".wrote", ".value.focused", ".entry.named"):
        expect(page.locator(part).first).to_be_in_viewport(ratio=0.95)
    for scheme, width in [("light", 1440), ("dark", 1440), ("light", 390), ("dark", 390)]:
        page.emulate_media(color_scheme=scheme)
        page.set_viewport_size({"width": width, "height": 900})
        screenshot(page, f"run_viewer_{scheme}_{width}")
        assert page.evaluate("document.documentElement.scrollWidth") <= width
        violations = Axe().run(page).response["violations"]
        assert [one["nodes"][0] for one in violations if one["impact"] in ("serious", "critical")] == []
    leader = run.focus[0]
    control(page, f"entry {leader} {run.named_index}").click()
    logs = (run.log.read(run.states(index)[leader]) for index in range(run.opening))
    expect_step(page, next(index for index, log in enumerate(logs) if run.named_index in log))
    expect(page.locator(".wrote").first).to_contain_text("self.log")
    control(page, "Return").click()
    expect_step(page, run.opening)


@pytest.mark.long
@pytest.mark.parametrize("name", RAFTS)
def test_the_faulty_lines_are_within_three_clicks(open_run, name):
    path = answer_path("wrong", name)
    run = recorder.record(clicks.failing_simulation(path))
    faulty = clicks.faulty_lines(path, run)
    route = clicks.route(run, faulty)
    assert len(route) <= 3
    page = open_run(run)
    for key, index in route:
        control(page, key).click()
        expect_step(page, index)
    marked = page.locator(".ran .number").evaluate_all(
        "all => all.map(one => [one.closest('.function').firstChild.lastChild.textContent, one.textContent])"
    )
    assert {(file, int(number.split()[-1])) for file, number in marked} & faulty
