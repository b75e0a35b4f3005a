"""A note says how to start the servers and processes that VS Code's Interrupt has ended.

This emulates VS Code: a cell has that editor's kind of ID, and SIGINT goes to the kernel's descendants and then to it.
"""

import contextlib
import signal
import textwrap

import psutil
import pytest

from labsupport.notebook.interrupts import CAUSE, PROCESSES, SERVERS
from tests.support.kernels import lab_variables, started_kernel

CELL = "vscode-notebook-cell:/tour.ipynb#W1sZmlsZQ%3D%3D"
STOP = "print('stop me', flush=True)"
WAIT = f"{STOP}\nwhile True: time.sleep(0.05)"
SETUP = """import asyncio, signal, time, redis
from labsupport import Redis, clean_up, spawn
clean_up()"""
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


@pytest.mark.parametrize(
    "cell",
    [
        WAIT,
        f"{STOP}\nawait asyncio.sleep(600)",
        f"await asyncio.sleep(0)\n{WAIT}",
        f"try:\n    {STOP}\n    while True: time.sleep(0.05)\nexcept KeyboardInterrupt:\n    pass",
    ],
    ids=["blocked", "await", "blocked after await", "caught"],
)
def test_the_note_appears_once_and_its_remedies_work(run, cell):
    run(f"{START}\n{SPAWN}")
    note = run(cell).stderr
    assert note == f"{CAUSE}\n{SERVERS}\n{PROCESSES}\n"
    assert run("while server.nodes[0].pid or ann.running: time.sleep(0.05)").stderr == ""
    output = run(textwrap.dedent(SERVERS.partition("\n")[2]))
    assert (output.error, output.stderr) == ("", "")
    assert run(f"{SPAWN}\nprint(store.ping(), ann.state)").stdout == "True running\n"


@pytest.mark.parametrize(
    ("before", "note"),
    [("", ""), (START, f"{CAUSE}\n{SERVERS}\n"), (SPAWN, f"{CAUSE}\n{PROCESSES}\n")],
    ids=["nothing", "server", "process"],
)
def test_the_note_has_a_remedy_only_for_what_the_notebook_has_started(run, before, note):
    output = run(f"{before}\n{WAIT}")
    assert (output.error, output.stderr) == ("KeyboardInterrupt", note)


def test_there_is_no_note_in_jupyterlab(kernel):
    output = kernel.run(f"{START}\n{SPAWN}\n{WAIT}", "own-cell")
    assert (output.error, output.stderr) == ("KeyboardInterrupt", "")
    assert kernel.run("print(store.ping(), ann.state)").stdout == "True running\n"


def test_a_readers_handler_can_call_the_previous_one_and_a_later_cell_has_pythons_own(kernel, run):
    own = "previous = signal.signal(signal.SIGINT, lambda *received: (print('mine'), previous(*received)))"
    output = run(f"{own}\nget_ipython().run_cell({WAIT!r})")  # A magic runs its cell like this.
    assert (output.stdout, output.error) == ("stop me\nmine\n", "KeyboardInterrupt")
    assert kernel.run("print(signal.getsignal(signal.SIGINT) is signal.default_int_handler)").stdout == "True\n"
