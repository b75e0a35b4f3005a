"""A forked child behaves like a newly started one: it is fresh, can be killed, and leaves nothing behind."""

from __future__ import annotations

import os
import signal
import sys

import psutil
import pytest

from labsupport.checks.answer import Answer
from labsupport.observe.child import ChildEnded
from labsupport.observe.child.fork_server import ForkServer, WarmForkServer
from tests.support.waiting import until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="children are forked on Linux only")

SOURCE = b"""
import json, os, random, tempfile, time

def work(what):
    json.calls = getattr(json, "calls", 0) + 1
    print("printed")
    if what == "sleep":
        time.sleep(600)
    if what == "exit":
        os._exit(3)
    return [os.getppid(), json.calls, random.random(), tempfile.gettempdir() == os.getcwd()]
"""


def call(given, tell, what=""):
    return given.work(what)


@pytest.fixture
def answer():
    answer = Answer(("work",), "source", SOURCE)
    with ForkServer("labsupport.checks.stage") as server:
        answer.launch = server.launch
        yield answer
        answer.close()


def test_each_child_has_fresh_modules_random_numbers_and_a_directory_of_its_own(answer):
    parents, calls, numbers, in_own_directory = zip(*(answer.start(call).result() for _ in range(3)), strict=True)
    assert len(set(parents)) == 1 and parents[0] != os.getpid()
    assert calls == (1, 1, 1) and len(set(numbers)) == 3 and all(in_own_directory)
    assert answer.printed == "printed\n" * 3


def test_the_exit_status_is_reported(answer):
    sleeping = answer.start(call, what="sleep")
    sleeping.kill()
    exiting = answer.start(call, what="exit")
    with pytest.raises(ChildEnded):
        exiting.result()
    assert (sleeping.exit_status, exiting.exit_status) == (-signal.SIGKILL, 3)


def test_children_still_start_after_the_server_was_killed(answer):
    server = psutil.Process(answer.start(call).result()[0])
    server.kill()
    until(lambda: server.status() == psutil.STATUS_ZOMBIE, "the server to exit")
    assert answer.start(call).result()[0] == os.getpid()


def preload():
    os.environ["PRELOADED_BY"] = str(os.getpid())


def preloader(given, tell):
    return [int(os.environ["PRELOADED_BY"]), os.getppid()]


def test_the_server_calls_the_preload_function_of_the_check():
    answer = Answer((), "source", b"")
    with ForkServer(__name__) as server:
        answer.launch = server.launch
        preloaded_by, parent = answer.start(preloader).result()
        answer.close()
    assert preloaded_by == parent


def test_the_server_exits_at_the_end_of_the_with_block():
    answer = Answer(("work",), "source", SOURCE)
    with ForkServer("labsupport.checks.stage") as server:
        answer.launch = server.launch
        parent = answer.start(call).result()[0]
        answer.close()
    assert not psutil.pid_exists(parent)


@pytest.fixture
def parent_in_a_check():
    """Return a function that runs one child as a notebook's check does, and returns the PID of its parent."""
    warm = WarmForkServer()

    def run(module="labsupport.checks.stage", error=None):
        answer = Answer(("work",), "source", SOURCE)
        with warm.for_check(module) as server:
            answer.launch = server.launch
            parent, calls, *_ = answer.start(call).result()
            answer.close()
            if error:
                raise error(parent)
        assert calls == 1
        return parent

    yield run
    warm.clear()


def test_a_repeated_check_reuses_the_server_until_the_module_or_the_environment_changes(parent_in_a_check, monkeypatch):
    first = parent_in_a_check()
    assert parent_in_a_check() == first
    monkeypatch.setenv("SETTING", "new")
    second = parent_in_a_check()
    third = parent_in_a_check("labsupport.checks.run")
    assert [psutil.pid_exists(pid) for pid in (first, second, third)] == [False, False, True]


def test_a_server_is_not_reused_after_an_interruption_or_its_own_exit(parent_in_a_check):
    with pytest.raises(KeyboardInterrupt) as interruption:
        parent_in_a_check(error=KeyboardInterrupt)
    assert not psutil.pid_exists(interruption.value.args[0])
    server = psutil.Process(parent_in_a_check())
    server.kill()
    until(lambda: server.status() == psutil.STATUS_ZOMBIE, "the server to exit")
    assert parent_in_a_check() not in (server.pid, os.getpid())


def test_the_server_of_an_instructors_own_check_is_not_kept(parent_in_a_check):
    assert not psutil.pid_exists(parent_in_a_check("json"))
