"""A learner can run the telethon and watch it, in the notebook's panel and in terminals."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import nbformat
import pytest

from labsupport.lessons import catalogue
from labsupport.lessons.l21_telethon import stand_in
from labsupport.services.network import ports
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.shown import complaints
from tests.support.waiting import until

NOTEBOOK = catalogue.solved_notebook(catalogue.lesson("21"))
CELLS = {cell.id: cell.source for cell in nbformat.read(NOTEBOOK, 4).cells}
REFERENCE = re.sub(r"(?m)^(###|#:) .*\n?", "", CELLS["x-21"])
COMMANDS = re.findall(r"(?m)^(?:PYTHONPATH=idl )?python .*", CELLS["terminals"])
ENDING = re.search(r"```python\n(.*?)```", CELLS["terminals"], re.DOTALL)[1]
PROGRAM = f"import os\nimport sys\n{REFERENCE}\n\n{ENDING}"
# This program's worker forgets its idempotency key and repeats its call, and it has no reporter yet.
UNFINISHED = PROGRAM.replace(", idempotency_key=pledge.id)", ")\n    bank.Charge(request)").replace(
    ', "reporter": report', ""
)


# The next two functions run in the notebook's kernel, at the end of the live cell.


def see_the_mistakes(panel, **_):
    until(lambda: panel.readings.get("charged twice"), "a second charge")
    until(panel.controls, holds=lambda page: "Why reporter-1 crashed" in page and "AGAIN" in page)
    assert "KeyError: 'reporter'" in panel.text()
    assert "screen's total" not in panel.readings


def crash_and_recover(panel, delay, rate, **_):
    def state_of(name):
        return next(row.state for row in panel.rows() if row.name == name)

    until(lambda: panel.readings.get("screen's total"), "a total")
    delay.value = delay.max
    for name in ("api-1", "worker-1", "reporter-1"):
        panel.order("kill", name)
        until(lambda name=name: state_of(name) == "stopped", "the crash")
    until(panel.controls, holds=lambda page: "api-1 is UNAVAILABLE" in page)
    panel.order("restart", "worker-1")
    until(lambda: state_of("worker-1") == "running", "the restart")
    delay.value = rate.value = 0
    until(lambda: panel.readings, holds=lambda seen: seen.get("waiting") == 0)
    until(lambda: panel.readings, holds=lambda seen: seen.get("screen's total", -1) == seen.get("bank's total"))
    assert panel.readings["charged twice"] == 0
    assert " paid " in panel.subscriber()
    wires = [set(wire.ends) for wire in panel._system.wires()]
    assert {"NATS", "subscriber"} in wires


@pytest.mark.long
@pytest.mark.usefixtures("scratch")
def test_the_panel_shows_a_files_mistakes_and_starts_afresh_after_an_edit(tmp_path):
    with opened(NOTEBOOK, tmp_path) as book:
        indexes = {cell.id: index for index, cell in enumerate(book.nb.cells)}
        live = book.nb.cells[indexes["live-telethon"]]
        book.nb.cells[indexes["x-21"]].source = re.search(r"`(%run .*?)`", CELLS["terminals"])[1]
        book.execute_cell(indexes["setup"])
        book.inject("from tests.lessons import test_telethon_by_hand as tests")
        for program, attempt in [(UNFINISHED, "see_the_mistakes"), (PROGRAM, "crash_and_recover")]:
            (tmp_path / "telethon.py").write_text(program)
            live.source = f"{CELLS['live-telethon']}\ntests.{attempt}(**globals())"
            book._display_id_map.clear()
            book.execute_cell([indexes[name] for name in ("x-21", "check-21-1", "live-telethon")])
            assert complaints([live]) == []
        book.inject("panel.close()")
        env = book.value("panel.settings['api-2']")
        urls = [f"//{env['API_ADDRESS']}", f"//{env['BANK_ADDRESS']}", env["LAB_REDIS_URL"], env["LAB_NATS_URL"]]
        until(lambda: not any(map(stand_in.is_listening, urls)), "closed ports")


class Terminal:
    """A shell in which the learner has pasted some lines, and then one of the notebook's commands."""

    def __init__(self, folder, log, words, pasted):
        (command,) = {line for line in COMMANDS if words in line}
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        self._log = log
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["sh", "-c", f"{pasted}\nexec env {command}"],
                cwd=folder,
                env=os.environ | {"PATH": path},
                stdout=output,
                stderr=subprocess.STDOUT,
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.default_int_handler),
            )

    def text(self):
        return self._log.read_text()

    def expect(self, pattern):
        until(self.text, pattern, holds=lambda text: re.search(pattern, text))

    def exports(self):
        return "\n".join(re.findall(r"(?m)^export .*", self.text()))

    def finish(self):
        until(lambda: self.process.poll() is not None, "the command's end")
        return self.process.returncode

    def press_ctrl_c(self):
        self.process.send_signal(signal.SIGINT)
        return self.finish()


@pytest.fixture
def terminal(tmp_path, scratch):  # noqa: F811
    """Return a function that opens a `Terminal` in a folder like `lessons/`."""
    shutil.copytree(ROOT / "lessons" / "idl", tmp_path / "idl")
    logs = (tmp_path / f"terminal-{number}.txt" for number in range(100))
    with contextlib.ExitStack() as to_end:

        def open_one(words, pasted=""):
            one = Terminal(tmp_path, next(logs), words, pasted)
            to_end.callback(one.process.wait)
            to_end.callback(one.process.kill)
            return one

        yield open_one


@pytest.mark.long
def test_the_notebooks_commands_run_a_telethon_in_terminals(terminal, tmp_path):
    servers = terminal("labsupport up")
    for words in ("--starter", "protoc"):
        step = terminal(words)
        assert step.finish() == 0, step.text()
    assert "def run_telethon" in (tmp_path / "telethon.py").read_text()
    (tmp_path / "telethon.py").write_text(PROGRAM)
    check = terminal("check 21.1")
    assert check.finish() == 0, check.text()
    # Beside the file, the generated modules would be packed, and a grader with an older gRPC could not import them.
    assert list(tmp_path.glob("*_pb2*")) == []

    servers.expect("Running until Ctrl-C")
    outside = terminal("stand_in", servers.exports())
    outside.expect("waiting for an API")
    roles = ("api", "worker", "reporter", "api", "worker")
    api, worker, *others = (terminal(f"telethon.py {role}", outside.exports()) for role in roles)
    for line in ("-> PENDING", r"bank: +charged p", r"subscriber: +p\w+: \w+ paid", r"screen: +total [1-9]"):
        outside.expect(line)
    api.press_ctrl_c()
    worker.press_ctrl_c()
    later = outside.text().count("Make(") + 2
    outside.expect(rf"(?s)charged p\w+n{later}, total (\d+)\n.*screen: +total \1,|declined p\w+n{later}\n")
    assert [one.text() for one in others if one.process.poll() is not None] == []
    assert outside.press_ctrl_c() == 0
    assert "Traceback" not in outside.text() and "AGAIN" not in outside.text()
    assert servers.press_ctrl_c() == 0


@pytest.mark.parametrize(("is_set", "problem"), [(False, "is not set in this terminal"), (True, "No server listens")])
def test_the_stand_in_says_how_to_start_the_servers(terminal, is_set, problem):
    [port] = ports.draw(1)
    outside = terminal("stand_in", f"export LAB_REDIS_URL={f'redis://127.0.0.1:{port}' * is_set}")
    assert outside.finish() == 1
    ports.give_back([port])
    assert problem in outside.text() and "Traceback" not in outside.text()
    assert re.search("`(.*)`", outside.text())[1] in COMMANDS
