"""A reader's cell runs beside a live experiment, and any other cell ends it."""

import asyncio
import random
import uuid

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_notebook

from labsupport import Node, Panel, Sliders, World
from labsupport.view import open_views
from labsupport.view.charts.readings import Readings
from labsupport.view.panels.performance import GENERATED_CELL_ID
from tests.lessons.kernel import ROOT
from tests.support.kernels import lab_variables, started_kernel
from tests.support.waiting import LIMIT_S, until

SETUP = """
import time, redis, ipywidgets
from labsupport import Node, Panel, Redis, World, spawn
server = Redis().start(external=False)
processes = []
def start(name):
    processes.append(spawn(time.sleep, 600, name=name))
    return processes[-1]
def play(**options):
    global panel
    panel = Panel([server, start("worker")])
    panel.play(**options)
def kill():
    panel.order("kill", "Redis")
    while server.nodes[0].state != "stopped":
        time.sleep(0.02)
def report():
    boxes = [] if panel._closed else [row.name for row in panel.rows()[1:]]
    print(server.nodes[0].state, sorted(each.name for each in processes if each.running), sorted(boxes))
"""
ADDED = [str(uuid.UUID(int=7)), "0123abcd"]
OTHERS = ["cleanup", "x-T-1", "", "vscode-notebook-cell:/tour.ipynb#W3sZmlsZQ%3D%3D"]


@pytest.fixture(autouse=True)
def _close_views():
    yield
    open_views.close_all()


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("beside")
    with started_kernel(folder, lab_variables(folder)) as kernel:
        assert not kernel.run(SETUP, "setup").error
        yield kernel


@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 8))])
def test_the_system_is_as_the_rule_says_after_any_sequence_of_cells(kernel, seed):
    choice = random.Random(seed)
    owner, keeps_running, state, names = None, False, "running", []
    for step in range(14):
        cell = choice.choice([*ADDED * 5, "live", *OTHERS]) if step else "live"
        if not (keeps_running and cell in ADDED and cell != owner):
            owner, keeps_running, state, names = None, False, "running", []
        action = choice.choice(["play", "kill", "kill", "spawn", "spawn", "look", "end"] if names else ["play", "look"])
        if action == "play" or not step:
            owner, keeps_running, state, names = cell, choice.random() < 0.8, "running", ["worker"]
            code = "play(keep_running=True)" if keeps_running else "play()"
        elif action == "kill":
            code, state = "kill()", "stopped"
        elif action == "spawn":
            code, names = f"start('extra-{step}')", sorted([*names, f"extra-{step}"])
        elif action == "end":
            code = "panel.act('end', None)"
            owner, keeps_running, state, names = None, False, "running", []
        else:
            code = "pass"
        output = kernel.run(f"{code}\nreport()", cell)
        assert (output.error, output.stdout) == ("", f"{state} {names} {names}\n"), (step, cell, code)


def from_vs_code(kernel, code, handle=None):
    """Run a cell as VS Code does. Without a cell's handle, send the hidden request by which it asks for completions."""
    metadata = {} if handle is None else {"cellId": f"vscode-notebook-cell:/tour.ipynb#W{handle}sZmlsZQ%3D%3D"}
    content = {"code": code, "silent": False, "store_history": handle is not None, "stop_on_error": False}
    kernel.client.shell_channel.send(kernel.client.session.msg("execute_request", content, metadata=metadata))


def is_playing(kernel):
    """Ask with a silent request, for which IPython runs no hook of a cell."""
    question = {"answer": "not panel._closed"}
    reply = kernel.client.execute("", silent=True, user_expressions=question, reply=True, timeout=LIMIT_S)
    return reply["content"]["user_expressions"]["answer"]["data"]["text/plain"] == "True"


@pytest.mark.parametrize(
    ("file", "code", "handle", "goes_on"),
    [
        pytest.param("saved", "pass", None, True, id="typing"),
        pytest.param("saved", "'new'", 1, True, id="an added cell"),
        pytest.param("saved", "'mine'", 1, True, id="an added cell that was saved"),
        pytest.param("saved", "a = 1\nb = 2\n", 1, False, id="a cell of the course"),
        pytest.param("saved", "a = 1\nb = 3", 1, True, id="an edit that was not saved"),
        pytest.param("saved", "'edited'", 0, False, id="the experiment's own cell"),
        pytest.param("saved", "panel = panel", 1, False, id="a new panel"),
        pytest.param("untitled", "'new'", 1, True, id="a notebook that was never saved"),
        pytest.param("missing", "'new'", 1, False, id="a notebook that was moved"),
        pytest.param("empty", "'new'", 1, False, id="a notebook that is being written"),
    ],
)
def test_in_vs_code_the_saved_notebook_tells_which_cells_are_the_courses(kernel, tmp_path, file, code, handle, goes_on):
    cells = [new_code_cell("a = 1\nb = 2", id="next"), new_code_cell("'mine'", id=ADDED[1])]
    nbformat.write(new_notebook(cells=cells), tmp_path / "saved")
    (tmp_path / "empty").touch()
    path = "Untitled-1.ipynb" if file == "untitled" else str(tmp_path / file)
    kernel.run(f"__vsc_ipynb_file__ = {path!r}", "setup")
    from_vs_code(kernel, "panel = Panel(World(Node)); panel.play(keep_running=True)", 0)
    assert is_playing(kernel)
    from_vs_code(kernel, code, handle)
    assert is_playing(kernel) == goes_on
    kernel.run("del __vsc_ipynb_file__", "cleanup")


