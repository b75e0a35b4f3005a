"""Test both sides of the platform interface, and run the reference solutions on the side that macOS takes."""

from __future__ import annotations

import errno
import os
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from labsupport.observe.child import Child, process
from labsupport.observe.child.failures import Stuck
from labsupport.processes import linux, orphans, platforms, reaper
from labsupport.processes.owned import OwnedProcess
from tests.support.waiting import until

ROOT = Path(__file__).resolve().parents[2]
# These cover simulated nodes, sockets and Celery's pool.
TELLING = ("00.1", "01.1", "04.1")
EXERCISES = [
    pytest.param(exercise.id, marks=() if exercise.id in TELLING else pytest.mark.long)
    for lesson in catalogue.lessons()
    for exercise in lesson.exercises
]
linux_only = pytest.mark.skipif(platforms.PORTABLE, reason="this tests the Linux side")


def python(*arguments, **variables):
    """Run Python with more environment variables, require success, and return its output."""
    finished = subprocess.run(
        [sys.executable, *arguments], cwd=ROOT, env=os.environ | variables, capture_output=True, text=True, check=False
    )
    assert finished.returncode == 0, finished.stdout + finished.stderr
    return finished.stdout


@pytest.fixture(params=[pytest.param(False, id="linux", marks=linux_only), pytest.param(True, id="portable")])
def each_side(request, monkeypatch):
    monkeypatch.setattr(platforms, "PORTABLE", request.param)


@pytest.mark.parametrize("exercise", EXERCISES)
def test_a_reference_solution_passes_on_the_portable_side(exercise):
    assert "workers: spawn" in python("-m", "tests.processes.portable", exercise, LAB_PORTABLE="1")


@linux_only
def test_a_forked_answer_passes_with_256_open_files():
    assert "workers: fork" in python("-m", "tests.processes.portable", "01.1")


RENUMBER = """
import os, random, resource
from labsupport.processes.forked import place_descriptors

def open_files():
    return {fd: os.fstat(fd).st_ino for fd in range(3, 32) if os.path.exists(fd)}

resource.setrlimit(resource.RLIMIT_NOFILE, (32, 32))
for seed in range(300):
    generator = random.Random(seed)
    for _ in range(8):
        os.pipe()
    before = open_files()
    wanted = {number: generator.choice(list(before)) for number in generator.sample(range(3, 32), 6)}
    place_descriptors(wanted)
    assert open_files() == {number: before[old] for number, old in wanted.items()}, seed
"""


def test_any_renumbering_leaves_exactly_the_wanted_descriptors_under_a_low_limit():
    python("-c", RENUMBER)


@pytest.mark.usefixtures("each_side")
def test_a_connection_is_attributed_to_the_process_that_holds_it():
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as client:
        way = (client.getsockname()[1], listener.getsockname())
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE, pass_fds=[client.fileno()]) as holder:
            client.close()
            assert platforms.connection_owners([holder.pid, os.getpid()])[way] == holder.pid
            assert way not in platforms.connection_owners([os.getpid()])
        assert platforms.connection_owners([holder.pid]) == {}


@linux_only
def test_the_table_of_sockets_is_read_once_for_all_processes(monkeypatch):
    read = []
    monkeypatch.setattr(platforms, "read_proc", lambda name: read.append(name) or b"")
    platforms.connection_owners([os.getpid(), os.getppid()])
    assert read.count("net/tcp") == 1


def call_answer(given, tell):
    tell("calling")
    given.answer()


@pytest.mark.usefixtures("each_side")
@pytest.mark.parametrize("block", ["threading.Event().wait()", "os.kill(os.getpid(), signal.SIGSTOP)"])
def test_a_blocked_answer_is_stuck_and_not_blamed_on_the_machine(block):
    source = f"import os, signal, threading\ndef answer(): {block}"
    with Answer(["answer"], "source", source.encode()).start(call_answer) as child:
        child.expect("calling", 120)
        with pytest.raises(Stuck):
            child.result(timeout_s=0.5)


