"""In a user's project, the plugin is idle until a test requests it, reports logs, and leaves no process behind."""

import random
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from labsupport.processes import platforms
from tests.testing import trees
from tests.waiting import until

ROOT = Path(__file__).resolve().parents[2]
CONFTEST = ROOT / "lessons" / "examples" / "conftest.py"
PLUGIN = ("-p", "pytest_labsupport")
SERVICE = "import time\nprint('ready')\ntime.sleep(900)\n"

IDLE = """
import sys

def test_idle():
    assert "pytest_labsupport" in sys.modules
    assert not {"labsupport", "psutil"} & set(sys.modules)
"""

OWN_SERVICE = """
def test_start(run, fault_lab):
    run("src/service.py").expect("ready")
    run("-m", "service").expect("ready")
    fault_lab.run("src/service.py", ready="ready")
    fault_lab.run("-m", "service", ready="ready")
"""

EXAMPLES_USAGE = """
import signal, subprocess, pytest
from labsupport.testing.program import TIMEOUT_S, Program

def test_start(run):
    program = run("service.py", PYTHONUNBUFFERED="1")
    assert isinstance(program, Program)
    assert program.expect("ready\\n").end() == program.position
    assert program.log.read_text() == "ready\\n"
    assert program.process.poll() is None
    with pytest.raises(subprocess.TimeoutExpired):
        program.process.wait(timeout=0.01)
    program.process.send_signal(signal.SIGCONT)
    assert program.terminate() == program.process.wait(TIMEOUT_S) == program.process.returncode == -15
    program.kill()
    with pytest.raises(AssertionError):
        program.expect("ready")
"""

FAILURES = """
import pytest
from labsupport import Nats, Redis

def say(lab, word):
    lab.run("sh", "-c", "echo said $0", word).wait()

@pytest.fixture(scope="session")
def shared(session_fault_lab):
    say(session_fault_lab, "shared")
    session_fault_lab.start(Nats())
    raise RuntimeError

@pytest.fixture
def broken_set_up(fault_lab):
    say(fault_lab, "early")
    raise RuntimeError

@pytest.fixture
def broken_teardown(fault_lab):
    yield say(fault_lab, "late")
    raise RuntimeError

def test_passes(fault_lab):
    say(fault_lab, "nothing")

def test_call(fault_lab, session_fault_lab):
    with Redis().start(external=False):
        say(fault_lab, "call")
        fault_lab.run("sleep", 900).kill()
        raise RuntimeError

def test_set_up(broken_set_up): ...
def test_teardown(broken_teardown): ...
def test_shared(shared): ...

def test_unrelated():
    raise RuntimeError
"""

TREES = """
import os

def test_trees(fault_lab):
    for seed, size in enumerate({sizes}):
        program = fault_lab.run({file!r}, seed, {may_clear}, ready=r"(pid \\d+\\n){{%d}}" % size)
        print(program.logs(100), flush=True)
        if seed % 2:
            program.pause()
    os.kill(os.getpid(), {number})

def test_afterwards():
    import psutil
    assert "sleep" not in [child.name() for child in psutil.Process().children(recursive=True)]
"""


@pytest.fixture
def run_pytest(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)

    def run(source, *options, status=0, folder="."):
        (tmp_path / folder / "test_service.py").write_text(source)
        command = [sys.executable, "-m", "pytest", "-q", "-Werror", f"--basetemp={tmp_path / 'runs'}", *options]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout

    return run


def test_the_plugin_does_not_import_the_package_unless_a_test_requests_it(run_pytest):
    assert "1 passed" in run_pytest(IDLE, *PLUGIN)


def test_a_copied_conftest_runs_a_service_in_src_that_does_not_flush(run_pytest, tmp_path):
    shutil.copy(CONFTEST, tmp_path)
    (tmp_path / "src").mkdir()
    (tmp_path / "src" / "service.py").write_text(SERVICE)
    assert "1 passed" in run_pytest(OWN_SERVICE, "-o", "pythonpath=src")


def test_a_test_for_the_examples_fixture_passes_in_a_subfolder(run_pytest, tmp_path):
    (tmp_path / "examples").mkdir()
    shutil.copy(CONFTEST, tmp_path / "examples" / "conftest.py")
    (tmp_path / "examples" / "service.py").write_text(SERVICE)
    assert "1 passed" in run_pytest(EXAMPLES_USAGE, folder="examples")


@pytest.mark.parametrize("options", [(), ("-p", "xdist.plugin", "-n1")], ids=["alone", "xdist"])
def test_each_failure_shows_its_own_logs_once(run_pytest, options):
    output = run_pytest(FAILURES, *PLUGIN, *options, status=1)
    assert sorted(re.findall(r"^said (\w+)", output, re.M)) == ["call", "early", "late", "shared"]
    assert output.count("Ready to accept connections") == 1
    assert output.count("Server is ready") == 1
    assert output.count("Captured faults") == output.count("kill() on `sleep 900`") == 1


@pytest.mark.parametrize("number", [0, int(signal.SIGKILL)], ids=["the test", "a SIGKILL of pytest"])
def test_no_process_survives(run_pytest, number):
    sizes = [trees.size(trees.shape(random.Random(seed))) for seed in range(6)]
    source = TREES.format(sizes=sizes, file=trees.__file__, may_clear=not platforms.PORTABLE, number=number)
    pids = re.findall(r"pid (\d+)", run_pytest(source, *PLUGIN, "-s", status=-number))
    assert len(pids) == sum(sizes)
    until(lambda: platforms.thread_states(*map(int, pids)) <= {"Z"}, "the processes to exit")