def test_without_an_editor_even_a_cell_outside_the_history_ends_an_experiment(kernel):
    kernel.run("panel = Panel(World(Node)); panel.play(keep_running=True)")
    assert is_playing(kernel)
    kernel.client.execute("pass", store_history=False)
    assert not is_playing(kernel)


def test_a_cell_waits_until_a_click_in_another_thread_has_repaired_the_servers(kernel):
    kernel.run("play(keep_running=True); kill()", "live")
    click = "import threading; threading.Thread(target=panel.act, args=('end', None)).start()"
    kernel.run(f"{click}\nwhile not panel._closed: time.sleep(0.001)", ADDED[0])
    assert kernel.run("print(redis.Redis.from_url(server.url).ping())", "next").stdout == "True\n"


def test_a_readers_cell_wakes_a_resting_experiment_and_redraws_a_simulation(kernel):
    kernel.run("play(keep_running=True); panel._experiment._attended_at -= 1000", "live")
    assert kernel.run("print(panel._experiment.is_resting)", ADDED[0]).stdout == "False\n"
    kernel.run(
        "world = World(Node); panel = Panel(world, [lambda: {'now': world.now_s}])\npanel.play(keep_running=True)", "a"
    )
    kernel.run("world.run(until_s=7.5)", ADDED[0])
    assert kernel.run("print('7.5' in panel._widget.page)", ADDED[0]).stdout == "True\n"


def test_the_course_names_all_its_cells_and_its_experiments_keep_running():
    cells = [cell for path in (ROOT / "solutions").rglob("[!.]*.ipynb") for cell in nbformat.read(path, 4).cells]
    assert [cell.id for cell in cells if GENERATED_CELL_ID.fullmatch(cell.id)] == []
    plays = [line for cell in cells for line in cell.source.splitlines() if line.strip().startswith("panel.play(")]
    assert plays and all("keep_running=True" in line for line in plays)


def test_async_readings_and_challenges_are_awaited(server):
    async def depth():
        await asyncio.sleep(0)
        return 7

    async def is_seven(seen):
        return seen["depth"] == 7

    async def is_eight(seen):
        return seen["depth"] == 8

    for panel in (Panel([server], readings=[depth]), Panel(World(Node), readings=[depth])):
        panel.challenge("eight", is_eight)
        panel.challenge("seven", is_seven)
        until(lambda panel=panel: panel.order("run 1 s") or "✓ seven" in panel.text())
        assert "○ eight" in panel.text()
    sliders = Sliders(lambda size: (World(Node), {"depth": size}), size=(7, 8))
    sliders.challenge("eight", is_eight)
    assert "○ eight" in sliders.text()


@pytest.mark.parametrize("seed", range(20))
def test_no_reading_hides_another(seed):
    choice = random.Random(seed)
    functions, values = [], set()
    for number in range(0, 60, 10):
        named = {name: number + index for index, name in enumerate(choice.sample(["a", "a 2", "lambda"], 2))}
        result = choice.choice([number, named, None])
        functions.append(lambda result=result: 1 / 0 if result is None else result)
        values |= set() if result is None else set(named.values()) if result is named else {number}
    readings = Readings(functions, on_demand=True)
    first = readings.latest()
    assert set(first.values()) == values
    assert readings.latest() == first and readings.names == list(first)


def test_a_reading_keeps_its_number_while_its_namesake_fails():
    assert Readings([lambda: 1 / 0, lambda: 3], on_demand=True).latest() == {"lambda 2": 3}
    assert Readings([lambda: {"a": 1}, lambda: 3], on_demand=True).latest() == {"a": 1, "lambda": 3}


def test_a_pasted_duplicate_of_the_live_cell_starts_with_a_repaired_system(kernel):
    live = "report()\npanel = Panel([server, start('worker')])\npanel.play(keep_running=True)\nkill()"
    kernel.run("play(keep_running=True); kill()", "live")
    for cell in (ADDED[0], ADDED[0], ADDED[1]):
        assert kernel.run(live, cell).stdout == "running [] []\n"
    assert kernel.run("other = panel\nreport()", ADDED[0]).stdout == "stopped ['worker'] ['worker']\n"
    assert kernel.run("del other; report()", "next").stdout == "running [] []\n"
    kernel.run("play(keep_running=True); kill()", "live")
    assert kernel.run("report()\npanel = play(keep_running=True) or panel", ADDED[0]).stdout == "running [] []\n"


def test_a_new_process_belongs_to_the_experiment_although_a_newer_panel_is_open(kernel):
    kernel.run("play(keep_running=True)", "live")
    kernel.run("other = Panel([server])", ADDED[0])
    in_callback = "mock.patch('labsupport.processes.widget_callbacks.is_running', lambda: True)"
    output = kernel.run(f"from unittest import mock\nwith {in_callback}: start('extra')\nreport()", ADDED[1])
    assert output.stdout == "running ['extra', 'worker'] ['extra', 'worker']\n"
    assert kernel.run("other.close(); report()", "next").stdout == "running [] []\n"
