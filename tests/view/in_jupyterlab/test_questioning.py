"""A reader queries each live system of the tour from a new cell, and then finishes the notebook."""

import re

import psutil
import pytest
from playwright.sync_api import expect

from tests.lessons.shown import verdicts
from tests.support.waiting import until
from tests.view.in_jupyterlab.playing import Player, cells_of

# For each notebook: the button that injects a fault, the reader's cell, and a part of its output.
QUESTIONS = {
    1: ("Kill Redis", "store.ping()", "ConnectionError"),
    2: ("Kill server", "client()", "UNAVAILABLE"),
    3: (
        "Kill auditor",
        "await publish('cards.lima.ordered', '#77'); staff[0].expect('#77'); staff[2].state",
        "stopped",
    ),
    4: ("Cut redis-0 – redis-2", "time.sleep(4); len({connect(nodes[name]).get('Ada') for name in nodes}) > 1", "True"),
    5: ("Kill ann", "reporters['ann'].state, store.ping()", "('stopped', True)"),
    6: ("Kill printer", "produce('jobs', '1'); time.sleep(1); broker.queue_depth('jobs').ready > 0", "True"),
    7: ("Kill worker", "order_card('my-order', 'Ada')", "accepted"),
}


def ask(player, code):
    """Insert a cell below the live one with the keyboard, run it, and return its output area."""
    index = player.ids.index("live")
    player.page.locator(".jp-Cell").nth(index).locator(".cm-line").last.click()
    player.page.keyboard.press("Escape")
    player.page.keyboard.press("b")
    player.ids.insert(index + 1, code)
    cell = player.page.locator(".jp-Cell").nth(index + 1)
    expect(player.page.locator(".jp-Cell")).to_have_count(len(player.ids))
    cell.locator(".cm-content").click()
    player.page.keyboard.type(code)
    player.page.keyboard.press("ControlOrMeta+Enter")
    # After an error, the kernel aborts whatever arrives before the cell has finished.
    expect(cell.locator(".jp-InputPrompt")).to_have_text(re.compile(r"\d"))
    return cell.locator(".jp-Cell-outputArea")


@pytest.mark.long
@pytest.mark.parametrize("number", range(1, 8))
def test_a_new_cell_sees_the_fault_and_the_rest_of_the_notebook_works(open_notebook, screenshot, number):
    fault, question, answer = QUESTIONS[number]
    names = list(cells_of(number, "code"))
    later = names[names.index("live") + 1 :]
    player = Player(open_notebook, number, *later, needs=" ".join(names[: names.index("live")]))
    kernel = psutil.Process(player.real("__import__('os').getpid()"))
    if number == 4:
        expect(player.box("redis-2")).to_contain_text(re.compile(r"has version \d"))
    player.button(fault).click()
    repair = player.button(fault.replace("Kill", "Restart").replace("Cut", "Heal"))
    expect(repair).to_be_visible()
    expect(ask(player, question)).to_contain_text(answer)
    expect(repair).to_be_visible()
    screenshot(player.page, f"question-{number}")
    parts = player.real("[getattr(part.subject, 'pid', 0) for part in panel._system.parts.values()]")

    player.run(*later)
    expect(player.view).to_have_count(0)
    cells = [cell | {"id": name} for name, cell in zip(player.ids, player.notebook.outputs(), strict=True)]
    assert verdicts(cells) == {f"check-T-{number}": "pass"}
    assert [pid for pid in parts if pid and psutil.pid_exists(pid)] == []
    servers = ("redis", "valkey", "nats", "beam")
    until(lambda: not [each for each in kernel.children(recursive=True) if each.name().startswith(servers)], "the end")


def test_a_new_cell_turns_a_knob_and_the_button_ends_the_experiment(open_notebook, screenshot):
    player = Player(open_notebook, 1, "cleanup")
    ask(player, "rate.value = 0; extra = spawn(worker, name='extra')")
    expect(player.box("extra")).to_be_visible()
    expect(player.view.locator(".widget-readout")).to_have_text("0")
    player.do("Kill", "Redis")
    player.button("End").click()
    expect(player.view).to_have_count(0)
    expect(player.page.get_by_text("Ended. Run this cell to play again.")).to_be_visible()
    screenshot(player.page, "ended")
    expect(ask(player, "store.ping(), extra.state")).to_contain_text("(True, 'stopped')")
