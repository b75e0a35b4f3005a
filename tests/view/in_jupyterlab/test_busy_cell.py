"""A panel's buttons and knobs work while the reader's own cell runs, or the panel says that they wait."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

from labsupport.view.panels import live
from tests.support.waiting import until
from tests.view.in_jupyterlab.playing import Player, cells_of

RETRY = """def retry(call):
    while True:
        try:
            return call()
        except Exception:
            time.sleep(0.2)
"""
# For each notebook of the tour: the button that injects a fault, and a statement that waits for the repair.
WAITS = {
    1: ("Pause Redis", "store.lrange('orders', 0, -1)"),
    2: ("Kill server", "retry(client)"),
    3: ("Pause auditor", "await publish('cards.lima.ordered', '#77'); staff[2].expect('#77')"),
    4: (
        "Cut redis-0 – redis-2",
        "connect(nodes['redis-0']).set('k', 1)\nwhile not connect(nodes['redis-2']).get('k'): pass",
    ),
    5: ("Pause Redis", "store.get('leader')"),
    6: ("Kill RabbitMQ", "retry(lambda: produce('jobs', '1'))"),
    7: ("Pause api", "retry(lambda: order_card('my-order', 'Ada'))"),
}
REPAIRS = {"Pause": "Resume", "Kill": "Restart", "Cut": "Heal"}
RUNS_A_CELL = [{"executionState": "running"}]
OWN_LAYOUT = """import time, ipywidgets as widgets
from labsupport import Panel, spawn
process = spawn(time.sleep, 600)
greet = widgets.Button(description="Greet")
clicks = []
greet.on_click(clicks.append)
panel = Panel([process])
widgets.VBox([greet, panel.widget])"""


def begin(page, index, code, setup=""):
    """Insert a cell of the reader's own, and return it as soon as it has run `setup`."""
    script = """([index, source]) => {
        const notebook = window.jupyterapp.shell.currentWidget.content;
        notebook.model.sharedModel.insertCell(index, {cell_type: "code", source});
        notebook.activeCellIndex = index;
        void window.jupyterapp.commands.execute("notebook:run-cell");
    }"""
    page.evaluate(script, [index, f"{setup}\nprint('Begun', flush=True)\n{code}\nprint('Finished')"])
    cell = page.locator(".jp-Cell").nth(index)
    expect(cell.locator(".jp-Cell-outputArea")).to_contain_text("Begun")
    return cell


def expect_finished(cell):
    expect(cell.locator(".jp-InputPrompt")).to_have_text(re.compile(r"\d"))
    expect(cell.locator(".jp-Cell-outputArea")).to_contain_text("Finished")


def test_buttons_and_knobs_work_while_a_cell_blocks(open_notebook, screenshot):
    """This pins the private name that `labsupport.view.panels.subshell` uses."""
    player = Player(open_notebook, 1)
    player.do("Pause", "Redis")
    setup = """import concurrent.futures, matplotlib.pyplot as plt
add.on_click(lambda button: print("Said by the callback"))
plt.plot([1, 4, 2])"""
    code = """redis.Redis.from_url(server.url, socket_timeout=None).ping()
assert rate.value == 5 and len(workers) == 2
concurrent.futures.ThreadPoolExecutor().submit(print, "Said by a thread").result()"""
    cell = begin(player.page, len(player.ids), code, setup)
    player.turn("Orders per second", 5)
    player.button("Add a worker").click()
    expect(player.box("worker-2")).to_be_visible()
    live_output = player.page.locator(".jp-Cell-outputArea").nth(player.ids.index("live"))
    expect(live_output).to_contain_text("Said by the callback")
    expect(cell.locator(".jp-InputPrompt")).to_have_text("[*]:")
    screenshot(player.page, "busy-cell")
    player.do("Resume", "Redis")
    expect_finished(cell)
    expect(cell.locator(".jp-Cell-outputArea img")).to_have_count(1)
    assert "Said by a thread" in cell.locator(".jp-Cell-outputArea").inner_text()


