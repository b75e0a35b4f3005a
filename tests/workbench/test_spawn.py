"""A notebook's function runs as a real process, which the learner controls."""

import asyncio
import os
import signal
import sys
import time

import nbformat
import psutil
import pytest
import redis

from labsupport import LearnerError, Redis, ServiceError, spawn
from labsupport.processes import platforms
from labsupport.workbench.process import stop_processes
from tests.lessons.kernel import opened
from tests.support.kernels import lab_variables, started_kernel
from tests.support.waiting import LIMIT_S, until


def expect_sleep_after(process, line):
    # `print` writes the newline separately, and a signal just before `sleep` begins does not interrupt it.
    process.expect(f"{line}\n")
    until(lambda: process._life.child.is_asleep, "the process to sleep")


def test_an_async_function_gets_its_arguments_the_folder_and_a_services_address(server):
    async def greet(name, mark):
        await asyncio.sleep(0)
        redis.Redis.from_url(server.url).set("pid", os.getpid())
        print(name + mark, os.getcwd())

    process = spawn(greet, "<Ada>", mark="!")
    assert process.wait() == 0
    assert process.output == f"<Ada>! {os.getcwd()}\n"
    assert "&lt;Ada&gt;" in process._card().html()
    with redis.Redis.from_url(server.url) as store:
        assert int(store.get("pid")) == process.pid != os.getpid()


def test_a_process_can_be_terminated_restarted_and_killed():
    def worker():
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(3))
        print("waiting")
        time.sleep(600)

    process = spawn(worker)
    expect_sleep_after(process, "waiting")
    with pytest.raises(LearnerError, match="did not print 'waiting' within"):
        process.expect("waiting", timeout_s=0)
    process.pause()
    assert process.terminate() == 3
    process.restart()
    expect_sleep_after(process, "waiting")
    process.kill()
    assert (process.wait(), process.output) == (-signal.SIGKILL, "waiting\n" * 2)


def test_expect_waits_for_the_rest_of_a_line_but_does_not_require_it(monkeypatch):
    def worker():
        print("started", end="")
        time.sleep(1)
        print(" job 1\nnext: ", end="")
        time.sleep(600)

    process = spawn(worker)
    monkeypatch.setattr("labsupport.workbench.process.LINE_TIMEOUT_S", LIMIT_S)
    process.expect("started")
    assert process.output.startswith("started job 1\n")
    monkeypatch.setattr("labsupport.workbench.process.LINE_TIMEOUT_S", 0)
    assert process.expect("next").group() == "next"


def test_the_same_name_replaces_a_process_after_it_has_closed_its_clients(monkeypatch):
    def worker(version):
        try:
            print(version)
            time.sleep(600)
        finally:
            print("closed")

    monkeypatch.setattr("labsupport.workbench.call.STOP_TIMEOUT_S", LIMIT_S)
    old = spawn(worker, "old")
    other = spawn(worker, "other", name="worker 2")
    expect_sleep_after(old, "old")
    with pytest.raises(LearnerError, match="missing a required argument"):
        spawn(worker)
    assert old.running
    spawn(worker, "new").expect("new")
    assert (old.running, other.running) == (False, True)
    assert repr(old) == "Process worker: replaced by a new process with the same name\n  old\n  closed"
    with pytest.raises(LearnerError, match="has been replaced"):
        old.restart()


def test_an_exception_appears_with_its_line():
    def worker(job):
        print(job["total"])

    with pytest.raises(LearnerError, match=r"""line \d+, in worker: print\(job\["total"\]\)\s+KeyError: 'total'"""):
        spawn(worker, {}).expect("5")


def test_a_call_or_an_open_connection_gets_advice():
    store = redis.Redis()
    with pytest.raises(LearnerError, match=r"(?s)store.*open the connection inside"):
        spawn(lambda: store.ping())
    with pytest.raises(LearnerError, match="called instead of passed"):
        spawn(asyncio.sleep(0))


def test_a_process_ends_with_a_killed_kernel(tmp_path):
    with started_kernel(tmp_path, lab_variables(tmp_path)) as kernel:
        kernel.run("import os, time, labsupport\nprocess = labsupport.spawn(time.sleep, 600)")
        *pids, directory = kernel.run("print(os.getpid(), process.pid, process._life.child._directory)").stdout.split()
        owner, process = (psutil.Process(int(pid)) for pid in pids)
        assert os.path.exists(directory)
        owner.kill()
        until(lambda: not os.path.exists(directory))
        until(lambda: platforms.thread_states(process.pid) <= {"Z"})


def test_testbook_can_run_a_cell_with_a_process_twice(tmp_path):
    cell = nbformat.v4.new_code_cell("import time, labsupport\nlabsupport.spawn(time.sleep, 600)")
    nbformat.write(nbformat.v4.new_notebook(cells=[cell]), tmp_path / "twice.ipynb")
    with opened(tmp_path / "twice.ipynb", tmp_path) as book:
        book.execute_cell([0, 0])
    assert [output.data["text/plain"] for output in book.nb.cells[0].outputs] == ["Process sleep: running"]


def test_only_a_killed_process_looks_crashed():
    killed, stopped, left = (spawn(time.sleep, 600, name=name) for name in ("killed", "stopped", "left"))
    killed.kill()
    stopped.stop()
    assert not stopped.running
    stop_processes()
    assert [repr(one).partition(": ")[2] for one in (killed, stopped, left)] == ["ended by SIGKILL", *["stopped"] * 2]


def test_a_stopped_server_is_not_a_problem_in_the_code():
    with Redis().start(external=False) as stopped:
        pass
    for call in [(lambda: stopped.url,), (print, stopped)]:
        with pytest.raises(ServiceError, match=r"^This Redis has been stopped"):
            spawn(*call)
