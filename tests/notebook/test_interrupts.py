"""A note names the servers and processes that VS Code's Interrupt has ended.

This emulates VS Code: a cell has that editor's kind of ID, and SIGINT goes to the kernel's descendants and then to it.
"""

import contextlib
import re
import signal

import psutil
import pytest

from labsupport.notebook.interrupts import CAUSE
from tests.kernels import lab_variables, started_kernel

CELL = "vscode-notebook-cell:/tour.ipynb#W1sZmlsZQ%3D%3D"
STOP = "print('stop me', flush=True)"
WAIT = f"{STOP}\nwhile True: time.sleep(0.05)"
SETUP = """import asyncio, signal, time, redis
from labsupport import Redis, clean_up, spawn
from labsupport.notebook import interrupts
clean_up()
interrupts.EXIT_WAIT_S = 60
def stubborn():
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    print("ready")
    time.sleep(600)"""
START = "server = Redis().start(external=False)\nstore = redis.Redis.from_url(server.url)"
SPAWN = "ann = spawn(time.sleep, 600, name='ann')"


@pytest.fixture(scope="module")
def shared_kernel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("interrupts")
    with started_kernel(folder, lab_variables(folder)) as kernel:
        yield kernel
        kernel.run("clean_up()")


@pytest.fixture
def kernel(shared_kernel):
    assert shared_kernel.run(SETUP).traceback == ""
    return shared_kernel


@pytest.fixture
def run(kernel, monkeypatch):
    """Return a function that runs a cell as VS Code does."""

    def interrupt():
        process = psutil.Process(kernel.manager.provisioner.pid)
        for each in [*process.children(recursive=True), process]:
            with contextlib.suppress(psutil.NoSuchProcess):
                each.send_signal(signal.SIGINT)

    monkeypatch.setattr(kernel.manager, "interrupt_kernel", interrupt)
    return lambda code: kernel.run(code, CELL)


def follow(run, note):
    [call] = re.findall("`(.*)`", note)
    output = run(call)
    assert (output.error, output.stderr) == ("", "")
    assert run("print(store.ping())").stdout == "True\n"


@pytest.mark.parametrize(
    "cell",
    [
        WAIT,
        f"{STOP}\nawait asyncio.sleep(600)",
        f"try:\n    {STOP}\n    while True: time.sleep(0.05)\nexcept KeyboardInterrupt:\n    pass",
    ],
    ids=["blocked", "await", "caught"],
)
def test_the_note_names_what_has_ended_and_its_remedy_works(run, cell):
    run(f"{START}\n{SPAWN}")
    note = run(cell).stderr
    assert note.startswith(f"{CAUSE}\nThese have ended: Redis, ann.\n") and "rerun the cell that spawned it" in note
    assert run("pass").stderr == ""
    follow(run, note)
    assert run(f"{SPAWN}\nprint(ann.state)").stdout == "running\n"


def test_the_remedy_works_for_a_server_without_a_variable(run):
    run("store = redis.Redis.from_url(Redis().start(external=False).url)")
    follow(run, run(WAIT).stderr)


def test_a_paused_server_is_reported_as_ended_only_when_it_has(run):
    run(f"{START}\nnode = server.nodes[0]\nnode.pause()")
    assert run(WAIT).stderr == f"{CAUSE}\nThese are paused, and may end when they resume: Redis.\n"
    note = run("node.resume()\nwhile node.pid: time.sleep(0.05)").stderr
    assert "These have ended: Redis." in note
    follow(run, note)


@pytest.mark.parametrize(
    "before",
    [
        "",
        "interrupts.EXIT_WAIT_S = 0.2\nspawn(stubborn).expect('ready')",
        f"{START}\nserver.nodes[0].kill()\n{SPAWN}\nann.kill()\nspawn(print).wait()",
    ],
    ids=["nothing started", "survivor", "ended earlier"],
)
def test_there_is_no_note_if_the_interrupt_ends_nothing(run, before):
    output = run(f"{before}\n{WAIT}")
    assert (output.error, output.stderr) == ("KeyboardInterrupt", "")


@pytest.mark.parametrize("cell_id", ["own-cell", CELL], ids=["JupyterLab", "VS Code with a Jupyter server"])
def test_there_is_no_note_after_jupyters_interrupt(kernel, cell_id):
    output = kernel.run(f"interrupts.EXIT_WAIT_S = 0.2\n{START}\n{SPAWN}\n{WAIT}", cell_id)
    assert (output.error, output.stderr) == ("KeyboardInterrupt", "")
    assert kernel.run("print(store.ping(), ann.state)").stdout == "True running\n"