def test_an_answer_whose_output_waits_for_the_checks_reader_is_not_stuck(monkeypatch):
    may_read = threading.Event()
    source = b"def answer(): print('x' * 1_000_000)"
    has_output = threading.Event()
    monkeypatch.setattr(Child, "_store_output", lambda child, data: (has_output.set(), may_read.wait()))
    with Answer(["answer"], "source", source).start(call_answer) as child:
        has_output.wait()
        with pytest.raises(TimeoutError) as raised:
            child.result(timeout_s=0.2)
        may_read.set()
    assert not isinstance(raised.value, Stuck)


def test_an_answer_that_prints_without_end_is_stuck_however_little_processor_time_it_gets(monkeypatch):
    monkeypatch.setattr(process, "ENDLESS_OUTPUT_BYTES", 100_000)
    monkeypatch.setattr(Child, "worked_s", 0.0)
    monkeypatch.setattr(Child, "is_asleep", False)
    source = b"def answer():\n    while True: print('x' * 65536)"
    with Answer(["answer"], "source", source).start(call_answer) as child:
        until(lambda: child.printed)
        with pytest.raises(Stuck):
            child.result(timeout_s=1)
    assert child.is_endless


@pytest.mark.usefixtures("each_side")
def test_a_working_thread_is_seen_while_the_main_thread_sleeps():
    code = "import threading\ndef spin():\n  while True: pass\nthreading.Thread(target=spin).start(); print(); input()"
    with OwnedProcess([sys.executable, "-uc", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            until(lambda: platforms.cpu_time_s(process.pid) > 0.2)
            assert platforms.thread_states(process.pid) & platforms.RUNNABLE
        finally:
            process.end()
    assert platforms.thread_states(process.pid) == set()


@pytest.mark.parametrize(("state", "cpu_share", "waited_s"), [("R", 0.2, 16), ("R", 1.0, 0), ("S", 0.0, 0)])
def test_the_portable_estimate_counts_only_time_spent_waiting_for_a_cpu(state, cpu_share, waited_s, monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(platforms, "PORTABLE", True)
    monkeypatch.setattr(platforms, "time", clock)
    monkeypatch.setattr(platforms, "cpu_time_s", lambda pid: cpu_share * clock.now)
    monkeypatch.setattr(platforms, "thread_states", lambda *pids: {state})
    stopwatch = platforms.CpuWait(os.getpid())
    while clock.now < 20:
        clock.now += 0.125
        stopwatch.read_s()
    assert stopwatch.read_s() == pytest.approx(waited_s, abs=1)


@pytest.mark.parametrize("number", [errno.ENOSYS, errno.EPERM])
def test_a_missing_or_forbidden_pidfd_open_gives_no_descriptor(number, monkeypatch):
    def refuse(*_):
        raise OSError(number, "refused")

    monkeypatch.setattr(linux, "libc_call", refuse)
    assert platforms.open_pidfd(os.getpid()) is None


def test_a_start_time_from_ps_is_the_same_in_every_time_zone(monkeypatch):
    monkeypatch.setattr(reaper, "HAVE_PROC", False)
    started = reaper.start_time(os.getpid())
    assert 0 < started <= time.time()
    code = f"from labsupport.processes import reaper; print(reaper.start_time({os.getpid()}))"
    for zone in ("CET-1", "PST8"):
        assert int(python("-c", code, LAB_PORTABLE="1", TZ=zone)) == started


def test_the_portable_reaper_cleans_up_after_its_owner_and_spares_other_owners(tmp_path):
    ours = orphans.private_directory("running", tmp_path)
    code = """
import subprocess
from labsupport.processes import orphans
orphans.private_directory("other")
daemon = subprocess.Popen(["/bin/sleep", "60"], env=orphans.env({}), start_new_session=True)
orphans.finish()
print(daemon.wait())
"""
    assert python("-c", code, LAB_PORTABLE="1", TZ="CET-1", TMPDIR=str(tmp_path)) == "-9\n"
    assert list(tmp_path.iterdir()) == [ours]