def test_the_panels_buttons_work_while_a_knobs_callback_blocks(open_notebook):
    waits = """import matplotlib.pyplot as plt
def wait(button):
    plt.plot([1, 4, 2])
    print("Waiting", flush=True)
    while process.running: time.sleep(0.05)
    print("Figures:", len(plt.get_fignums()))
greet.on_click(wait)"""
    notebook = open_notebook(OWN_LAYOUT, waits)
    assert notebook.run_all()
    output = notebook.page.locator(".jp-Cell-outputArea").first
    output.get_by_role("button", name="Greet").click()
    expect(output).to_contain_text("Waiting")
    output.get_by_role("button", name="Kill sleep").click()
    expect(output).to_contain_text("Figures: 1")


def after_unanswered_click(new_context, cells, *, body="", layout="", status="busy"):
    """Return the notice and whether the view is marked as stopped, after each of a click's first two timeouts."""
    render = """async ([script, cells, status]) => {
        const view = await import(URL.createObjectURL(new Blob([script], {type: "text/javascript"})));
        const get = () => '<p class="lab-ended" hidden></p><button data-do="go">Go</button>';
        const listeners = [];
        const sessionContext = {statusChanged: {connect: each => listeners.push(each)}, kernelChanged: {connect() {}}};
        // JupyterLab's list of cells is no array. VS Code has such a list too, which is always empty.
        const list = {length: cells?.length, [Symbol.iterator]: () => cells.values()};
        const widget_manager = cells ? {context: {model: {cells: list}, sessionContext}} : {};
        view.default.render({model: {widget_manager, get, on() {}, send() {}}, el: document.querySelector("div")});
        const timers = [];
        window.setTimeout = (callback, _, ...values) => timers.push(() => callback(...values));
        document.querySelector("button").click();
        for (const listener of listeners) listener(sessionContext, status);
        return [1, 2].map(() => {
            timers.shift()();
            return [document.querySelector(".lab-waiting")?.textContent ?? "", !!document.querySelector(".lab-silent")];
        });
    }"""
    with new_context() as context:
        page = context.new_page()
        page.set_content(f'<body class="{body}"><div class="{layout}"></div></body>')
        return page.evaluate(render, [Path(live.__file__).with_suffix(".js").read_text("utf-8"), cells, status])


@pytest.mark.parametrize(
    ("cells", "options", "notices", "is_stopped"),
    [
        (RUNS_A_CELL, {}, [True, True], False),
        # The view was saved by an earlier kernel.
        (RUNS_A_CELL, {"layout": "jupyter-widgets-disconnected"}, [False, False], False),
        ([{"executionState": "idle"}], {}, [False, False], True),
        # Without the cells, a kernel that is only slow looks like one that runs a cell.
        (None, {}, [False, True], False),
        ([], {"body": "vscode-dark"}, [False, True], False),
        ([], {"body": "vscode-dark", "status": "dead"}, [False, False], True),
    ],
)
def test_the_notice_needs_a_reason_to_blame_a_cell(new_context, cells, options, notices, is_stopped):
    states = after_unanswered_click(new_context, cells, **options)
    assert [bool(notice) for notice, _ in states] == notices
    assert states[-1][1] == is_stopped


def test_in_vs_code_the_notice_warns_of_interrupt_and_allows_for_a_stopped_kernel(new_context):
    notice, _ = after_unanswered_click(new_context, [], body="vscode-light")[-1]
    assert "can also end this notebook's servers" in notice and "the kernel has stopped" in notice
    notice, _ = after_unanswered_click(new_context, RUNS_A_CELL)[-1]
    assert notice.endswith("To end that cell, interrupt the kernel.")


def test_without_subshells_the_panel_says_that_a_click_waits(open_notebook, screenshot, tmp_path):
    notebook = open_notebook(OWN_LAYOUT)
    page = notebook.page
    page.evaluate("window.jupyterapp.shell.currentWidget.sessionContext.session.kernel.commsOverSubshells = 'disabled'")
    assert notebook.run_all()
    notice = page.get_by_text("Your click waits until the running cell has finished.")
    for index, name in enumerate(["Greet", "Kill sleep"], 1):
        gate = tmp_path / name
        cell = begin(page, index, f"import os\nwhile not os.path.exists({str(gate)!r}): time.sleep(0.05)")
        page.get_by_role("button", name=name).click()
        expect(notice).to_be_visible()
        screenshot(page, f"click-waits-{index}")
        gate.touch()
        expect_finished(cell)
        expect(notice).to_have_count(0)
    expect(page.get_by_role("button", name="Restart sleep")).to_be_enabled()


