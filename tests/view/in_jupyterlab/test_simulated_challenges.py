"""A reader meets the challenges of the lessons' simulated experiments in the browser."""

import pytest
from playwright.sync_api import expect

from labsupport.instructor.site.scenes import SETTINGS, server_with
from tests.lessons.simulated_experiments import CLICKS, NEEDS
from tests.view.in_jupyterlab.playing import play_fixture  # noqa: F401

pytestmark = pytest.mark.long
DRAG = """slider => {
    for (let value = +slider.min; value <= slider.max; value += +slider.step) {
        slider.value = value;
        slider.dispatchEvent(new Event("input", {bubbles: true}));
    }
}"""


@pytest.mark.parametrize("number", SETTINGS)
def test_the_sliders_meet_each_challenge(play, number):
    player = play(number, needs=NEEDS[number])
    expect(player.view).to_be_in_viewport(ratio=0.99)
    for count, setting in enumerate(SETTINGS[number], 1):
        for name, value in setting.items():
            player.view.locator(f'[data-do="{name}"]').fill(str(value))
            expect(player.view.locator(f'[data-do="{name}"] + output')).to_have_text(str(value))
        player.expect_met(count)


def test_a_fast_drag_skips_to_its_last_value(open_notebook):
    notebook = open_notebook(
        "from labsupport import Sliders, Table\nruns = []\n"
        "Sliders(lambda x: runs.append(x) or (Table('', ['x'], [[x]]), {'runs': runs}), x=(0, 50))"
    )
    notebook.page.evaluate("() => window.jupyterapp.commands.execute('notebook:run-all-cells')")
    notebook.page.locator('[data-do="x"]').evaluate(DRAG)
    expect(notebook.page.locator(".lab-readings")).to_have_text("runs: [0, 0, 50]")


def test_clicks_meet_each_challenge_of_raft(play):
    player = play("10", needs=NEEDS["10"])
    for count, steps in enumerate(CLICKS, 1):
        for step in steps:
            label, _, role = step.partition("|")
            server = role and server_with(role, player.real("list(map(tuple, panel.rows()))"))
            if label == "Write to":
                label += f" {server}"
            elif server:
                node = player.view.locator(f'[data-do="choose|{server}"]')
                if player.real("panel.chosen") != server:
                    node.click()
                expect(node).to_have_attribute("aria-pressed", "true")
            player.button(label).click()
            player.expect_controls_in_place()
        player.expect_met(count)
    expect(player.view).not_to_contain_text(": done")
    expect(player.view.locator(".lab-readings")).to_be_in_viewport(ratio=0.99)


def test_results_that_appear_by_themselves_do_not_scroll_the_controls(play):
    player = play("10", needs=NEEDS["10"])
    expect(player.page.locator(".jp-Cell").last).to_be_in_viewport()  # Shift+Enter has selected it.
    knob = player.button("Write to n1")
    knob.hover()
    top, height = knob.bounding_box()["y"], player.view.bounding_box()["height"]
    player.real("[write('n1') for _ in range(5)]")
    expect(player.view).to_contain_text("F: acknowledged")
    assert player.view.bounding_box()["height"] > height
    assert knob.bounding_box()["y"] == pytest.approx(top, abs=1)