@pytest.mark.long
def test_a_knob_in_the_readers_own_layout_works_while_a_cell_blocks_or_awaits(open_notebook):
    notebook = open_notebook(OWN_LAYOUT)
    assert notebook.run_all()
    greet = notebook.page.get_by_role("button", name="Greet")
    cell = begin(notebook.page, 1, "while not clicks: time.sleep(0.05)")
    greet.click()
    expect_finished(cell)
    awaits = """import asyncio
loop = asyncio.get_running_loop()
clicked = loop.create_future()
greet.on_click(lambda button: clicked.set_result(asyncio.get_running_loop()))
loop.call_soon(print, "Awaiting")
assert await clicked is loop"""
    cell = begin(notebook.page, 2, awaits)
    expect(cell.locator(".jp-Cell-outputArea")).to_contain_text("Awaiting")
    greet.click()
    expect_finished(cell)


@pytest.mark.long
@pytest.mark.parametrize("number", WAITS)
def test_a_waiting_cell_ends_after_the_repair(open_notebook, number):
    fault, statement = WAITS[number]
    action, part = fault.split(" ", 1)
    names = list(cells_of(number, "code"))
    player = Player(open_notebook, number, needs=" ".join(names[: names.index("live")]))
    player.button(fault).click()
    repair = player.button(f"{REPAIRS[action]} {part}")
    until(
        lambda: any(
            note.startswith(("link", action.lower())) and "..." not in note for note in player.real("panel.notes")
        )
    )
    cell = begin(player.page, len(player.ids), f"import time\n{RETRY}{statement}")
    player.page.wait_for_timeout(1000)
    expect(cell.locator(".jp-InputPrompt")).to_have_text("[*]:")
    repair.click()
    expect_finished(cell)


# Each step is an event, after which the script notes whether the view is marked as stopped.
UNACKNOWLEDGED = """async ([script, steps]) => {
    const view = await import(URL.createObjectURL(new Blob([script], {type: "text/javascript"})));
    let html = "", timer, onStatus;
    const handlers = [];
    const sessionContext = {statusChanged: {connect: each => (onStatus = each)}, kernelChanged: {connect() {}}};
    const widget_manager = {context: {model: {cells: [{executionState: "idle"}]}, sessionContext}};
    const on = (name, handler) => name === "change:page" && handlers.push(handler);
    view.default.render({model: {widget_manager, get: () => html, on, send() {}}, el: document.querySelector("div")});
    window.setTimeout = (callback, _, ...values) => (timer = () => callback(...values));
    html = '<p class="lab-ended" hidden></p><button data-do="go">Go</button>';
    const events = {
        update: () => handlers.forEach(handler => handler()),
        timeout: () => timer(),
        restart: () => onStatus(sessionContext, "restarting"),
    };
    events.update();
    document.querySelector("button").click();
    return steps.map(step => (events[step](), Number(!!document.querySelector(".lab-silent"))));
}"""


@pytest.mark.parametrize(
    ("steps", "is_stopped"),
    [
        ("timeout update timeout update timeout timeout", [0, 0, 0, 0, 0, 1]),
        ("timeout timeout update timeout", [0, 1, 0, 1]),
        ("restart update", [1, 1]),
    ],
)
def test_a_view_that_gets_updates_is_live_unless_its_kernel_was_restarted(new_context, steps, is_stopped):
    with new_context() as context:
        page = context.new_page()
        page.set_content("<div></div>")
        script = Path(live.__file__).with_suffix(".js").read_text("utf-8")
        assert page.evaluate(UNACKNOWLEDGED, [script, steps.split()]) == is_stopped
